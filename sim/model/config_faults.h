// The options and faults of the config profiles: corosync.conf is changed while a node is unwell,
// and on both sides of a partition.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// After draw_quorum_options().
void draw_config_options(Options& options);
void draw_config_faults(const Options& options, Schedule& schedule);

}  // namespace sim
