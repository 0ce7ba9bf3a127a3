// The files that chmod has closed since a backup, and that its restore leaves closed.
#pragma once

#include <string>
#include <vector>

#include "pvecm/backup/restore_plan.h"
#include "pvecm/command.h"

namespace pvecm {

// Closes the files that `plan` creates, if the history shows that they were closed when they were
// removed. The history has no modes of directories, so one that has held a file there gets
// `mode_unknown`. Warns if the history cannot be read.
void close_returning_files(const Context& context, std::vector<SavedFile>& plan);

// The same for saved changes. Their directories were made on the other side, and keep their modes.
[[nodiscard]] std::vector<SavedFile> kept_closed(const Context& context,
                                                 std::vector<SavedFile> saved);

// The paths that are open in `backup`, and closed after `plan` has been applied to `current`.
[[nodiscard]] std::vector<std::string> closed_since(const cfs::TreeView& backup,
                                                    const cfs::TreeView& current,
                                                    const RestoreScope& scope,
                                                    const std::vector<SavedFile>& plan);

}  // namespace pvecm
