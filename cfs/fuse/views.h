// What the root of the mount shows and the tree does not store: files about the cluster and links
// to this node's directories.
//
// Source: cfs.md section 5. `.status` is ours: why nothing can be written, and who is waited for.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <vector>

#include "cfs/core/tree/types.h"
#include "cfs/fuse/attributes.h"
#include "totem/core/result.h"

namespace cfs {

enum class ViewKind : std::uint8_t {
    kVersion,
    kMembers,
    kGuests,
    kClusterLog,
    kMetrics,
    kDebug,
    kStatus,
    kLocal,
    kQemu,
    kLxc,
    kOpenvz,
    kLimits,
};

struct ViewEntry {
    ViewKind kind{};
    std::string_view name{};
    bool link = false;
    bool writable = false;  // takes words; nothing of them is stored under its name
};

// In order of name.
[[nodiscard]] const std::vector<ViewEntry>& views();
// Null when there is none of this name, or number.
[[nodiscard]] const ViewEntry* find_view(std::string_view name);
[[nodiscard]] const ViewEntry* find_view(KernelInode inode);
[[nodiscard]] KernelInode kernel_inode(ViewKind kind) noexcept;

// Where a link leads to: relative, and perhaps to nothing yet.
[[nodiscard]] std::string link_target(ViewKind kind, const std::string& node);

// `size`: of the text, or of the link's target. All times are 0, as on pmxcfs.
[[nodiscard]] struct stat view_attributes(const ViewEntry& view, std::size_t size,
                                          Ownership ownership);

// What was written to .debug: "0\n" or "1\n" at offset 0; absent: anything else.
[[nodiscard]] std::optional<bool> parse_debug(std::string_view text, std::uint64_t offset);
// One write to .limits: whole lines "NAME NUMBER" in the words of limits_text(), put into
// `present`. Its offset does not matter, since a shell writes line by line.
[[nodiscard]] totem::Result<Limits> parse_limits(std::string_view text, Limits present);
[[nodiscard]] std::string limits_text(const Limits& limits);

}  // namespace cfs
