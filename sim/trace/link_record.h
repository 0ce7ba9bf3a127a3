// The events of a run that concern networks and the link layer.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/model/graph.h"
#include "sim/model/network_state.h"
#include "sim/trace/record.h"
#include "totem/link/path.h"

namespace sim {

// Where a datagram's frame type is asked for, this stands for any frame of the link layer.
inline constexpr totem::FrameType kLinkFrame{6};

// A fault began or ended in a world with several networks. No node's event.
struct NetworksChanged {
    Where where;
    const NetworkState* state = nullptr;  // valid while the event is published
};
// A fault began or ended. No node's event.
struct ReachChanged {
    Where where;
    Graph graph;
    NodeMask paused = 0;
};
// A node's link layer traced kRelayed, kFlapping, kWithdrawn or kContactLost.
struct ContactChanged {
    Where where;
    totem::TraceKind kind{};
    NodeId peer = totem::kNoNode;
    std::uint64_t value = 0;  // the trace's `a`
};
// A node's link layer reported a new state of a path.
struct PathReported {
    Where where;
    totem::link::PathState before{};
    totem::link::PathStatus status;
};
// A node with a link layer put a datagram on a network.
struct DatagramSent {
    Where where;
    std::uint32_t network = 0;
    NodeId to = totem::kNoNode;  // kNoNode: all nodes
    totem::FrameType kind{};
    std::uint32_t riders = 0;      // frames that travel behind this token
    std::uint32_t own_riders = 0;  // those of them that this node has made
};
// A frame of the link layer reached a node that has several networks.
struct LinkFrameArrived {
    Where where;
    Direction path;
    Instant sent_at{};  // the same for all frames of one round of heartbeats
};
// A regular token reached a node that has several networks.
struct TokenArrived {
    Where where;
    totem::Bytes frame;  // valid while the event is published
};
// A node with a link layer ran because its deadline had passed.
struct Woke {
    Where where;
};

}  // namespace sim
