// The profile slow-line-files: a node misses many writes, and returns behind a slow line.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

void draw_slow_line(const Options& options, Schedule& schedule);

}  // namespace sim
