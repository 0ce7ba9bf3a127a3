// Which hosts really run and store the files of a change, for the checks of pvecm's planners.
#pragma once

#include <cstdint>

#include "sim/cluster/plan_check.h"
#include "sim/node/sim_node.h"

namespace sim {

// Sets `stored` and `outdated`, for a planner on the node `index`. A member still counts with a
// file that it has had, while the ring cannot have told that node of its loss.
void note_versions(const SimNodes& nodes, std::uint32_t index, PlanTruth& truth);

}  // namespace sim
