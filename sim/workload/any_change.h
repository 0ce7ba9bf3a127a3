// Any operation on any kind of path: the root, files, directories, locks, guests and virtual names.
// Most of them are refused, and the model of the files knows with which error.
#pragma once

#include <cstdint>

#include "cfs/core/tree/operation.h"
#include "cfs/core/tree/tree_view.h"
#include "sim/trace/file_record.h"

namespace sim {

// `tree` is the state at `place`. The views in the result point into `request`.
[[nodiscard]] cfs::Change any_change(const cfs::TreeView& tree, const FilePlace& place,
                                     std::uint64_t h, std::uint64_t ticket, FileWish& request);

}  // namespace sim
