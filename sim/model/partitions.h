// Draws what relaying and fast exclusion have to deal with: partial partitions, failures, stalls.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// Sets the detection time and the lasting cuts of a run whose networks have been drawn.
void draw_contact_options(Options& options);
// Adds the faults of the profiles for which only_partitions() holds.
void draw_partitions(const Options& options, Schedule& schedule);

}  // namespace sim
