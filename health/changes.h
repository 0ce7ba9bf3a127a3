// Finds the cause of each recorded membership change.
//
// A node's own account outranks what the others saw of it, so an explanation can become more exact
// when that node is back. docs/reference/findings.md lists the rules.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "health/finding.h"
#include "health/timeline.h"

namespace health {

struct Change {
    Event event;                  // an own Membership, Stopped, or Quorum without a ring
    std::optional<bool> quorate;  // after it; empty if the next change came first
    std::vector<Finding> findings;
};

// The last `count` changes, oldest first.
[[nodiscard]] std::vector<Change> explain_changes(const Records& records, std::size_t count);

// Why `peer` is among those that left in the membership `change`.
[[nodiscard]] Finding explain_departure(const Timeline& timeline, const Stamped<Membership>& change,
                                        NodeId peer);

// Turns a one-way fault into loss if either end has recorded heavy loss between the two in the half
// minute up to `time`, on that network or without one on any. Other findings stay as they are.
[[nodiscard]] Finding unless_heavy_loss(const Timeline& timeline, Finding finding, Millis time,
                                        const Number& network = {});

}  // namespace health
