// SteadyLoad: sends the messages and starts the writes of an experiment's Workload.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "sim/experiment/observation.h"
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
    // Fills in the fields about HA.
    void add_renewals(Instant started, Observation& seen) const;

  private:
    // The first node that is in the cluster from the start.
    [[nodiscard]] std::uint32_t manager() const;

    // NOLINTNEXTLINE(cppcoreguidelines-use-enum-class): they are numbers in an event
    enum Kind : std::uint32_t { kMessage, kWrite };

    void plan_next(Instant now, Kind kind);

    Surroundings world_;
    const SimNodes* nodes_;
    Workload workload_;
    NodeMask flooding_ = 0;
    std::array<std::uint64_t, 2> planned_{};  // by Kind
};

}  // namespace sim
