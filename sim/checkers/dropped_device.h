// K1, K2, K8 and Q15 for a corosync.conf with a quorum device, beside a successor that has dropped
// the device. The device's vote does not defend the old file. But a ring that has worked all along
// loses no node and no quorum to such a successor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "sim/model/options.h"
#include "sim/trace/checker.h"

namespace sim {

class DroppedDevice : public Checker {
  public:
    DroppedDevice(Findings& findings, const Options& options);

    using Checker::on;
    void on(const Started& event) override { last_cause_ = event.where.at; }
    void on(const Failed& event) override;
    void on(const FaultChanged& event) override;
    void on(const ConfigLoaded& event) override;
    void on(const ConfigStep& event) override;
    void on(const QuorumInput& event) override;
    void on(const QuorumView& event) override;
    void on(const Settled& event) override;

  private:
    struct Node {
        ClusterConfig file;
        QuorumView view;
        NodeMask kept_since = 0;  // the members of its rings since it last lacked quorum for long
        Instant lost_at{};
        bool gave_way = false;  // it has lost such a quorum without a fault, and has the same file
    };

    // Files are named by ClusterConfig::edit.
    [[nodiscard]] bool builds_on(std::uint32_t edit, std::uint32_t earlier) const;
    [[nodiscard]] bool drops_device(std::uint32_t edit, const ClusterConfig& earlier) const;
    // Whether a node outside its ring runs such a successor, and it has kept quorum since they met.
    [[nodiscard]] bool has_worked_beside_successor(const Node& node) const;
    void check_fetched(const ConfigStep& event);
    // The nodes have had time to agree by themselves.
    void check_rings(const Where& where);

    std::vector<Node> nodes_;
    Duration bound_;  // for the effects of a fault
    bool sends_config_;
    Instant last_cause_{};
    std::map<std::uint32_t, std::uint32_t> parents_;
    std::map<std::uint32_t, NodeMask> loaded_by_;  // at any time
    std::set<std::uint32_t> without_device_;
    std::set<std::pair<std::uint32_t, std::uint32_t>> rivals_;  // each version, and its writer
    std::optional<std::uint32_t> removal_;                      // while the missing nodes were off
    std::set<std::uint32_t> confirmed_;
    std::set<std::uint32_t> unsynced_;    // a node crashed with it before its disk had synced it
    std::set<std::uint32_t> first_read_;  // at a start, before any node had run it
    NodeMask slow_syncs_ = 0;
    bool looked_ = false;
};

}  // namespace sim
