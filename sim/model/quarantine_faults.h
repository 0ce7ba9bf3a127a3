// The profile quarantine: a minority of the nodes is sick for most of the run, often behind a long
// line, and is then repaired. All nodes write meanwhile.
#pragma once

#include <chrono>
#include <cstdint>

#include "sim/model/options.h"
#include "sim/model/schedule.h"

namespace sim {

// For options with files.
void draw_quarantine_options(Options& options);
void draw_quarantine_faults(const Options& options, Schedule& schedule);

// After a repair, as docs/admin/failover.md promises (L23).
inline constexpr std::chrono::seconds kQuarantineEndsWithin{30};

inline constexpr std::uint32_t kHeavyLossPerMille = 900;
// After so long, a path with such loss counts as cut (L24).
[[nodiscard]] inline Duration heavy_loss_bound(const Options& options) {
    return 25 * contact_timeout(options);
}

}  // namespace sim
