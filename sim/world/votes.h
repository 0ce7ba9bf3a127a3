// How many votes each node has: one, unless it was given others.
#pragma once

#include <array>
#include <cstdint>

#include "sim/world/schedule.h"

namespace sim {

class Votes {
  public:
    Votes() { each_.fill(1); }

    void give(std::uint32_t node, std::uint32_t votes) { each_.at(node) = votes; }
    [[nodiscard]] std::uint32_t of(std::uint32_t node) const { return each_.at(node); }
    [[nodiscard]] std::uint32_t of_all(NodeMask nodes) const {
        std::uint32_t sum = 0;
        for (std::uint32_t node = 0; node < kNodesMax; ++node) {
            sum += (nodes & mask_of(node)) != 0 ? each_.at(node) : 0;
        }
        return sum;
    }

  private:
    std::array<std::uint32_t, kNodesMax> each_{};
};

}  // namespace sim
