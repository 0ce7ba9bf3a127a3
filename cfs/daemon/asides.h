// What was put aside: listed, restored into a directory of its own, dropped. From the command line,
// while cfsd does not run on the database.
//
// Source: architecture.md decision 8; docs/admin/cfsd.md, "Saved divergent changes".
#pragma once

#include <ostream>

#include "cfs/core/tree/store.h"
#include "cfs/daemon/options.h"

namespace cfs {

// The exit status; what is wrong is on `err`.
[[nodiscard]] int run_asides(const CommandLine& line, std::ostream& out, std::ostream& err);

// Puts the files of `aside` below `directory`, which must not be there yet. Empty, or why not.
[[nodiscard]] std::string restore(const Aside& aside, const std::string& directory,
                                  std::ostream& out);

}  // namespace cfs
