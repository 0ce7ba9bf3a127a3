// How two reported histories stand to each other. The relation that decides is contains().
//
// Source: docs/internals/histories.md, "Contains".
#pragma once

#include "cfs/core/replica/histories/lineage.h"

namespace cfs::replication {

// What a comparison does not trust. A majority that includes a replaced disk numbers its epochs
// anew, and after a rollback two states can have one position.
enum class Doubt : std::uint8_t { kNothing, kEpochs, kPositions };

[[nodiscard]] bool has_operations(const HistoryReport& report);
// Whether the two can be histories of one cluster.
[[nodiscard]] bool related(const HistoryReport& a, const HistoryReport& b);
// Whether `history` lacks no write of `other` that may have been acknowledged.
[[nodiscard]] bool contains(const HistoryReport& history, const HistoryReport& other,
                            Doubt doubt = Doubt::kNothing);
// Whether `history` lacks a write of `other`, whatever their positions say: its tree version is too
// low, or their overrides show an earlier fork.
[[nodiscard]] bool provably_lacks(const HistoryReport& history, const HistoryReport& other,
                                  Doubt doubt);
// By its epochs `history` has every acknowledged write of `other`, and by its version it cannot.
[[nodiscard]] bool was_rolled_back(const HistoryReport& history, const HistoryReport& other);
// Orders histories that have the same writes: the later regular epoch, then the later position.
[[nodiscard]] bool ranks_above(const HistoryReport& a, const HistoryReport& b);
// Whether a member with `other` can adopt `history` without any decision having been made.
[[nodiscard]] bool supersedes(const HistoryReport& history, const HistoryReport& other);
// Whether `own` has an override's write that `other` lacks, although their regular positions say
// that they parted later.
[[nodiscard]] bool forked_earlier(const Lineage& own, const Lineage& other);
// Whether `own` has made a change since it parted from `other`. Absent if their counts cannot be
// compared: they are of two clusters, or a stored history has operations that were not counted.
[[nodiscard]] std::optional<bool> changed_since_fork(const HistoryReport& own,
                                                     const HistoryReport& other);

}  // namespace cfs::replication
