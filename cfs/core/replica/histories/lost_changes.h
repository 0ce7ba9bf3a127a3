// What a replica must save when it gives up its state for another one.
//
// Equal positions do not prove equal histories, since a disk may have been emptied or rolled back.
// So a write is given up unsaved only on evidence from the kept state itself.
//
// Source: docs/internals/histories.md, "What is saved".
#pragma once

#include <optional>
#include <vector>

#include "cfs/core/replica/histories/lineage.h"
#include "cfs/core/tree/state.h"

namespace cfs::replication {

struct ReportedState {
    const State* state = nullptr;
    HistoryReport report;
    bool outvoted = false;  // a choice between histories has dropped its last write
};

// `changes` turn the tree of `own` into that of `kept`. Absent: `kept` has every write of `own`.
// Empty: no write seems lost, but the histories no longer overlap, so the store makes a backup.
// The reason is kReasonOutdated, kReasonForeign or empty. The caller sets its start, and the time.
[[nodiscard]] std::optional<Aside> lost_changes(const ReportedState& own, const ReportedState& kept,
                                                const std::vector<TreeChange>& changes);

// Adds what the kept side has removed under an override. Its administrator may have taken the nodes
// of `own` for dead, and deleted their guests.
void add_removed_files(const State& own, const TreeView& kept,
                       const std::vector<TreeChange>& changes, std::optional<Aside>& aside);

}  // namespace cfs::replication
