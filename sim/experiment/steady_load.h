// SteadyLoad: sends the messages and starts the writes of an experiment's Workload.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "sim/experiment/experiment.h"
#include "sim/node/sim_node.h"

namespace sim {

class SteadyLoad {
  public:
    // `nodes` must outlive it.
    SteadyLoad(const Surroundings& world, const SimNodes& nodes, const Experiment& experiment);

    void start(Instant now);
    // kSubmit.
    void on_event(const Event& event);
    // After the node's clients have run: a flood replaces the messages that were delivered.
    void refill(Instant now, std::uint32_t index);
    // For Observation::ha_writes.
    [[nodiscard]] std::vector<std::vector<Duration>> ha_writes(Instant started) const;

  private:
    enum Kind : std::uint32_t { kMessage, kWrite };

    void plan_next(Instant now, Kind kind);

    Surroundings world_;
    const SimNodes* nodes_;
    Workload workload_;
    NodeMask flooding_ = 0;
    std::array<std::uint64_t, 2> planned_{};  // by Kind
};

}  // namespace sim
