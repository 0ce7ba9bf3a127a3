// The backup that `pvecm restore` makes of the present files, since the history keeps none of priv.
#pragma once

#include <cstddef>
#include <filesystem>
#include <string>

#include "cfs/core/tree/tree_view.h"
#include "pvecm/command.h"
#include "totem/core/result.h"

namespace pvecm {

inline constexpr std::size_t kUndoCopiesKept = 5;

// Writes `tree` durably to backup/before-restore-TIME/config.db, for root only, and returns that
// path. Only then it removes the copies beyond the newest kUndoCopiesKept, but never the file
// `in_use`. After an error, all copies are as they were.
[[nodiscard]] totem::Result<std::filesystem::path> save_undo_copy(
    const Context& context, const cfs::TreeView& tree, const std::filesystem::path& in_use);

}  // namespace pvecm
