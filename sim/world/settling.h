// Settling: watches the nodes after a heal, so that a phase can end before its deadline.
//
// It judges nothing. A cluster that never settles is checked at the deadline.
#pragma once

#include <cstdint>

#include "sim/node/sim_node.h"

namespace sim {

class Settling {
  public:
    struct Goal {
        NodeMask running = 0;
        NodeMask connected = 0;  // the other running nodes are alone
        NodeMask writers = 0;
        bool healthy_paths = false;
    };

    // Both must outlive it.
    Settling(const Options& options, const SimNodes& nodes) : options_(&options), nodes_(&nodes) {}

    void disturb(Instant now) { since_ = now; }
    // True if the goal has held, with the same rings, votes and epochs, for longer than any timer
    // that could change them, and no message or probe is on its way.
    [[nodiscard]] bool poll(Instant now, const Goal& goal);

  private:
    [[nodiscard]] bool has_reached(std::uint32_t index, const Goal& goal) const;
    [[nodiscard]] Duration longest_timer() const;

    const Options* options_;
    const SimNodes* nodes_;
    std::uint64_t state_ = 0;  // a hash
    Instant since_{};
};

}  // namespace sim
