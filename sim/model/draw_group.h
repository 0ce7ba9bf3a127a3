// A set of nodes, neither empty nor everybody when there are two or more.
#pragma once

#include "sim/model/nodes.h"
#include "sim/model/random.h"

namespace sim {

// Each node is in it with even chances.
inline NodeMask draw_any_nodes(Draws& draws, std::uint32_t nodes) {
    const std::uint64_t h = draws.next();
    return (NodeMask{mix(h)} << 64U | h) & all_nodes(nodes);
}

inline NodeMask draw_group(Draws& draws, std::uint32_t nodes) {
    if (nodes < 2) {
        return 1;
    }
    const NodeMask everybody = all_nodes(nodes);
    const NodeMask mask = draw_any_nodes(draws, nodes);
    if (mask == 0 || mask == everybody) {
        return mask_of(draws.below(nodes));
    }
    return draws.chance(300) ? mask_of(draws.below(nodes)) : mask;
}

}  // namespace sim
