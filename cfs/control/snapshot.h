// The control request that fetches this node's whole tree, for pvecm backup and pvecm restore.
#pragma once

#include <string_view>

namespace cfs::control {

// set, offset -> data, next. `set` is a name that the client invents. Offset 0 takes a snapshot,
// and each further request gets the next page of it (cfs/backup/tree_stream.h). It is never passed
// on to another node.
inline constexpr std::string_view kSnapshot = "snapshot";

}  // namespace cfs::control
