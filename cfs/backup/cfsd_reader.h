// Reads a copy of cfsd's own database, such as the one that a join saves.
#pragma once

#include <string>

#include "cfs/core/tree/state.h"

namespace cfs {

// The file must exist, and no cfsd may run on it. Its write-ahead log is merged into it.
[[nodiscard]] totem::Result<State> read_cfsd_database(const std::string& path);

}  // namespace cfs
