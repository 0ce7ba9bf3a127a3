// How many votes each node has: one, unless it was given others.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "sim/model/nodes.h"

namespace sim {

class Votes {
  public:
    void give(std::uint32_t node, std::uint32_t votes) {
        if (votes != of(node)) {
            given_.resize(std::max<std::size_t>(given_.size(), node + 1), 1);
            given_[node] = votes;
        }
    }
    [[nodiscard]] std::uint32_t of(std::uint32_t node) const {
        return node < given_.size() ? given_[node] : 1;
    }
    [[nodiscard]] std::uint32_t of_all(NodeMask nodes) const {
        const auto given = static_cast<std::uint32_t>(given_.size());
        std::uint32_t sum = count_of(nodes & ~all_nodes(given));
        for (std::uint32_t node = 0; node < given; ++node) {
            sum += (nodes & mask_of(node)) != 0 ? given_[node] : 0;
        }
        return sum;
    }
    friend bool operator==(const Votes&, const Votes&) = default;

  private:
    std::vector<std::uint32_t> given_;  // the nodes beyond it have one vote
};

}  // namespace sim
