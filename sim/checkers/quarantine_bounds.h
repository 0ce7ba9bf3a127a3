// QuarantineBounds: from the real outages of each node, when its peers may quarantine it, and when
// they must. The rules are those of docs/internals/link-layer.md, "Quarantine".
//
// Peers learn of an outage only through heartbeats, whose phase the checker does not know. So it
// keeps two buckets: one takes each outage for as long as it can look, and one for as short.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/model/graph.h"
#include "sim/model/options.h"
#include "sim/trace/record.h"

namespace sim {

class QuarantineBounds {
  public:
    // What is really so.
    struct Truth {
        Graph graph;
        NodeMask alive = 0;
        NodeMask paused = 0;
        NodeMask lossy = 0;           // most of their frames are lost
        std::vector<Duration> delay;  // by node: what its line adds each way
    };

    explicit QuarantineBounds(const Options& options);

    void advance(Instant now);
    // After advance(). `started` are the nodes that have just started.
    void change(const Truth& truth, NodeMask started);

    [[nodiscard]] Duration timeout() const { return timeout_; }
    [[nodiscard]] Duration unit() const { return unit_; }
    // The longest round trip.
    [[nodiscard]] Duration trip() const { return trip_; }
    [[nodiscard]] bool majority(NodeMask nodes) const;
    [[nodiscard]] NodeMask component(std::uint32_t node) const { return components_[node]; }
    // The near nodes, if they have a majority and all running nodes but `peer` are in full contact.
    [[nodiscard]] NodeMask witnesses(std::uint32_t peer) const { return peers_[peer].witnesses; }
    // The last time at which the peer may have deserved quarantine.
    [[nodiscard]] std::optional<Instant> allowed_until(std::uint32_t peer) const {
        return peers_[peer].allowed_until;
    }
    // Since when it has certainly deserved it.
    [[nodiscard]] std::optional<Instant> due_since(std::uint32_t peer) const {
        return peers_[peer].due_since;
    }

  private:
    struct Bucket {
        Duration level{};
        int breaks = 0;           // since it was last empty
        bool ring_ended = false;  // by one of them
        bool overflowed = false;
    };
    struct Peer {
        bool disturbed = true;  // it lacks a direct link to some node
        bool out = false;       // a majority is connected without it
        bool restarted = false;
        bool measured = false;  // all witnesses have seen the last return
        NodeMask witnesses = 0;
        Instant out_at{};
        Instant out_at_latest{};  // if an echo has crossed a change of the cuts
        Instant silent_from{};    // at the earliest; a short return may not be noticed
        std::optional<Instant> blamed_at;
        Instant disturbed_at{};
        Instant disturbed_from{};
        Bucket most;
        Bucket least;
        std::optional<Instant> allowed_until;
        std::optional<Instant> due_since;
    };

    void follow_most(std::uint32_t index, Duration time);
    void judge_most(std::uint32_t index, bool blamed);
    void follow_least(std::uint32_t index, Duration time);
    void note_crossing_echoes(Graph before);
    void change_peer(std::uint32_t index, NodeMask started);
    void change_witnesses(std::uint32_t index, NodeMask started);
    [[nodiscard]] bool linked(std::uint32_t node, NodeMask others) const;
    [[nodiscard]] NodeMask find_witnesses(std::uint32_t peer) const;
    void fill(Bucket& bucket, Duration time, Duration silence) const;
    void drain(Bucket& bucket, Duration time, Duration trip) const;

    Options options_;
    Duration timeout_;
    Duration unit_;
    Duration trip_{};
    Duration near_trip_;  // seldom exceeded
    Truth truth_;
    std::vector<NodeMask> components_;
    std::vector<Peer> peers_;
    Instant now_{};
};

}  // namespace sim
