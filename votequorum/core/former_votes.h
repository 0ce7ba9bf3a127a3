// The votes of the configuration before the running one, while a node that has missed the change
// may still decide by them.
//
// Two majorities share a node if their files differ by one vote. A half that wins a tie by one file
// need not share a node with a quorum by the other. So with auto_tie_breaker a ring needs quorum by
// both files (the joint consensus of Raft, section 6).
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "totem/core/types.h"
#include "totem/core/votes.h"
#include "totem/group/state_hash.h"

namespace votequorum {

class FormerVotes {
  public:
    // Empty: they are not known, so no set of nodes is a majority.
    using Table = std::map<totem::NodeId, std::uint32_t>;

    // `quorate` are the members (ascending) that have quorum now, if any.
    FormerVotes(Table table, std::vector<totem::NodeId> quorate)
        : table_(std::move(table)), quorate_(std::move(quorate)) {
        if (are_absent()) {
            on_quorum_lost();
        }
    }

    // Votes that no node has. They also end a quorum that the members have now.
    [[nodiscard]] static Table absent() { return {{totem::kNoNode, 1}}; }

    [[nodiscard]] bool are_absent() const { return table_ == absent(); }

    void on_quorum_lost() { quorate_.clear(); }

    // `present` (ascending) are a majority, or include a half that had won its tie before.
    [[nodiscard]] bool suffice(std::span<const totem::NodeId> present) const {
        std::uint64_t total = 0;
        std::uint64_t held = 0;
        for (const auto& [node, votes] : table_) {
            total += votes;
            held += std::ranges::binary_search(present, node) ? votes : 0;
        }
        return totem::Votes{held, total}.is_majority(totem::Tie::kLoses) ||
               (!quorate_.empty() && std::ranges::includes(present, quorate_));
    }

    void hash(totem::group::StateHash& hasher) const {
        for (const auto& [node, votes] : table_) {
            hasher.add(node).add(votes);
        }
        hasher.add(std::span(quorate_));
    }

  private:
    Table table_;
    std::vector<totem::NodeId> quorate_;
};

}  // namespace votequorum
