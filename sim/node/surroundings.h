// Surroundings: the parts of the simulated world that all nodes share.
#pragma once

#include "sim/model/options.h"
#include "sim/network/event_queue.h"
#include "sim/network/wire.h"
#include "sim/trace/recorder.h"

namespace sim {

struct Surroundings {
    const Options& options;
    EventQueue& queue;
    Wire& wire;
    Recorder& recorder;
};

}  // namespace sim
