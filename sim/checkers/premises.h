// Some promises hold only for certain clusters, and under certain faults. Their checkers run in
// every such cluster, whatever its profile, and pause for what their promise leaves out.
#pragma once

#include "sim/model/options.h"
#include "sim/trace/recorder.h"

namespace sim {

void add_conditional_checkers(Recorder& recorder, const Options& options);

}  // namespace sim
