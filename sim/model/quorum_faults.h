// What the quorum profiles draw besides their ordinary faults: quorum options, and the sequences of
// faults and administrators' commands that put them to the test.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// Replaces the votes and quorum options that other draws have chosen.
void draw_quorum_options(Options& options);
// Appends to `schedule`, not in the order of time.
void draw_quorum_faults(const Options& options, Schedule& schedule);

}  // namespace sim
