// DirectoryTimes: the mtime that this node shows for a directory.
//
// The tree sets a directory's mtime also when a file in it is replaced, which HA does every few
// seconds. tar 1.35 fails if that happens while it reads the directory. So the mount goes on
// showing the earlier time, until a name comes or goes, or a program sets the time.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "cfs/core/replica/replica.h"
#include "cfs/core/tree/tree_view.h"

namespace cfs {

class DirectoryTimes {
  public:
    // `changed` lists what may differ between the trees.
    void record(const TreeView& before, const TreeView& after, const std::vector<Changed>& changed);

    // In seconds. Empty if the mount shows the stored mtime.
    [[nodiscard]] std::optional<std::uint64_t> of(Inode inode) const;

  private:
    std::unordered_map<Inode, std::uint64_t> kept_;
};

}  // namespace cfs
