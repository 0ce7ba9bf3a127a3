// What corosync.conf says about votes: the part that a reload changes, and the options that are
// fixed for a run.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "sim/model/random.h"
#include "sim/model/votes.h"
#include "votequorum/core/tie_breaker.h"

namespace sim {

// One version of the file.
struct ClusterConfig {
    std::uint32_t version = 1;
    NodeMask listed = 0;
    Votes votes;
    std::uint32_t device_votes = 0;
    bool rival = false;  // nodes or votes were changed under an override, here or in a predecessor
    std::uint32_t edit = 0;  // tells apart texts that agree in all of the above
    NodeMask asleep = 0;
    NodeMask keepers = 0;
    Votes own_votes{};  // of the keepers
    bool device_removed = false;
    std::uint32_t expected_in_cmap = 0;  // it stands for the file's number until the next reload
    bool device_paused = false;  // with `device_removed`: the file has kept the device's section

    // Differs between files with another version, node list or votes.
    [[nodiscard]] std::uint64_t identity() const {
        std::uint64_t hash = device_removed ? ~version : version;
        for (NodeMask rest = listed; rest != 0; rest &= rest - 1) {
            hash = combine(combine(hash, count_of(~rest & (rest - 1))), votes_of(rest));
        }
        return hash;
    }
    [[nodiscard]] bool same_votes(const ClusterConfig& other) const {
        bool same = listed == other.listed && device_votes == other.device_votes;
        for (NodeMask rest = listed; same && rest != 0; rest &= rest - 1) {
            same = votes_of(rest) == other.votes_of(rest);
        }
        return same;
    }
    [[nodiscard]] std::uint32_t votes_of(NodeMask nodes) const {
        return votes.of_all(nodes & listed);
    }
    [[nodiscard]] std::uint32_t node_votes() const { return votes_of(listed); }
    [[nodiscard]] std::uint32_t total() const { return node_votes() + device_votes; }
};

// How the arbiter of a quorum device decides between equal rings, and how long both ends wait.
struct ArbiterOptions {
    std::optional<bool> needs_half{};  // ffsplit; absent: if the device has one vote
    bool keeps_active = true;          // it prefers the ring that holds its vote
    votequorum::TieBreaker tie_breaker{votequorum::TieBreaker::Kind::kLowest};
    // The mean times of corosync-qnetd and corosync-qdevice, with which two rings can hold the vote
    // at once. Otherwise a client gives it up long before the arbiter gives it to another ring.
    bool real_times = false;
};

// Besides Options::votes, two_node and wait_for_all.
struct QuorumOptions {
    NodeMask unlisted = 0;    // not in the first node list, and off until they are added
    bool never_wait = false;  // "wait_for_all: 0", where another option would turn it on
    std::chrono::milliseconds last_man_standing{};  // the window; 0: off
    votequorum::TieBreaker tie_breaker;
    std::uint32_t downscale_to = 0;    // allow_downscale with these expected_votes; 0: off
    bool tracks_votes = false;         // expected_votes_tracking
    std::uint32_t device_votes = 0;    // 0: no device; 1: ffsplit; more: lms
    std::uint32_t expected_votes = 0;  // 0: those of the node list and the device
    // Seeds leave these as they are.
    bool device_upkeep = true;  // adding or removing a node pauses or resumes an ffsplit device
    std::chrono::milliseconds device_timeout{1000};
    std::chrono::milliseconds device_sync_timeout{0};  // 0: what the ring and the arbiter need

    ArbiterOptions arbiter;

    // For a silent client. corosync-qnetd waits 1.5 heartbeats of 0.8 timeouts from the last one,
    // which is half a heartbeat old on average.
    [[nodiscard]] std::chrono::milliseconds arbiter_timeout() const {
        return arbiter.real_times ? device_timeout * 8 / 10 : device_timeout * 3 / 2;
    }
    // For a silent arbiter. corosync-qdevice waits two heartbeats from the last one.
    [[nodiscard]] std::chrono::milliseconds client_timeout() const {
        return arbiter.real_times ? device_timeout * 12 / 10 : arbiter_timeout() / 2;
    }
};

}  // namespace sim
