// The one list of problems. status, explain, health, metrics and wait-quorum are views of it.
#pragma once

#include <vector>

#include "health/facts.h"
#include "health/finding.h"

namespace health {

struct Health {
    // Critical ones first and past ones last. A check that could not run is among them, unless
    // another problem says why.
    std::vector<Finding> problems;
    std::vector<Finding> warnings;  // lost redundancy, and trouble to come

    // As monitoring plugins exit: 0 if both lists are empty, 2 with a critical problem, else 1.
    [[nodiscard]] int level() const;
    // The problem because of which no service may start on this node; null if there is none.
    [[nodiscard]] const Finding* blocker() const;
};

[[nodiscard]] Health assess(const Facts& facts);

}  // namespace health
