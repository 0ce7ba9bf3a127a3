// Writes the cluster's corosync.conf again, with a version above that of a discarded edit.
//
// The rule (raise_above) looks only at the tree and the saved changes, so it survives a restart,
// and it stops once the version is higher.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cfs/daemon/saved_changes.h"
#include "cfs/fuse/files.h"

namespace cfs {

struct ConfigReissue {
    std::uint64_t version = 0;
    // One write to the file's inode: readers see all of it or nothing, and it fails if an
    // administrator has replaced the file meanwhile.
    Wish write;
};

// Absent if nothing is needed, or if the tree's file is missing or cannot be edited.
[[nodiscard]] std::optional<ConfigReissue> reissue_config(const TreeView& tree,
                                                          const SavedConfig& saved);

}  // namespace cfs
