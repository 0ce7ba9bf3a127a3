// K5 and K6: judge each decision of pvecm's planners by the true state of the simulated hosts. They
// count the votes themselves, and use none of the planners' rules.
#pragma once

#include "reconfig/change/change.h"
#include "sim/model/cluster_config.h"

namespace sim {

struct PlanTruth {
    ClusterConfig from{};  // the cluster's file
    ClusterConfig to{};    // until it is written, with the version of `from`
    NodeMask members = 0;
    NodeMask stored = 0;    // the hosts that have synced the version of `from`, or a later one
    NodeMask outdated = 0;  // the members that run an older version than that of `to`
    NodeMask behind = 0;    // the members whose cfsd is not synced
    bool quorate = true;
    bool overridden = false;
    bool was_overridden = false;  // at an earlier step of this change
    bool half_suffices = false;   // by two_node or a tie-breaker
    bool epoch_open = true;       // a regular one with the votes of `from`, if there is a cfsd
    NodeMask off = 0;             // by the word of an administrator who removes the device
    NodeMask in_tree = 0;         // listed there, maybe by a file that the members do not run yet
};

// Each returns what is wrong, or null.
[[nodiscard]] const char* wrong_decision(const reconfig::change::Action& action,
                                         const PlanTruth& truth);
// Sleeping or waking writes `truth.to`.
[[nodiscard]] const char* wrong_sleep_step(const PlanTruth& truth);
// `pvecm sleep` has succeeded for `sleeper`, with the file `truth.from`.
[[nodiscard]] const char* wrong_sleep_result(const PlanTruth& truth, NodeMask sleeper);

}  // namespace sim
