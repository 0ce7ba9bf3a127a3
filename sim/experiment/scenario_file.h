// Scenario files that people write (docs/reference/scenario-format.md), read into an Experiment.
#pragma once

#include <string>

#include "sim/experiment/experiment.h"
#include "totem/core/result.h"

namespace sim {

// False for a seed file, which `shrink` writes (scenario.h), and for a file that cannot be read.
[[nodiscard]] bool is_scenario_file(const std::string& path);
// The error names file, line and field. What it returns has passed check_experiment().
[[nodiscard]] totem::Result<Experiment> load_experiment(const std::string& path);

}  // namespace sim
