// Draws strikes: faults that wait for a moment of the protocols. The dangerous moments last about
// a millisecond, so faults at drawn times hardly ever meet them.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// Adds them to a complete schedule, since some aim at the recovery from its faults.
void draw_strikes(const Options& options, Schedule& schedule);

}  // namespace sim
