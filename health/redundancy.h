// How many more failures the cluster survives, and whether it can do without one node now.
#pragma once

#include <cstdint>
#include <vector>

#include "health/facts.h"
#include "health/finding.h"

namespace health {

// Warnings: where the cluster has less redundancy than with everything up. Empty without quorum.
[[nodiscard]] std::vector<Finding> lost_redundancy(const Facts& facts);

// What happens to the other members if one is rebooted.
struct Outlook {
    enum class Result : std::uint8_t {
        kSafe,
        kAway,         // it is no member, and the others work
        kUnknown,      // a daemon of this node does not answer
        kLosesQuorum,  // or there is none already
        kLosesWrites,  // or there are none already
        kSplitsRing,   // it relays between two members
        kUnsteady,     // the others would depend on a member that is not steady
    };
    Result result{};
    std::int64_t votes = 0;  // that would be left
    // Other members whose cfsd is not up to date; with kUnsteady, those that are not steady.
    Nodes lacking{};
};

[[nodiscard]] Outlook outlook_without(const Facts& facts, NodeId node);

}  // namespace health
