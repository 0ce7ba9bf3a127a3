// Which of the members' histories the cluster continues: a function of their reports.
//
// Without overrides that is the highest position, as in Raft. Otherwise sides.h finds the sides,
// and the first rule that applies chooses among them. The rules are kRules in resolution.cc.
//
// Source: docs/internals/histories.md.
#pragma once

#include "cfs/core/replica/histories/sides.h"

namespace cfs::replication {

struct Resolution {
    NodeId winner = totem::kNoNode;  // none: a conflict, or there are no reports
    std::vector<Side> sides{};       // of the conflict; with a winner, a choice has ended it
    SideRule rule{};                 // that decided
};

[[nodiscard]] Resolution resolve(const Reports& reports, const Circumstances& given);

}  // namespace cfs::replication
