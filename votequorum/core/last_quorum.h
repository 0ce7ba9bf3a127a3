// LastQuorum: the last settled ring in which this node was quorate, and all rings since then that
// others may have completed without it. A half wins a tie only against all of them.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/types.h"

namespace votequorum {

class LastQuorum {
  public:
    // `decider` is the ring's tie-breaking node. Without one, no half can win.
    void settle(std::span<const totem::NodeId> members, std::optional<totem::NodeId> decider) {
        members_.assign(members.begin(), members.end());
        deciders_ = {decider.value_or(totem::kNoNode)};
    }

    void add_ring(std::span<const totem::NodeId> members, std::optional<totem::NodeId> decider) {
        add_once(deciders_, decider.value_or(totem::kNoNode));
        for (const totem::NodeId node : members) {
            add_once(members_, node);
        }
    }

    [[nodiscard]] const std::vector<totem::NodeId>& members() const noexcept { return members_; }
    // kNoNode stands for a ring without one.
    [[nodiscard]] const std::vector<totem::NodeId>& deciders() const noexcept { return deciders_; }

  private:
    static void add_once(std::vector<totem::NodeId>& nodes, totem::NodeId node) {
        if (std::ranges::find(nodes, node) == nodes.end()) {
            nodes.push_back(node);
        }
    }

    std::vector<totem::NodeId> members_;
    std::vector<totem::NodeId> deciders_;
};

}  // namespace votequorum
