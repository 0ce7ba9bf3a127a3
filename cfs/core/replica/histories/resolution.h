// Which of the members' histories the cluster continues: a function of their reports.
//
// Without overrides that is the highest position, as in Raft. Where histories have diverged, it is
// the only side that wrote, or else the one that sides.h names, or else an administrator's choice.
//
// Source: docs/internals/replication.md, "Diverged histories".
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "cfs/core/replica/histories/relations.h"
#include "cfs/core/replica/replica.h"
#include "cfs/core/replica/voting.h"

namespace cfs::replication {

using Reports = std::map<NodeId, HistoryReport>;

struct ResolutionRules {
    Voting voting{};
    HistoryChoice earlier_choice{};    // the latest that a member has stored
    NodeId kept = totem::kNoNode;      // an administrator has chosen this member's side
    bool contradiction = false;        // two members have different states at one regular position
    bool two_node = false;             // either node may write alone, so neither is a majority
    NodeId unbroken = totem::kNoNode;  // with two_node, the only member that has kept quorum
    // Of every member. Empty beside an older one: a majority then wins, or else `unbroken`.
    std::map<NodeId, Claims> claims{};
    Format format = Format::k8;  // the lowest of all Hellos; in format 7 no report has a version
    bool trusts_device_half = false;  // all announce format 9; 0.5.0 expects another proposer

    [[nodiscard]] bool follows_quorum() const {
        return !claims.empty() && std::ranges::all_of(claims, [](const auto& each) {
            return each.second.follows_quorum;
        });
    }
};

struct Resolution {
    NodeId winner = totem::kNoNode;  // none: a conflict, or there are no reports
    std::vector<Side> sides{};       // of the conflict; with a winner, a choice has ended it
};

[[nodiscard]] Resolution resolve(const Reports& reports, const ResolutionRules& rules);

}  // namespace cfs::replication
