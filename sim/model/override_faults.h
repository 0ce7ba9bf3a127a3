// Faults that part the histories of the replicated files: overrides on a minority, with restarts
// and idle sides, and emptied disks. Each episode is a sequence that an administrator may produce;
// single faults drawn at random would hardly ever line up so.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

void draw_override_faults(const Options& options, Schedule& schedule);

}  // namespace sim
