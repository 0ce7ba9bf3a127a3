// Finds what is wrong now: why nodes are missing from the ring, and faults that it survives.
#pragma once

#include <string_view>
#include <vector>

#include "health/finding.h"
#include "health/journal.h"

namespace health {

// A pause or a slow write counts as a problem for this long.
inline constexpr Millis kRecent = Millis{10} * 60 * 1000;

struct Situation {
    Nodes members;
    Nodes missing;    // listed nodes that are no members
    Records present;  // Recorder::present(); its first event has the current time
};

[[nodiscard]] std::vector<Finding> explain_problems(const Records& records,
                                                    const Situation& situation);

// Why totemd does not run on this node; empty if the records do not tell.
[[nodiscard]] std::vector<Finding> explain_downtime(const Records& records,
                                                    std::string_view boot_id);

}  // namespace health
