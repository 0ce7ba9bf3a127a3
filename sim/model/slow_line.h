// The profile slow-line-files: a node misses many writes, and returns behind a slow line.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

void draw_slow_line(const Options& options, Schedule& schedule);
// In some of its seeds the link layer runs as on knet: it probes no MTU, lets nothing ride with the
// token, and retransmits in pieces.
[[nodiscard]] bool runs_as_on_knet(const Options& options);

}  // namespace sim
