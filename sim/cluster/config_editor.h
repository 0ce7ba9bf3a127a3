// ConfigEditor: the administrator's edits in the config profiles. A planned edit runs the core of
// pvecm's changes on one node; an edit by hand is written as it is.
//
// With files an edit goes into the tree, and the daemons do the rest. Without them it is copied to
// the members of the node's ring, which then reload.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "reconfig/change/change.h"
#include "sim/cluster/device_steps.h"
#include "sim/cluster/layout.h"
#include "sim/cluster/plan_check.h"
#include "sim/model/schedule.h"
#include "sim/node/sim_node.h"

namespace sim {

class ConfigEditor {
  public:
    // `nodes` must outlive it.
    ConfigEditor(const Surroundings& world, const SimNodes& nodes)
        : world_(world), nodes_(&nodes), outside_(world.options.quorum.unlisted) {}

    // Faults of other kinds are ignored.
    void begin(Instant now, const Fault& fault, std::uint32_t index);
    void on_tick(Instant now);
    // Interrupts the edit that is under way, and drops the others.
    void give_up(Instant now);

    // `pvecm config apply` with the host's own file. Nothing happens unless the node can write.
    void apply_host_file(Instant now, std::uint32_t index);
    // `pvecm add` on a machine that is in no cluster, or else its power button.
    void switch_on(Instant now, std::uint32_t index, const std::string& file);
    // `pvecm leave`.
    void leave(Instant now, std::uint32_t index);
    [[nodiscard]] bool can_write(std::uint32_t index) const;
    // The cluster's file, as that node has it.
    [[nodiscard]] std::string shared_text(std::uint32_t index) const;
    [[nodiscard]] reconfig::change::Observation observe(std::uint32_t index) const;
    // What is really so, when that node plans the step from `from` to `to`.
    [[nodiscard]] PlanTruth truth(std::uint32_t index, const ClusterConfig& from,
                                  const ClusterConfig& to) const;
    // Gives `config` the next version.
    enum class Route : std::uint8_t { kUsual, kToHosts };
    void write(Instant now, std::uint32_t index, ClusterConfig& config,
               Route route = Route::kUsual);
    // Nodes that are in no cluster.
    [[nodiscard]] NodeMask outside() const noexcept { return outside_; }
    // Nodes whose device daemon stays off until the device is set up again.
    [[nodiscard]] NodeMask stopped_devices() const noexcept { return stopped_devices_; }

  private:
    struct Edit {
        Fault fault;
        std::uint32_t node = 0;
        Instant give_up_at{};
        bool played = false;   // it has written a file
        bool repairs = false;  // the node list is done, and the device's repair is left
    };
    struct Run {
        reconfig::change::Change change;
        std::uint32_t on = 0;
        std::uint32_t life = 0;
        ClusterConfig origin;
        ClusterConfig target;
        bool writing = false;
        bool overridden = false;  // at any of its steps
        // Of a removal of the device:
        NodeMask off = 0;            // by the administrator's word
        bool awaits_hosts = false;   // they have yet to load their new files
        bool stops_device = false;   // the members have yet to end their device daemons
        std::uint32_t survived = 0;  // the latest version, if all missing nodes are really off
    };

    [[nodiscard]] SimNode& node(std::uint32_t index) const { return *(*nodes_)[index]; }
    [[nodiscard]] bool overridden(std::uint32_t index) const;
    // Whether any host has synced a file with at least that version.
    [[nodiscard]] bool has_any_host(std::uint32_t version) const;
    [[nodiscard]] NodeMask running() const;
    // It runs, and shows its ring and the cluster's file.
    [[nodiscard]] bool answers(std::uint32_t index) const;
    // Whether the file that the node is about to write may get a rival that it knows nothing of.
    [[nodiscard]] bool lacks_majority(std::uint32_t index, const ClusterConfig& shared,
                                      const ClusterConfig& config) const;
    // False if it has written nothing.
    [[nodiscard]] bool edit_by_hand(Instant now, const fault::EditByHand& edit,
                                    std::uint32_t index);
    void end_first_edit(Instant now);
    void judge(Instant now, Run& run, const reconfig::change::Action& action) const;
    // These return true when the edit is over.
    [[nodiscard]] bool start(Instant now, Edit& edit);
    [[nodiscard]] bool start_removal(Instant now, Edit& edit, std::uint32_t on);
    [[nodiscard]] bool start_change(Instant now, Edit& edit, std::uint32_t on);
    [[nodiscard]] bool start_repair(Edit& edit, std::uint32_t on);
    [[nodiscard]] bool proceed(Instant now, Edit& edit, Run& run);
    [[nodiscard]] bool finish(Instant now, Edit& edit, const Run& run);

    Surroundings world_;
    DeviceSteps device_steps_{world_};
    const SimNodes* nodes_;
    NodeMask outside_;
    NodeMask stopped_devices_ = 0;
    std::deque<Edit> edits_;
    std::optional<Run> run_;  // of the first edit
    std::uint32_t written_ = 0;
};

}  // namespace sim
