// ConfigRepair: the administrator after the last fault of a config profile. It switches on the
// nodes that the cluster lists, waits, and then runs only the commands that a node names, one at a
// time, until all nodes have one corosync.conf, without sleepers or a keeper.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/cluster/config_editor.h"
#include "sim/cluster/sleepers.h"

namespace sim {

class ConfigRepair {
  public:
    // `nodes`, `editor` and `sleepers` must outlive it.
    ConfigRepair(const Surroundings& world, const SimNodes& nodes, ConfigEditor& editor,
                 Sleepers& sleepers)
        : world_(world), nodes_(&nodes), editor_(&editor), sleepers_(&sleepers) {}

    // All faults have ended. Only the first call counts.
    void begin(Instant now);
    void on_tick(Instant now);

    [[nodiscard]] bool busy() const noexcept { return began_ && !done_; }
    // When all running nodes were found to have one file, in one ring of all nodes that it lists;
    // `now` until then.
    [[nodiscard]] Instant converged_at(Instant now) const { return done_.value_or(now); }
    // Those nodes; all nodes until then.
    [[nodiscard]] NodeMask listed() const;

  private:
    [[nodiscard]] SimNode& node(std::uint32_t index) const { return *(*nodes_)[index]; }
    [[nodiscard]] NodeMask running() const;
    // The node whose file the administrator takes for the cluster's.
    [[nodiscard]] std::optional<std::uint32_t> reference() const;
    [[nodiscard]] bool agree(std::uint32_t reference) const;
    void complete_cluster(Instant now, std::uint32_t reference);
    [[nodiscard]] bool run_command(Instant now, std::uint32_t index);
    // For a host whose file has long been another than the tree's, though its cfsd has not refused
    // that. Only `pvecm explain` compares the two again.
    [[nodiscard]] bool apply_replaced_file(Instant now);
    void run(Instant now, const reconfig::rejoin::Remedy& remedy);
    void copy_file(Instant now, const reconfig::rejoin::Remedy& remedy);

    Surroundings world_;
    const SimNodes* nodes_;
    ConfigEditor* editor_;
    Sleepers* sleepers_;
    std::optional<Instant> began_;
    Instant command_at_{};
    std::uint64_t commands_ = 0;
    bool looked_in_vain_ = false;  // since the last command
    std::optional<Instant> agreed_since_;
    std::optional<Instant> done_;
    NodeMask listed_ = 0;  // once it is done
};

}  // namespace sim
