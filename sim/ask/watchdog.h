// What HA's watchdog would do in a run, and beside it what it would do on corosync and pmxcfs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sim/ask/reasons.h"
#include "sim/ask/reply.h"
#include "sim/experiment/gaps.h"

namespace sim::ask {

// The count is from the table in docs/internals/predictions.md. The model mostly names the wrong
// nodes and times there, so a report leaves those to JSON.
inline constexpr const char* kPeerIsModel =
    "The results for corosync and pmxcfs come from a model, not from their code. It was right "
    "about whether HA resets some node in 6 of 8 stories that were also played on real corosync.";

// Adds to a verdict which files_follow_quorum it assumes, if that matters to the experiment.
void add_assumption(const Experiment& experiment, report::Answer& answer);
// Adds sentences on HA to a verdict. A reset comes first, unless the answer has found worse.
void add_ha_verdict(const std::vector<std::string>& sentences, bool resets, report::Answer& answer);

class WatchdogReport {
  public:
    // Of a run without HA, about which it says nothing.
    WatchdogReport() = default;
    // With a name for the experiment's first fault, the text counts its times from that fault.
    WatchdogReport(const Experiment& experiment, const Observation& seen,
                   const std::string& first_fault = {});

    // With the constructor's arguments. It may cost two further runs on each stack.
    void follow_resets(const Experiment& experiment, const Observation& seen, const Replay& replay);

    // Adds sections, and to the verdict the nodes that would be reset, and why.
    void add_to(report::Answer& answer) const;
    // Null if no HA ran.
    [[nodiscard]] Json json() const;

    // For a cell of a table: the longest gap of all nodes, and those that would be reset.
    [[nodiscard]] std::string cell() const;
    // Whether HA would reset "some node" or "no node" on the model.
    [[nodiscard]] std::string peer_cell() const;
    [[nodiscard]] bool resets() const;
    [[nodiscard]] std::vector<std::string> reasons() const;
    // Those that are reset within the run.
    [[nodiscard]] NodeList reset_nodes() const;
    [[nodiscard]] NodeList peer_reset_nodes() const;

    // Of runs that differ only in their seed: adds to the verdict where they disagree.
    static void compare_seeds(const std::vector<WatchdogReport>& runs, report::Answer& answer);

  private:
    [[nodiscard]] std::string resets_text() const;
    [[nodiscard]] report::Table table() const;

    Cluster cluster_;
    Duration watchdog_{};
    TimeZero zero_;
    std::vector<Gap> ours_;
    std::vector<Gap> peer_;  // empty without a comparison
    Comparison comparison_;
};

}  // namespace sim::ask
