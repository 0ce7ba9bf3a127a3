// `pvecm revert DIRECTORY`: brings back the files of a run of removals.
//
// It only adds what is missing, and leaves the run as it is in the history. So the same command
// finishes a revert that was interrupted.
#pragma once

#include "pvecm/history/removal_run.h"

namespace pvecm {

// Shows the plan, asks, and writes. Returns the exit status.
[[nodiscard]] int revert_directory(Context& context, const Values& values,
                                   const FilesStatus& status, const RemovalRun& run);

}  // namespace pvecm
