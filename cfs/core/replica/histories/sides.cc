#include "cfs/core/replica/histories/sides.h"

#include <algorithm>
#include <tuple>

#include "totem/core/check.h"

namespace cfs::replication {

NodeId kept_side(const std::vector<Contender>& sides, bool must_decide) {
    TOTEM_CHECK(sides.size() >= 2);
    const auto running = std::ranges::find_if(
        sides, [](const Contender& side) { return side.majority && side.writable && side.stayed; });
    if (running != sides.end()) {
        return running->holder;
    }
    const auto writable = std::ranges::find_if(sides, &Contender::writable);
    if (writable != sides.end() && std::ranges::all_of(sides, [&](const Contender& side) {
            return &side == &*writable || (!side.writable && !side.exempt && side.changes &&
                                           side.changes < writable->changes);
        })) {
        return writable->holder;
    }
    const auto newest = std::ranges::max_element(sides, {}, [](const Contender& side) {
        return std::tuple(side.age, side.tie_break, ~raw(side.holder));
    });
    const auto overrode = [](const Contender& side) { return side.changed && !side.majority; };
    const bool conflict = overrode(*newest) && std::ranges::count_if(sides, overrode) > 1;
    return conflict && !must_decide ? totem::kNoNode : newest->holder;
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
