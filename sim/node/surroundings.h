// Surroundings: the parts of the simulated world that all nodes share.
#pragma once

#include "sim/trace/recorder.h"
#include "sim/world/event_queue.h"
#include "sim/world/options.h"
#include "sim/world/wire.h"

namespace sim {

struct Surroundings {
    const Options& options;
    EventQueue& queue;
    Wire& wire;
    Recorder& recorder;
};

}  // namespace sim
