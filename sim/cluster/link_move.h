// What `pvecm link move` does to the networks, by the steps of pvecm's own planner.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// The removals and cuts that a fault of the kind move-link consists of. None for other kinds.
[[nodiscard]] Schedule link_move_steps(const Options& options, const Fault& fault);

}  // namespace sim
