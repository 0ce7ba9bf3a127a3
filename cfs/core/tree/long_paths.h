// The limit on the length of a path, beyond which neither a backup nor an import works.
//
// It is no rule of the tree, whose rules must be the same in all releases. The caller's mount
// enforces it, so a stored tree, or renames on two nodes at once, can still exceed it.
#pragma once

#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "cfs/core/tree/tree_view.h"

namespace cfs {

// Counted from the root of the tree, with the first slash.
inline constexpr std::size_t kTreePathBytesMax = 4096;

[[nodiscard]] inline std::size_t path_bytes(const TreeView& tree, Inode directory,
                                            std::string_view name) {
    return (directory == kRootInode ? 0 : tree.path_of(directory).size()) + 1 + name.size();
}

// An entry below `top` whose path is too long if that of `top` has `top_bytes`, or null.
[[nodiscard]] inline EntryRef overlong_below(const TreeView& tree, Inode top = kRootInode,
                                             std::size_t top_bytes = 0) {
    std::vector<std::pair<Inode, std::size_t>> directories{{top, top_bytes}};
    EntryRef found;
    std::size_t before_name = 0;
    const auto visit = [&](const EntryRef& entry) {
        if (before_name + entry->name.size() > kTreePathBytesMax) {
            found = entry;
        } else if (entry->is_directory()) {
            directories.emplace_back(entry->inode, before_name + entry->name.size());
        }
        return !found;
    };
    while (!found && !directories.empty()) {
        const Inode directory = directories.back().first;
        before_name = directories.back().second + 1;
        directories.pop_back();
        if (before_name + tree.limits().name_bytes_max <= kTreePathBytesMax &&
            tree.subdirectories(directory) == 0) {
            continue;  // spares the visit of nearly all files
        }
        tree.visit_children(directory, {}, visit);
    }
    return found;
}

}  // namespace cfs
