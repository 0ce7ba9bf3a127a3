// Which timers a seed runs with, and how the times of its run follow from them.
#pragma once

#include <optional>
#include <string_view>

#include "sim/model/options.h"

namespace sim {

[[nodiscard]] std::string_view timers_name(Timers timers);
[[nodiscard]] std::optional<Timers> timers_named(std::string_view name);

// Odd seeds get the shipped timers, unless the cluster is too large for so long a run.
[[nodiscard]] Timers default_timers(const Options& options);
// For the result of draw_options(), before networks and faults are drawn.
void set_timers(Options& options, Timers timers);

// totemd's default for fast exclusion.
[[nodiscard]] std::chrono::milliseconds shipped_detection();
// How long a series of faults waits for the ring to exclude a silent node.
[[nodiscard]] std::chrono::milliseconds failover_time(const Options& options);

}  // namespace sim
