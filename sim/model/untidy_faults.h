// Some seeds of the config profiles begin with a corosync.conf as people leave it, or take the
// quorum device from a cluster that has lost half of its nodes.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// For drawn seeds only: a seed file that names no quorum options keeps those of draw_options().
void draw_untidy_options(Options& options);
// False if the seed is of neither sort.
[[nodiscard]] bool draw_untidy_faults(const Options& options, Schedule& schedule);

}  // namespace sim
