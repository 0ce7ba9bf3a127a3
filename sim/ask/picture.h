// One run as the report draws it: a lane for each node, and latencies over time.
#pragma once

#include <string>

#include "sim/experiment/observation.h"
#include "sim/report/answer.h"

namespace sim::ask {

// Sets the answer's timeline, and adds a plot if the run had any load.
void add_picture(report::Answer& answer, const Experiment& experiment, const Observation& seen,
                 const std::string& title = "What each node went through");

[[nodiscard]] double in_seconds(Duration time);
[[nodiscard]] double in_milliseconds(Duration time);

}  // namespace sim::ask
