// FileQuorum: which sets of replicas may decide, by what the simulator told one cfsd.
//
// It is written from internals/replication.md and shares no code with cfs::Voting, which it checks.
#pragma once

#include <cstdint>

#include "sim/model/nodes.h"
#include "sim/model/votes.h"

namespace sim {

struct FileQuorum {
    Votes votes;
    NodeMask listed = 0;         // the node list
    std::uint32_t expected = 0;  // the nodes' votes in force
    std::uint32_t tie_break = 0;
    bool device = false;            // a quorum device replaces the tie-break node
    NodeMask group = 0;             // the members of the cfsd's group
    bool two_node = false;          // either node may write alone
    bool auto_tie_breaker = false;  // the half with the tie-break node also has the ring's quorum

    friend bool operator==(const FileQuorum&, const FileQuorum&) = default;

    [[nodiscard]] std::uint32_t of(NodeMask nodes) const { return votes.of_all(nodes & listed); }
    [[nodiscard]] bool lowered() const { return expected < of(listed); }
    [[nodiscard]] bool same_votes(const FileQuorum& other) const {
        return listed == other.listed && of(listed) == other.of(listed);
    }
    [[nodiscard]] bool half(NodeMask nodes) const { return 2 * of(nodes) == of(listed); }
    // auto_tie_breaker may keep such a ring quorate after the tie-break node has died.
    [[nodiscard]] bool tied(NodeMask nodes) const {
        return auto_tie_breaker && !device && of(nodes) != 0 && of(nodes) == expected / 2 &&
               !majority(nodes);
    }
    // Another side may be writing at the same time.
    [[nodiscard]] bool overrides() const {
        return lowered() || ((device || two_node) && half(group)) || tied(group);
    }

    // By the node list's votes. Any two such sets share a node.
    [[nodiscard]] bool majority(NodeMask nodes) const {
        const bool breaks_tie = !device && (nodes & mask_of(tie_break)) != 0;
        return 2 * of(nodes) > of(listed) || (2 * of(nodes) == of(listed) && breaks_tie);
    }
    // These replicas must be able to write, if their ring is quorate.
    [[nodiscard]] bool must_suffice(NodeMask nodes) const {
        return majority(nodes) || 2 * of(nodes) > expected || (two_node && half(nodes));
    }
    // These replicas may write.
    [[nodiscard]] bool may_suffice(NodeMask nodes) const {
        return majority(nodes) || (overrides() && 2 * of(nodes) >= expected) ||
               (tied(group) && of(nodes) >= of(group));
    }
};

}  // namespace sim
