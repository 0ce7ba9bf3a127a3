// Why a node could not write during some time: what its recorded states say, and which faults of
// the timeline were active.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/experiment/observation.h"

namespace sim {

// All the time that one cause filled. With Cause::kNone, the node could have written.
struct ReasonPart {
    Cause cause = Cause::kNone;
    Duration time{};
    // Whose daemon or disk it was, or the ring that lacked quorum. Empty: only the node itself.
    NodeList nodes{};
    std::string read_only{};  // cfsd's own words, if the cause has no others
};

// Entries of the timeline that have the same description.
struct ReasonFault {
    std::string text{};
    std::size_t entries = 0;
    Duration from{};
    Duration until{};  // equal to `from` for one command
};

struct Reason {
    Duration from{};
    Duration until{};
    std::vector<ReasonPart> parts{};  // at least one; the main cause first, and Cause::kNone last
    std::vector<ReasonFault> faults{};
    bool faults_were_over = false;  // none was active, so `faults` are those that ended last
};

// For a node whose HA did not renew its lock from `from` to the later `until`.
[[nodiscard]] Reason reason_of(const Experiment& experiment, const Observation& seen,
                               std::uint32_t node, Duration from, Duration until);
// For a node that cannot write when the run ends: the same of that moment.
[[nodiscard]] Reason reason_at_end(const Experiment& experiment, const Observation& seen,
                                   std::uint32_t node);

}  // namespace sim
