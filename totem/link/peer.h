// Peer: all that the link layer knows about the paths to one other node.
//
// Each direction is judged by its receiver. This node measures what arrives from the peer and
// reports that in its heartbeats; the peer's reports say where this node should send.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "totem/link/config.h"
#include "totem/link/frames.h"
#include "totem/link/path.h"
#include "totem/link/path_monitor.h"
#include "totem/link/size_search.h"

namespace totem::link {

class Peer {
  public:
    // `settings` must outlive the peer. `by_pings`: it is a corosync on knet.
    // It then has one path, over the link that knet's pings choose, and that path is not reported.
    Peer(Instant now, NodeId node, const Settings& settings, bool by_pings = false);
    // Follows a change of the settings. Networks that stay keep their state.
    void reconfigure(Instant now);

    // False: it is from an earlier incarnation, and is ignored.
    bool on_heartbeat(Instant now, std::size_t network, const Heartbeat& heartbeat);
    void on_beacon(Instant now, std::size_t network, const Beacon& beacon);
    void on_beacon(Instant now, std::size_t network, const PlainBeacon& beacon);
    void on_probe(std::size_t network, const Probe& probe);
    // This node did not run until `now`, so the peer's silence until then proves nothing.
    void on_own_pause(Instant now);
    // The peer has left. It counts as silent until its next round.
    void on_gone() noexcept { silent_ = true; }

    // Judges the open round if it is complete or due, and appends the changes that have settled.
    // Only a Wake may pass `timers`: before one, the host has handed over all that has arrived.
    void update(Instant now, bool timers, std::vector<PathChange>& changes);
    // When update() has something to do next, if nothing arrives.
    [[nodiscard]] std::optional<Instant> deadline() const;

    // All but the origin, the sequence number, the urgent flag and the probe.
    [[nodiscard]] Heartbeat heartbeat(Instant now, std::size_t network);
    // The peer must hear of a new rank or size before the next round.
    [[nodiscard]] bool has_news() const;
    // This node should send rounds at the fast rate.
    [[nodiscard]] bool wants_fast_rounds(Instant now) const;
    // It is silent, or a round trip takes an interval or more on every network.
    [[nodiscard]] bool answers_slowly() const;
    // All of several paths lose heartbeats, and one is lossy. Then the cause is not in a network,
    // and may be the number of datagrams, as with a firewall's limit.
    [[nodiscard]] bool overloaded() const;
    // A path has missed two rounds in a row, and has no fault yet that both ends know of.
    [[nodiscard]] bool awaits_verdict() const;

    [[nodiscard]] NodeId node() const noexcept { return node_; }
    [[nodiscard]] bool by_pings() const noexcept { return by_pings_; }
    // One for each path. A `network` argument is an index into these.
    [[nodiscard]] std::span<const Network> networks() const noexcept;
    [[nodiscard]] bool silent() const noexcept { return silent_; }
    // The peer's reports are there and current.
    [[nodiscard]] bool reachable() const noexcept { return !silent_ && reported_; }
    // The peer sends beacons, and reports on those of this node.
    [[nodiscard]] bool beacons() const noexcept;
    // The peer's last report about frames from this node.
    [[nodiscard]] const Report& outbound(std::size_t network) const { return paths_[network].out; }
    // How much later than the first a network in use has lately delivered the same round.
    [[nodiscard]] Duration skew() const noexcept { return skew_; }
    // All but `in_use`.
    [[nodiscard]] PathStatus status(std::size_t network) const;

  private:
    // A network may deliver a round this long after the first, plus half of the best round trip.
    static constexpr std::chrono::milliseconds kGrace{5};

    struct Path {
        LinkId link{};
        PathMonitor unicast;
        PathMonitor multicast;             // judged only where beacons are sent
        bool only_multicast_dead = false;  // until multicast has recovered, or unicast fails too
        SizeSearch size;
        ProbeSize announced_probe;  // by the heartbeat of announced_round; not judged yet
        std::uint64_t announced_round = 0;
        std::uint64_t probe_round = 0;  // of the last probe that arrived
        std::uint64_t their_time = 0;   // sent_at of the last heartbeat; 0: none
        Instant their_time_at{};
        std::optional<Duration> round_trip;

        Report out;
        bool at_peer = true;  // false once the peer's heartbeats show that it lacks the network
        Report told;          // the last report sent to the peer

        PathStatus published;
        std::optional<Instant> publish_at;

        [[nodiscard]] bool awaits_probe() const {
            return announced_probe.bytes != 0 && probe_round < announced_round;
        }
    };
    struct OpenRound {
        std::uint64_t round = 0;
        Instant began{};
        Instant deadline{};
    };

    // False: the frame is from an earlier incarnation.
    [[nodiscard]] bool on_origin(Instant now, const Origin& origin);
    void forget_measurements();
    void take_reports(const Heartbeat& heartbeat);
    void note_skew(Instant now, std::uint64_t round);
    [[nodiscard]] bool round_complete() const;
    void judge(Instant now, std::size_t network);
    [[nodiscard]] Fault inbound_fault(const Path& path) const;
    [[nodiscard]] Report report(std::size_t network) const;
    [[nodiscard]] bool in_doubt() const;
    [[nodiscard]] bool overdue(Instant now) const;
    // Nothing while it is too early to say.
    [[nodiscard]] std::optional<PathStatus> verdict(std::size_t network) const;
    void publish(Instant now, std::size_t network, std::vector<PathChange>& changes);

    NodeId node_;
    const Settings* settings_;
    bool by_pings_;
    std::vector<Path> paths_;  // parallel to networks()

    std::uint64_t incarnation_ = 0;  // 0: never heard
    std::uint64_t previous_incarnation_ = 0;
    std::uint64_t newest_round_ = 0;
    std::uint64_t newest_sequence_ = 0;
    std::deque<OpenRound> open_;  // oldest first; on a long line, several await judgement
    Instant heard_at_{};          // when a new round last arrived
    Duration skew_{};
    bool silent_ = true;
    bool reported_ = false;
    bool asks_to_hurry_ = false;
    bool always_beacons_ = false;  // Heartbeat::beacons
};

}  // namespace totem::link
