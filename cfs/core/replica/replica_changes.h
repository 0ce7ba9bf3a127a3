// What a kernel that has cached the tree must forget after a change of it.
#pragma once

#include <vector>

#include "cfs/core/replica/replica.h"
#include "cfs/core/tree/operation.h"
#include "cfs/core/tree/tree_view.h"

namespace cfs {

// Looks at what an operation may change, before it is applied and after.
class ChangeWatch {
  public:
    ChangeWatch(const TreeView& before, const Operation& operation);
    // `made`: the inode of the outcome. Appends; of a rename, the source before what it replaced.
    // Of a Put, the new file comes last. Its cause is a Create, unless the Put `replaces`.
    void finish(const TreeView& after, Inode made, std::vector<Changed>& out);

  private:
    std::vector<EntryRef> before_;
    Cause cause_;
};

[[nodiscard]] Changed changed(const EntryRef& before, const EntryRef& after);

// Whether the entry got its name by a rename, or by a Put that stands for one.
[[nodiscard]] bool is_renamed(const Changed& change);

// Appends what lies below the directories that `changed` shows as renamed.
void add_carried(const TreeView& after, std::vector<Changed>& changed);

// Everything that differs between two trees. Appends, ascending by inode.
void compare_trees(const TreeView& before, const TreeView& after, std::vector<Changed>& out);

}  // namespace cfs
