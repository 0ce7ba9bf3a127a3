// Administrator: edits corosync.conf, brings it to the hosts, reloads and stops daemons.
//
// It works as pvecm does. An edit waits until every listed node has loaded the one before, and
// until some ring is quorate and can write files. That ring's hosts get the new file at once and
// reload within a second; the others get it when they next share a ring with one that has it. A
// node is switched off before it is removed. An edit that is still waiting when its fault ends is
// given up.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "sim/model/schedule.h"
#include "sim/node/sim_node.h"

namespace sim {

class Administrator {
  public:
    // `nodes` must outlive it.
    Administrator(const Surroundings& world, const SimNodes& nodes);

    // Faults of other kinds are ignored.
    void begin(Instant now, const Fault& fault, std::uint32_t node_index);
    // A node that is still stopping is gone at once.
    void finish_stop(Instant now, std::uint32_t index);
    // Waiting edits are given up, and every listed node gets the last file.
    void heal(Instant now);
    void on_tick(Instant now);

    [[nodiscard]] NodeMask listed() const noexcept { return config_.listed; }

  private:
    struct Edit {
        Fault fault;
        std::uint32_t node = 0;
        Instant give_up_at{};
    };
    struct Host {
        std::optional<Instant> reload_at;
        std::optional<Instant> stop_by;
        std::uint32_t stopping_life = 0;
    };

    [[nodiscard]] SimNode& node(std::uint32_t index) const { return *(*nodes_)[index]; }
    void plan_tick(Instant now);
    void begin_stop(Instant now, std::uint32_t index);
    void tend(Instant now, std::uint32_t index);
    void send_file(Instant now, NodeMask hosts);
    // Listed nodes whose host lacks the last file.
    [[nodiscard]] NodeMask outdated() const;
    // The members of the node's ring, if it is synchronised and all are still in it; else none.
    [[nodiscard]] NodeMask intact_ring(std::uint32_t index) const;
    [[nodiscard]] NodeMask ring_that_can_edit() const;
    // True when the edit is done or has nothing to do.
    [[nodiscard]] bool try_edit(Instant now, const Edit& edit);
    void give_up(Instant now, const Edit& edit);

    Surroundings world_;
    const SimNodes* nodes_;
    ClusterConfig config_;  // the last version
    std::deque<Edit> edits_;
    std::vector<Host> hosts_;
    bool tick_planned_ = false;
};

}  // namespace sim
