#include "cfs/core/replica/histories/sides.h"

#include <algorithm>
#include <tuple>

#include "cfs/core/replica/histories/older_verdict.h"
#include "totem/core/check.h"

namespace cfs::replication {

namespace {

// The holder of the only side that serves the run which all others have left.
NodeId side_in_service(const std::vector<Contender>& sides, const Reports& reports,
                       const ResolutionRules& rules) {
    const auto serves = [&](NodeId node) {
        return rules.claims.at(node).serving &&
               std::ranges::all_of(sides, [&](const Contender& side) {
                   return reports.at(side.holder).lineage.run == reports.at(node).lineage.run;
               });
    };
    const auto in_service = [&](const Contender& side) {
        return !reports.at(side.holder).lineage.ends_in_override() &&
               std::ranges::any_of(side.nodes, serves);
    };
    return !rules.two_node && std::ranges::count_if(sides, in_service) == 1
               ? std::ranges::find_if(sides, in_service)->holder
               : totem::kNoNode;
}

NodeId newest_side(const std::vector<Contender>& sides, const ResolutionRules& rules) {
    const auto rank = [&](const Contender& side) {
        return std::tuple(rules.claims.at(side.holder).age, ~raw(side.holder));
    };
    return std::ranges::max_element(sides, {}, rank)->holder;
}

}  // namespace

NodeId kept_side(const std::vector<Contender>& sides, const Reports& reports,
                 const ResolutionRules& rules, bool must_decide) {
    TOTEM_CHECK(sides.size() >= 2);
    const bool older = rules.format == Format::k7;
    const NodeId favourite =
        older ? older_favourite(sides, reports, rules) : side_in_service(sides, reports, rules);
    if (favourite != totem::kNoNode) {
        return favourite;
    }
    const NodeId newest = older ? older_newest(sides, rules) : newest_side(sides, rules);
    const auto overrode = [](const Contender& side) { return side.changed && !side.majority; };
    const bool conflict = overrode(*std::ranges::find(sides, newest, &Contender::holder)) &&
                          std::ranges::count_if(sides, overrode) > 1;
    return conflict && !must_decide ? totem::kNoNode : newest;
}

bool share_a_tree(NodeId a, NodeId b, const ResolutionRules& rules) {
    if (rules.format == Format::k7 || !rules.follows_quorum()) {
        return false;
    }
    const Claims& of_a = rules.claims.at(a);
    const Claims& of_b = rules.claims.at(b);
    return of_a.has_config && of_b.has_config &&
           std::ranges::find_first_of(of_a.landmarks, of_b.landmarks) != of_a.landmarks.end();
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
