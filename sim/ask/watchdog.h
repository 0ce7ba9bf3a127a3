// What HA's watchdog would do in a run, and beside it what it would do on corosync and pmxcfs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/ask/reply.h"
#include "sim/experiment/gaps.h"

namespace sim::ask {

inline constexpr const char* kPeerIsModel =
    "The figures for corosync and pmxcfs come from a model, not from their code.";

class WatchdogReport {
  public:
    // Of a run without HA, about which it says nothing.
    WatchdogReport() = default;
    WatchdogReport(const Experiment& experiment, const Observation& seen);

    // Adds a section and a chart, and to the verdict the nodes that would be reset.
    void add_to(report::Answer& answer) const;
    // Null if no HA ran.
    [[nodiscard]] Json json() const;

    // For a cell of a table: the longest gap of all nodes, and those that would be reset.
    [[nodiscard]] std::string cell() const { return cell_of(ours_); }
    [[nodiscard]] std::string peer_cell() const { return cell_of(peer_); }
    [[nodiscard]] bool resets() const;

  private:
    [[nodiscard]] std::string cell_of(const std::vector<Gap>& gaps) const;
    [[nodiscard]] std::string resets_text(const std::vector<Gap>& gaps) const;
    [[nodiscard]] report::Table table() const;
    [[nodiscard]] report::Plot plot() const;

    Cluster cluster_;
    Duration watchdog_{};
    std::vector<Gap> ours_;
    std::vector<Gap> peer_;  // empty without a comparison
    Comparison comparison_;
};

}  // namespace sim::ask
