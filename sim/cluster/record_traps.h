// RecordTraps: faults of the kind cut-at-record, which wait until a node queues a votequorum
// record.
//
// A record waits for the token for about a millisecond, and a synchronisation's last round is as
// short. Faults at drawn times would hardly ever hit these moments.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/model/schedule.h"
#include "sim/node/sim_node.h"

namespace sim {

class RecordTraps {
  public:
    // `nodes` must outlive it.
    explicit RecordTraps(const SimNodes& nodes) : nodes_(&nodes) {}

    // Faults of other kinds are ignored.
    void begin(const Fault& fault);
    // After an event of the node: the cut and the restarts that follow, if it has sprung a trap.
    [[nodiscard]] Schedule after_event(Instant now, std::uint32_t node);

  private:
    [[nodiscard]] std::uint64_t records_queued(std::uint32_t node) const;

    const SimNodes* nodes_;
    std::vector<Fault> armed_;
    std::vector<std::uint64_t> records_;  // of each node, as last seen while a trap was armed
};

}  // namespace sim
