// Which of several sides that have written keeps its files: rows 2 to 4 of the rule.
//
// Source: docs/admin/cfsd.md, "Two histories".
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cfs/core/replica/histories/lineage.h"

namespace cfs::replication {

// A side that has written since the fork.
struct Contender {
    NodeId holder = totem::kNoNode;  // the member with the side's last operation
    TreeAge age{};
    // Since a position that all sides share. Absent if an older release did not count them.
    std::optional<std::uint64_t> changes{};
    bool changed = true;     // false: it is known to have written only HA's status files
    bool majority = false;   // by the votes at the fork, and later than any other side
    bool writable = false;   // as Claims, of any member
    bool stayed = false;     // the same
    bool tie_break = false;  // the tie-break node is a member
    bool exempt = false;     // row 3 does not decide against it
};

// The holder of the side that is kept. kNoNode is a conflict, which `must_decide` rules out.
[[nodiscard]] NodeId kept_side(const std::vector<Contender>& sides, bool must_decide);

// Whether `own` has an override's write that `other` lacks, although their regular positions say
// that they parted later. A majority that includes a replaced disk numbers its epochs anew.
[[nodiscard]] bool forked_earlier(const Lineage& own, const Lineage& other);
// Whether `own` has made a change since it parted from `other`. Absent if their counts cannot be
// compared: they are of two clusters, or an older release has applied operations without counting.
[[nodiscard]] std::optional<bool> changed_since_fork(const HistoryReport& own,
                                                     const HistoryReport& other);

}  // namespace cfs::replication
