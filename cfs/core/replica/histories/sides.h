// Which of several sides that have written keeps its files: the one that has been in service
// since the others left it, or else the one that pmxcfs would keep.
//
// Source: docs/admin/cfsd.md, "Two histories".
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cfs/core/replica/histories/resolution.h"

namespace cfs::replication {

// A side that has written since the fork.
struct Contender {
    NodeId holder = totem::kNoNode;  // the member with the side's last operation
    std::vector<NodeId> nodes{};     // ascending
    bool changed = true;             // false: it is known to have written only HA's status files
    bool majority = false;           // by the votes at the fork, and later than any other side
};

// The holder of the side that is kept. kNoNode is a conflict, which `must_decide` rules out.
[[nodiscard]] NodeId kept_side(const std::vector<Contender>& sides, const Reports& reports,
                               const ResolutionRules& rules, bool must_decide);
// Whether two members are of one cluster although their origins may differ, as after an import of
// its config.db. Only files_follow_quorum lets versions decide between origins.
[[nodiscard]] bool share_a_tree(NodeId a, NodeId b, const ResolutionRules& rules);

// Whether `own` has an override's write that `other` lacks, although their regular positions say
// that they parted later. A majority that includes a replaced disk numbers its epochs anew.
[[nodiscard]] bool forked_earlier(const Lineage& own, const Lineage& other);
// Whether `own` has made a change since it parted from `other`. Absent if their counts cannot be
// compared: they are of two clusters, or an older release has applied operations without counting.
[[nodiscard]] std::optional<bool> changed_since_fork(const HistoryReport& own,
                                                     const HistoryReport& other);

}  // namespace cfs::replication
