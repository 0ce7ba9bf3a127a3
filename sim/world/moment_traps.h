// MomentTraps: faults of the kind trap. They wait until a host has stored or confirmed a new
// corosync.conf, or until a replica fetches the state from it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sim/model/schedule.h"
#include "sim/node/sim_node.h"
#include "sim/trace/checker.h"

namespace sim {

// It is a Checker only to get the events.
class MomentTraps : public Checker {
  public:
    // `nodes` must outlive it.
    MomentTraps(Findings& findings, const SimNodes& nodes)
        : Checker("traps", findings), nodes_(&nodes) {}

    using Checker::on;
    void on(const FaultChanged& event) override;
    void on(const QuorumInput& event) override;
    void on(const FileStatus& event) override;

    // After each event of the world: the faults that begin now.
    [[nodiscard]] Schedule sprung(Instant now);

  private:
    void spring(Instant now, fault::Trap::Moment moment, NodeMask nodes);
    // The hosts whose file has changed since the last call.
    NodeMask read_disks();

    const SimNodes* nodes_;
    Schedule armed_;  // each with the nodes that it has yet to hit
    Schedule sprung_;
    std::vector<std::string> on_disk_;
};

}  // namespace sim
