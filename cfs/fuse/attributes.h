// What stat(2) shows of a file or directory, and the kernel's numbers for it.
//
// Owner and mode follow from the place in the tree, from Entry::owner_only, and from whether
// anything can be written now (clients look at the owner's write bit of /etc/pve/local to know).
//
// Source: cfs.md sections 1 and 2.
#pragma once

#include <cstdint>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "cfs/core/tree/access.h"
#include "cfs/core/tree/tree_view.h"

namespace cfs {

// An inode number as the kernel knows it. The tree's own numbers, but for two: the root, which the
// kernel calls 1, and the tree's 1, which only an imported tree can have.
enum class KernelInode : std::uint64_t {};
inline constexpr KernelInode kKernelRoot{1};
// From here on: what is shown and not stored (views.h). No inode of a tree reaches it.
inline constexpr std::uint64_t kFirstViewInode = std::uint64_t{1} << 52U;
// Gives an inode of the tree a second number (recent_lookups.h), which stat(2) never shows.
inline constexpr std::uint64_t kAliasBit = std::uint64_t{1} << 53U;

[[nodiscard]] constexpr std::uint64_t raw(KernelInode inode) noexcept {
    return static_cast<std::uint64_t>(inode);
}
[[nodiscard]] KernelInode to_kernel(Inode inode) noexcept;
[[nodiscard]] Inode from_kernel(KernelInode inode) noexcept;

// What all attributes depend on besides the tree.
struct Ownership {
    gid_t group = 0;
    bool writable = false;
    AccessRules rules = AccessRules::kPlain;
    uid_t user = 0;
    bool protects_id = false;  // the file cluster-id shows no write bit
};

// The bits of the permissions alone.
[[nodiscard]] mode_t permissions(const TreeView& view, const Entry& entry, bool writable,
                                 AccessRules rules = AccessRules::kPlain);

// `entry` is in `view`. Its ctime is its mtime here, until InodeTable puts its own in.
[[nodiscard]] struct stat attributes(const TreeView& view, const Entry& entry, Ownership ownership);
// The same for a file that was removed, and had these permissions then.
[[nodiscard]] struct stat removed_attributes(const Entry& entry, mode_t last, Ownership ownership);

// Entry::owner_only after chmod(2), of whose mode only the group's read bit counts. In `priv` there
// is nothing to take away. The root stays open: `rsync -a` gives it the mode of its source. So
// do the certificates of the web interface.
[[nodiscard]] bool owner_only_after_chmod(const TreeView& view, const Entry& entry, mode_t mode);

[[nodiscard]] struct statvfs statistics(const TreeView& view);

}  // namespace cfs
