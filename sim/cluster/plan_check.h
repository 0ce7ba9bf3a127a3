// K5: judges each decision of pvecm's planner by the true state of the simulated hosts. It counts
// the votes itself, and uses none of the planner's rules.
#pragma once

#include <variant>

#include "reconfig/change/change.h"
#include "sim/model/cluster_config.h"

namespace sim {

struct PlanTruth {
    ClusterConfig from{};  // the cluster's file
    ClusterConfig to{};
    NodeMask members = 0;
    NodeMask stored = 0;    // the hosts with the version of `from`, or a later one, on their disks
    NodeMask outdated = 0;  // the members that run an older version than that of `to`
    bool quorate = true;
    bool overridden = false;
    bool half_suffices = false;  // by two_node or a tie-breaker
};

// What is wrong with the decision, or null.
[[nodiscard]] inline const char* wrong_decision(const reconfig::change::Action& action,
                                                const PlanTruth& truth) {
    const ClusterConfig& from = truth.from;
    const ClusterConfig& to = truth.to;
    const NodeMask staying = from.listed & to.listed;
    if (std::holds_alternative<reconfig::change::Refuse>(action)) {
        const bool harmless = truth.quorate && (staying & ~truth.members) == 0 &&
                              2 * from.votes_of(staying) > from.total() &&
                              2 * to.votes_of(staying) > to.total();
        return harmless ? "refused a change although all nodes that stay are members" : nullptr;
    }
    if (std::holds_alternative<reconfig::change::Done>(action)) {
        return staying != to.listed && truth.outdated != 0
                   ? "started a node that a member does not list yet"
                   : nullptr;
    }
    if (!std::holds_alternative<reconfig::change::Write>(action) || from.same_votes(to)) {
        return nullptr;
    }
    const std::uint32_t votes = to.votes_of(truth.members | ~from.listed) + to.device_votes;
    if (!truth.overridden && 2 * votes + (truth.half_suffices ? 1 : 0) <= to.total()) {
        return "wrote a file by which the members have no quorum";
    }
    const bool durable = 2 * from.votes_of(truth.stored) > from.node_votes() ||
                         (from.listed & truth.members & ~truth.stored) == 0;
    return durable ? nullptr : "changed the votes before a majority had stored the last change";
}

}  // namespace sim
