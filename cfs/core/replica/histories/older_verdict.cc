#include "cfs/core/replica/histories/older_verdict.h"

#include <algorithm>

namespace cfs::replication {

// Rings merge in several steps, between which a side may be read-only for a moment.
void OlderClaims::status_changed(const Status& status, const Context& context) {
    if (status.obstacle != Obstacle::kNone) {
        writable_until_ =
            std::min(writable_until_, context.now() + context.options().exchange_wait);
        return;
    }
    writable_until_ = Instant::max();
    last_synced_ = status.synced;
    ever_synced_.insert(status.synced.begin(), status.synced.end());
}

bool OlderClaims::has_stayed(const std::set<NodeId>& members) const {
    return std::ranges::any_of(members, [this](NodeId node) {
        return ever_synced_.contains(node) && !std::ranges::binary_search(last_synced_, node);
    });
}

const Contender* older_favourite(const std::vector<Contender>& sides, const Reports& reports,
                                 const Circumstances& given) {
    const auto claims = [&](const Contender& side, bool Claims::*what) {
        return std::ranges::any_of(side.nodes,
                                   [&](NodeId node) { return given.claims.at(node).*what; });
    };
    const auto writable = [&](const Contender& side) { return claims(side, &Claims::writable); };
    const auto ran = [&](const Contender& side) {
        return side.majority && claims(side, &Claims::stayed);
    };
    const auto running = std::ranges::find_if(
        sides, [&](const Contender& side) { return ran(side) && writable(side); });
    if (running != sides.end()) {
        return &*running;
    }
    // Absent if a still older release did not count them.
    const auto changes = [&](const Contender& side) {
        const HistoryReport& own = reports.at(side.holder);
        const bool counted = std::ranges::all_of(sides, [&](const Contender& other) {
            return &other == &side || changed_since_fork(own, reports.at(other.holder)).has_value();
        });
        return counted ? std::optional(own.lineage.changes.count) : std::nullopt;
    };
    const auto only = std::ranges::find_if(sides, writable);
    const auto is_outdone = [&](const Contender& side) {
        // A node that boots from old files becomes writable by itself, and makes a few changes.
        const bool exempt = given.follows_quorum() && (side.changed || ran(side));
        return &side == &*only ||
               (!writable(side) && !exempt && changes(side) && changes(side) < changes(*only));
    };
    return only != sides.end() && std::ranges::all_of(sides, is_outdone) ? &*only : nullptr;
}

}  // namespace cfs::replication
