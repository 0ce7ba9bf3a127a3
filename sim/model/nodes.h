// The nodes of a run. Node i has the id i + 1, and is bit i of a set of nodes.
#pragma once

#include <bit>
#include <cstdint>
#include <span>

#include "totem/core/types.h"

namespace sim {

using totem::Duration;
using totem::NodeId;
using NodeMask = __uint128_t;
inline constexpr std::uint32_t kNodesMax = 128;
inline constexpr std::uint32_t kNetworksMax = 8;

[[nodiscard]] constexpr NodeMask all_nodes(std::uint32_t count) noexcept {
    return count >= kNodesMax ? ~NodeMask{0} : (NodeMask{1} << count) - 1;
}
[[nodiscard]] constexpr NodeMask mask_of(std::uint32_t node) noexcept {
    return NodeMask{1} << node;
}
[[nodiscard]] constexpr std::uint32_t count_of(NodeMask nodes) noexcept {
    return static_cast<std::uint32_t>(std::popcount(static_cast<std::uint64_t>(nodes)) +
                                      std::popcount(static_cast<std::uint64_t>(nodes >> 64U)));
}

[[nodiscard]] constexpr NodeId id_of(std::uint32_t node) noexcept { return NodeId{node + 1}; }
// False for an id that is no node of the world.
[[nodiscard]] constexpr bool index_of(NodeId id, std::uint32_t nodes, std::uint32_t& out) noexcept {
    out = totem::raw(id) - 1;
    return totem::raw(id) >= 1 && totem::raw(id) <= nodes;
}
// Of those that are nodes of the world.
[[nodiscard]] constexpr NodeMask mask_of_ids(std::span<const NodeId> ids) noexcept {
    NodeMask mask = 0;
    for (const NodeId id : ids) {
        std::uint32_t node = 0;
        mask |= index_of(id, kNodesMax, node) ? mask_of(node) : 0;
    }
    return mask;
}

// Which of a node's clients its cfsd is.
inline constexpr std::uint32_t kCfsd = 2;

}  // namespace sim
