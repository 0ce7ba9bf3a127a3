// LastQuorum: the last settled ring in which this node was quorate, and all rings since then that
// others may have completed without it. A half wins a tie only against all of them.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <vector>

#include "totem/core/types.h"
#include "totem/group/state_hash.h"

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

    // Others have gone on without this node. Its half then wins no tie until it is in a new ring.
    void set_left_behind(bool left_behind) noexcept { left_behind_ = left_behind; }

    // Whether the tie-breaking node of each ring is among `present` (ascending).
    [[nodiscard]] bool is_decided_for(std::span<const totem::NodeId> present) const {
        return !left_behind_ && std::ranges::all_of(deciders_, [present](totem::NodeId node) {
            return std::ranges::binary_search(present, node);
        });
    }

    [[nodiscard]] const std::vector<totem::NodeId>& members() const noexcept { return members_; }

    void hash(totem::group::StateHash& hasher) const {
        hasher.add(std::span(members_)).add(std::span(deciders_)).add(left_behind_ ? 1U : 0U);
    }

  private:
    static void add_once(std::vector<totem::NodeId>& nodes, totem::NodeId node) {
        if (std::ranges::find(nodes, node) == nodes.end()) {
            nodes.push_back(node);
        }
    }

    std::vector<totem::NodeId> members_;
    std::vector<totem::NodeId> deciders_;  // kNoNode stands for a ring without one
    bool left_behind_ = false;
};

}  // namespace votequorum
