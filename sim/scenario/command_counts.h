// How often the simulated administrator tried each command, and how often that had its effect.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "sim/model/schedule.h"
#include "sim/trace/checker.h"

namespace sim {

struct CommandCount {
    std::uint64_t drawn = 0;
    std::uint64_t carried_out = 0;
};

// By the names of command_names().
using CommandCounts = std::map<std::string_view, CommandCount>;

// Most are kinds of fault. set-device has a name for each direction, and a wake follows each sleep.
[[nodiscard]] const std::vector<std::string_view>& command_names();
[[nodiscard]] bool is_command_name(std::string_view name);
void add_counts(CommandCounts& sum, const CommandCounts& more);
// A command for several nodes is counted once, by the first.
[[nodiscard]] bool is_of_first_node(const CommandRefused& event);

class CommandCounter : public Checker {
  public:
    // `counts` must outlive it.
    CommandCounter(Findings& findings, CommandCounts& counts)
        : Checker("commands", findings), counts_(&counts) {}

    using Checker::on;
    void on(const FaultChanged& event) override;
    void on(const CommandRefused& event) override;
    void on(const KeysUsed& event) override;
    void on(const ConfigStep& event) override;

  private:
    CommandCounts* counts_;
    std::uint32_t newest_key_ = 0;  // that a running node has switched to
    NodeMask asleep_ = 0;           // a file has marked them, and they have not woken since
};

}  // namespace sim
