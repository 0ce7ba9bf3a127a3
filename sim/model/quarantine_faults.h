// The profile quarantine: one node's line keeps failing, and most clusters have a distant node.
#pragma once

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

void draw_quarantine_faults(const Options& options, Schedule& schedule);

// After so long, a path that loses nine of ten frames counts as cut (L24).
[[nodiscard]] inline Duration heavy_loss_bound(const Options& options) {
    return 25 * contact_timeout(options);
}

}  // namespace sim
