// A set of nodes, neither empty nor everybody when there are two or more.
#pragma once

#include "sim/world/random.h"
#include "sim/world/schedule.h"

namespace sim {

inline NodeMask draw_group(Draws& draws, std::uint32_t nodes) {
    if (nodes < 2) {
        return 1;
    }
    const NodeMask everybody = all_nodes(nodes);
    const auto mask = static_cast<NodeMask>(draws.next()) & everybody;
    if (mask == 0 || mask == everybody) {
        return mask_of(draws.below(nodes));
    }
    return draws.chance(300) ? mask_of(draws.below(nodes)) : mask;
}

}  // namespace sim
