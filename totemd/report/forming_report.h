// Tells the administrator why no ring forms, in the words that people search for, and what the
// numbers of this node say about the cause.
//
// Source: corosync says it after more than three gathers in a row that led to no ring
// ("Totem is unable to form a cluster ...").
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "totem/core/stats.h"

namespace totem::daemon {

class FormingReport {
  public:
    // More gathers in a row than this, and something keeps the nodes from hearing each other.
    static constexpr std::uint32_t kGathersMax = 3;

    // This node gathers once more. The line to write; empty: none, as it may still form a ring, or
    // it was told within kQuiet. Only what a timeout ended counts: when nodes start together, the
    // first join of each begins another gather.
    [[nodiscard]] std::string on_gather(Instant now, GatherReason reason, const NodeStats& stats);

  private:
    static constexpr std::chrono::seconds kQuiet{60};

    std::optional<Instant> told_;
    std::uint32_t failed_ = 0;        // gathers in a row that a timeout ended
    std::uint64_t commits_lost_ = 0;  // NodeStats::commit_token_lost when the gathers began
};

}  // namespace totem::daemon
