// The log of an experiment: its faults, and what they did to rings, quorum and files.
#pragma once

#include <string>
#include <vector>

#include "sim/experiment/observation.h"

namespace sim {

// Lines in the order of time. Nodes to which the same happens at about the same time share one.
[[nodiscard]] std::vector<std::string> narrate(const Experiment& experiment,
                                               const Observation& observation);

}  // namespace sim
