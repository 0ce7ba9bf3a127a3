// FaultInjector: switches faults on and off in the networks, the nodes and the quorum device.
//
// It owns the administrator and the device, which act over time, and tells the checkers when the
// networks can no longer carry a stable ring.
#pragma once

#include <cstdint>
#include <functional>

#include "sim/cluster/administrator.h"
#include "sim/cluster/config_repair.h"
#include "sim/cluster/images.h"
#include "sim/cluster/link_move.h"
#include "sim/cluster/quorum_device.h"
#include "sim/model/schedule.h"
#include "sim/node/sim_node.h"

namespace sim {

class FaultInjector {
  public:
    // Gives a node of another cluster. Only a crash with DiskFate::kStranger asks for it.
    using Stranger = std::function<const SimNode*()>;

    // `nodes` must outlive it.
    FaultInjector(const Surroundings& world, const SimNodes& nodes, Stranger stranger = {});

    void begin(Instant now, const Fault& fault);
    void end(Instant now, const Fault& fault);
    // Ends all faults but those of nodes, which SimNode::heal() ends. Only `core` is connected
    // then.
    void heal(Instant now, NodeMask core);
    // kAdministrator, kEditor or kDevice.
    void on_tick(const Event& event);

    // After each event of the world: faults that interrupt a step of sleeping or waking, and those
    // that a link's move consists of.
    [[nodiscard]] Schedule sprung(Instant now);

    // The nodes of the latest corosync.conf.
    [[nodiscard]] NodeMask listed() const {
        return runs_config_ ? repair_.listed() : administrator_.listed();
    }
    // In the config profiles, after a heal: see ConfigRepair::converged_at(). Otherwise long ago.
    [[nodiscard]] Instant converged_at(Instant now) const {
        return runs_config_ ? repair_.converged_at(now) : Instant{};
    }
    // How long the cluster was partially partitioned, and the rings that nodes installed then.
    [[nodiscard]] Duration torn_time() const noexcept { return torn_time_; }
    [[nodiscard]] std::uint64_t torn_rings() const noexcept { return torn_rings_; }

  private:
    // What each kind of fault does to one of its nodes.
    struct NodeEffects;

    void plan_config_tick(Instant now);
    void hand_out_key(NodeMask hosts);
    void tell_reach();
    void watch_graph();
    void follow_networks();

    Surroundings world_;
    const SimNodes* nodes_;
    Stranger stranger_;
    Administrator administrator_;
    bool runs_config_;  // then these three edit corosync.conf, and not `administrator_`
    ConfigEditor editor_;
    Sleepers sleepers_;
    ConfigRepair repair_;
    QuorumDevice device_;
    LinkMoves link_moves_;
    Images images_;
    std::uint32_t key_changes_ = 0;
    Instant now_{};
    bool torn_ = false;   // the graph is not transitive
    bool stable_ = true;  // as GraphChanged has it
    Instant torn_since_{};
    std::uint64_t torn_from_rings_ = 0;
    Duration torn_time_{};
    std::uint64_t torn_rings_ = 0;
};

}  // namespace sim
