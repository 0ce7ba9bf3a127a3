#include "cfs/core/replica/histories/verdict_invariants.h"

#include <algorithm>

#include "cfs/core/replica/invariants.h"

namespace cfs::replication {

namespace {

bool has_only_regular_epochs(const HistoryReport& report) {
    const Lineage& lineage = report.lineage;
    return has_operations(report) && !report.branch && !report.imported &&
           lineage.overrides.empty() && lineage.successions.size() == 1 &&
           lineage.successions.front().last == report.last.position && !lineage.broken_invariant();
}

// Whether Raft's assumptions hold: all quorums have intersected, and no disk shows a rollback.
// Each history then contains those with a lower position, so the rules have nothing to choose.
bool positions_decide(const Reports& reports, const Circumstances& given) {
    if (given.contradiction || !given.earlier_choice.dropped.empty() ||
        members_where(reports, has_only_regular_epochs).size() != reports.size()) {
        return false;
    }
    return std::ranges::all_of(reports, [&](const auto& one) {
        return std::ranges::all_of(reports, [&](const auto& other) {
            const HistoryReport& a = one.second;
            const HistoryReport& b = other.second;
            return a.origin == b.origin &&
                   a.lineage.successions.front().name == b.lineage.successions.front().name &&
                   (a.last.position < b.last.position || !provably_lacks(a, b, Doubt::kNothing));
        });
    });
}

}  // namespace

std::optional<std::string_view> broken_by_verdict(const Resolution& verdict, const Reports& reports,
                                                  const Circumstances& given) {
    Nodes on_sides;
    for (const Side& side : verdict.sides) {
        on_sides.insert(on_sides.end(), side.nodes.begin(), side.nodes.end());
    }
    std::ranges::sort(on_sides);
    const auto has_its_holder = [](const Side& side) {
        return std::ranges::count(side.nodes, side.holder) != 0;
    };
    const auto winner = reports.find(verdict.winner);
    const bool decided = winner != reports.end();
    const bool highest = std::ranges::all_of(reports, [&](const auto& each) {
        return decided && each.second.last.position <= winner->second.last.position;
    });
    return first_broken({
        {decided || verdict.winner == totem::kNoNode, "the winner has reported no history"},
        // An administrator names a side by any of its members.
        {std::ranges::adjacent_find(on_sides) == on_sides.end(), "a member is on two sides"},
        {std::ranges::all_of(verdict.sides, has_its_holder),
         "a side's files are not those of a member of it"},
        {decided || !std::ranges::binary_search(on_sides, given.kept),
         "the administrator's choice has not ended the conflict"},
        // The members would ignore its proposal, and stay read-only.
        {!given.contradiction || !decided || !verdict.sides.empty(),
         "one of two states at the same position has won without a choice"},
        {(highest && verdict.sides.empty()) || !positions_decide(reports, given),
         "the highest position has not won, although all epochs were regular"},
    });
}

}  // namespace cfs::replication
