// Sleepers: `pvecm sleep`, and the wake after each boot, in the profiles of corosync.conf with
// files.
//
// The administrator repeats an interrupted `sleep`, switches the node off when it has succeeded,
// and switches it on when the fault ends. Each step and each success is judged by the true state of
// the hosts (K6).
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "reconfig/change/sleep.h"
#include "sim/cluster/config_editor.h"

namespace sim {

class Sleepers {
  public:
    // `nodes` and `editor` must outlive it.
    Sleepers(const Surroundings& world, const SimNodes& nodes, ConfigEditor& editor)
        : world_(world), nodes_(&nodes), editor_(&editor), boots_(world.options.nodes) {}

    // Faults of other kinds are ignored.
    void begin(Instant now, const Fault& fault);
    void on_tick(Instant now);
    // All faults end: no further node goes to sleep, and those that are off boot.
    void heal();

    // `pvecm wake` on that node, or its boot.
    void wake(std::uint32_t index);

    // The interruptions that are due. Each is returned once.
    [[nodiscard]] Schedule sprung() { return std::exchange(sprung_, {}); }
    [[nodiscard]] bool has_work() const { return !nights_.empty(); }
    [[nodiscard]] Instant last_write() const { return last_write_; }

  private:
    struct Night {
        Fault fault;
        std::uint32_t node = 0;
        Instant until{};
        bool begun = false;  // a file was written for it
        bool off = false;
    };
    struct Command {
        std::uint32_t on = 0;
        std::uint32_t life = 0;
        std::optional<std::uint32_t> sleeper;  // absent: the wake after a boot

        friend bool operator==(const Command&, const Command&) = default;
    };

    [[nodiscard]] SimNode& node(std::uint32_t index) const { return *(*nodes_)[index]; }
    void follow_power(Instant now);
    [[nodiscard]] std::vector<Command> commands() const;
    [[nodiscard]] bool may_lock(Instant now, std::uint32_t index) const;
    void run(Instant now, const Command& command);
    void write(Instant now, const Command& command, const ClusterConfig& from,
               const reconfig::change::Layout& to);
    void switch_off(Instant now, std::uint32_t index);
    void judge(Instant now, std::uint32_t index, const char* wrong) const;

    Surroundings world_;
    const SimNodes* nodes_;
    ConfigEditor* editor_;
    std::vector<Night> nights_;
    std::vector<std::uint32_t> boots_;  // of each node, as last seen
    NodeMask waking_ = 0;               // their wake after the boot has not ended
    NodeMask woken_ = 0;                // of those: it has seen the node without its mark
    std::optional<Command> holder_;     // of the cluster's lock
    Instant lock_free_at_{};
    Instant last_write_{};
    std::uint32_t steps_ = 0;
    std::vector<fault::Interrupt> interrupts_;
    Schedule sprung_;
};

}  // namespace sim
