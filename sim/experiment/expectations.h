// Judges an expectation by what was observed.
#pragma once

#include "sim/experiment/observation.h"

namespace sim {

[[nodiscard]] ExpectationResult judge(const Expectation& expectation, const Experiment& experiment,
                                      const Observation& observation);

}  // namespace sim
