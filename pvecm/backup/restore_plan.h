// What has to change so that the cluster's files equal those of a backup.
#pragma once

#include <string>
#include <vector>

#include "cfs/core/tree/tree_view.h"
#include "pvecm/conflict/comparison.h"

namespace pvecm {

struct RestoreScope {
    std::vector<std::string> paths;  // such as "/nodes/pve1"; none: everything
    bool keep_new = false;           // remove nothing that the backup lacks

    [[nodiscard]] bool covers(const std::string& path) const;
};

// The files to write and to remove, each directory before its content. Locks are left alone, and
// HA's status files are replaced only if they are named. What is closed now stays closed.
[[nodiscard]] std::vector<SavedFile> plan_restore(const cfs::TreeView& backup,
                                                  const cfs::TreeView& current,
                                                  const RestoreScope& scope);

}  // namespace pvecm
