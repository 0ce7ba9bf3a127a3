// What the simulated `pvecm add` and `delnode` do about an ffsplit device: the check before a join,
// and the closing `pvecm qdevice repair`. The decisions are those of
// reconfig/change/device_upkeep.h.
//
// The simulated device has no certificates, and its daemons follow each node's file by themselves.
#pragma once

#include <optional>

#include "reconfig/change/change.h"
#include "sim/model/schedule.h"
#include "sim/node/surroundings.h"

namespace sim {

class DeviceSteps {
  public:
    struct Repair {
        reconfig::change::Request request;
        ClusterConfig target;
    };

    explicit DeviceSteps(const Surroundings& world) : world_(world) {}

    // Logs a refusal. Only a request with a joining node can get one.
    [[nodiscard]] bool admits(Instant now, const reconfig::change::Request& request,
                              reconfig::change::Observation seen) const;
    // Absent if that file has no device that is paused and resumed.
    [[nodiscard]] std::optional<Repair> plan_repair(const ClusterConfig& file) const;

  private:
    Surroundings world_;
};

}  // namespace sim
