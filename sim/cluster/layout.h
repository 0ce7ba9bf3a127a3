// A simulated corosync.conf, as pvecm's planner reads it.
#pragma once

#include "reconfig/change/layout.h"
#include "sim/model/options.h"

namespace sim {

[[nodiscard]] reconfig::change::Layout layout_of(const Options& options,
                                                 const ClusterConfig& config);

}  // namespace sim
