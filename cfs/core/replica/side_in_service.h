// Which of several sides that wrote keeps its files, judged by what each has done since the fork.
//
// A side is in service if it has made a change since the fork, and one of its members has been
// writable since it started. Locks and HA's status files are no changes.
//
// Source: docs/admin/cfsd.md, "Two histories".
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cfs/core/replica/lineage.h"

namespace cfs::replication {

struct SideActivity {
    NodeId holder = totem::kNoNode;  // the member with the side's last operation
    std::uint64_t changes = 0;       // since a position that all sides share
    bool changed = false;            // since the fork
    bool serving = false;            // a member has been writable since it started
    bool majority = false;           // by the votes at the fork, and later than any other side

    [[nodiscard]] bool in_service() const noexcept { return changed && serving; }
};

// The holder of the side that is kept; kNoNode if service does not decide.
[[nodiscard]] NodeId kept_by_service(const std::vector<SideActivity>& sides);
// The holder of the side with the most changes: `tie_break` on a tie, or else the lowest id.
// kNoNode without sides.
[[nodiscard]] NodeId kept_by_changes(const std::vector<SideActivity>& sides, NodeId tie_break);

// Whether `own` has an override's write that `other` lacks, although their regular positions say
// that they parted later. A majority that includes a replaced disk numbers its epochs anew.
[[nodiscard]] bool forked_earlier(const Lineage& own, const Lineage& other);
// Whether `own` has made a change since it parted from `other`. Absent if their counts cannot be
// compared: they are of two clusters, or an older release has applied operations without counting.
[[nodiscard]] std::optional<bool> changed_since_fork(const HistoryReport& own,
                                                     const HistoryReport& other);

}  // namespace cfs::replication
