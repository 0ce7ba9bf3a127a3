#include "cfs/core/replica/side_in_service.h"

#include <algorithm>
#include <tuple>

namespace cfs::replication {

NodeId kept_by_service(const std::vector<SideActivity>& sides) {
    const auto changed = std::ranges::count_if(sides, &SideActivity::changed);
    const auto in_service = std::ranges::count_if(sides, &SideActivity::in_service);
    const auto kept = std::ranges::find_if(sides, [&](const SideActivity& side) {
        const bool outdone = std::ranges::any_of(
            sides, [&](const SideActivity& other) { return other.changes > side.changes; });
        return (side.changed && changed == 1) ||
               (side.in_service() && (side.majority || (in_service == 1 && !outdone)));
    });
    return kept == sides.end() ? totem::kNoNode : kept->holder;
}

NodeId kept_by_changes(const std::vector<SideActivity>& sides, NodeId tie_break) {
    const auto kept = std::ranges::max_element(sides, {}, [&](const SideActivity& side) {
        return std::tuple(side.changes, side.holder == tie_break, ~raw(side.holder));
    });
    return kept == sides.end() ? totem::kNoNode : kept->holder;
}

bool forked_earlier(const Lineage& own, const Lineage& other) {
    const auto shared = shared_succession(own, other);
    const Position fork = std::min(shared.first.last, shared.second.last);
    const Position remembered =
        other.overrides.size() < kOverridesMax ? Position{} : other.overrides.front().last_write;
    return std::ranges::any_of(own.overrides, [&](const Lineage::Override& each) {
        return each.last_write > remembered && each.last_write < fork &&
               !other.reaches({{}, each.epoch, each.last_write});
    });
}

std::optional<bool> changed_since_fork(const HistoryReport& own, const HistoryReport& other) {
    const ChangeCount& changes = own.lineage.changes;
    const Position fork = fork_of(own.lineage, other.lineage);
    if (own.origin != other.origin || own.origin == EpochName{} ||
        changes.from != other.lineage.changes.from || changes.from > fork.index ||
        changes.to < own.last.position.index) {
        return std::nullopt;
    }
    return changes.last > fork || forked_earlier(own.lineage, other.lineage) ||
           forked_earlier(other.lineage, own.lineage);
}

}  // namespace cfs::replication
