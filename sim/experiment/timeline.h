// Timeline: begins and ends the incidents of an experiment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "sim/cluster/fault_injector.h"
#include "sim/experiment/experiment.h"
#include "sim/network/link_model.h"

namespace sim {

class Timeline {
  public:
    // `nodes` and `experiment` must outlive it. Until start(), links lose nothing.
    Timeline(const Surroundings& world, const SimNodes& nodes, const Experiment& experiment);
    ~Timeline() = default;
    Timeline(const Timeline&) = delete;
    Timeline& operator=(const Timeline&) = delete;
    Timeline(Timeline&&) = delete;
    Timeline& operator=(Timeline&&) = delete;

    // Time 0.
    void start(Instant now);
    // kFaultBegin, kFaultEnd, kAdministrator or kDevice.
    void on_event(const Event& event);

  private:
    struct Step {
        Fault fault;                        // of a kDegrade, only its times
        std::optional<std::size_t> rule{};  // of a kDegrade: its place in rules_
        LinkQuality quality{};
        NodeMask stalls = 0;  // not 0: these disks stall, and `fault` has only the times
        bool active = false;
    };

    void add_steps(const Incident& incident);
    void switch_step(Instant now, Step& step, bool active);
    // The nodes that other faults keep in the state that `fault` caused.
    [[nodiscard]] NodeMask still_held(const Fault& fault) const;
    [[nodiscard]] Duration end_of_stall(std::uint32_t node, Duration at) const;

    Surroundings world_;
    const SimNodes* nodes_;
    const Experiment* experiment_;
    FaultInjector injector_;
    LinkModel links_;
    // The experiment's, then one for each kDegrade, which sets nothing while that is not active.
    std::vector<LinkRule> rules_;
    std::vector<Step> steps_;
};

}  // namespace sim
