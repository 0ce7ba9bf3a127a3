// The state that a node makes from pmxcfs's database, and how a replica recognises one.
//
// An import is a history of one operation, made in local mode. All of it follows from the files, so
// nodes that import equal databases have equal states.
//
// Source: docs/internals/histories.md, "Imported databases".
#pragma once

#include <optional>
#include <vector>

#include "cfs/core/replica/histories/lineage.h"
#include "cfs/core/tree/state.h"

namespace cfs {

// `entries` are a whole tree, with its root. Its limits are the defaults, doubled where the files
// need it, since pmxcfs enforces none on the whole tree. The first batch of the result stores it.
[[nodiscard]] totem::Result<State, ImageError> imported_state(std::vector<EntryRef> entries);

// Absent unless the history's only write is an import.
[[nodiscard]] std::optional<TreeAge> import_age(const History& history, const Lineage& lineage);

inline constexpr std::size_t kLandmarksMax = 16;
// Hashes of the oldest entries in the root directory, with their versions and times. They survive
// an export and an import, and a cluster that was installed anew has none of them.
[[nodiscard]] std::vector<std::uint64_t> landmarks_of(const TreeView& tree);

}  // namespace cfs
