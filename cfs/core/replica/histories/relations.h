// How two reported histories stand to each other.
#pragma once

#include "cfs/core/replica/histories/lineage.h"

namespace cfs::replication {

[[nodiscard]] bool has_operations(const HistoryReport& report);
// Orders histories that have the same writes: the later regular epoch, then the later position.
[[nodiscard]] bool ranks_above(const HistoryReport& a, const HistoryReport& b);
// Whether the two can be histories of one cluster.
[[nodiscard]] bool related(const HistoryReport& a, const HistoryReport& b);
// Whether the version of `history` shows that it lacks an acknowledged write of `other`.
[[nodiscard]] inline bool is_too_old(const HistoryReport& history, const HistoryReport& other) {
    return history.version && *history.version < other.lineage.confirmed;
}
// Whether `history` lacks no write of `other` that may have been acknowledged.
[[nodiscard]] bool covers(const HistoryReport& history, const HistoryReport& other);
// Whether a member with `other` can adopt `history` without any decision having been made.
[[nodiscard]] bool supersedes(const HistoryReport& history, const HistoryReport& other);
// By its epochs `history` has every acknowledged write of `other`, and by its version it cannot.
[[nodiscard]] bool was_rolled_back(const HistoryReport& history, const HistoryReport& other);

}  // namespace cfs::replication
