// Lines that flap: contact with a node keeps breaking off and returning. At each moment that looks
// like another problem, often of another node, so notifications report the flapping instead.
#pragma once

#include <vector>

#include "health/facts.h"
#include "health/finding.h"
#include "health/timeline.h"

namespace health {

// The peers with which this node regained contact in the period, after it had none on any network.
// The return of a node that was stopped does not count.
[[nodiscard]] Nodes reconnected(const Facts& facts, const Period& period);

// Whether a flapping line can be the only reason for such a problem.
[[nodiscard]] bool may_follow_from_flapping(Cause cause);

// If a line flaps, one finding of Cause::kFlapping replaces all that follow from it.
void fold_flapping(const Facts& facts, std::vector<Finding>& found);

}  // namespace health
