// Who may read an entry. Root may read everything; these are the rules for the group, www-data.
#pragma once

#include <cstdint>
#include <string_view>

#include "cfs/core/tree/tree_view.h"

namespace cfs {

// What Entry::owner_only means on this node. The stored flag is the same under both.
enum class AccessRules : std::uint8_t {
    kPlain,
    // It has no effect on the files that Proxmox's web interface reads, nor on the directories
    // that lead to them. Everything else in such a directory inherits the directory's flag.
    kProxmox,
};

// `priv` and `nodes/NAME/priv`, and everything below them. `path` is from the root: "/priv/a".
[[nodiscard]] bool is_private(std::string_view path) noexcept;
// The same for an entry of `view`.
[[nodiscard]] bool is_private(const TreeView& view, const Entry& entry);

// nodes/NAME/pve-ssl.* and nodes/NAME/pveproxy-ssl.*, without which Proxmox's web interface hangs.
[[nodiscard]] bool is_web_certificate(const TreeView& view, const Entry& entry);
// Entry::owner_only, which has no effect on those files. The stored flag stays as it is, so that
// replicas of all releases stay identical.
[[nodiscard]] bool is_closed_by_chmod(const TreeView& view, const Entry& entry,
                                      AccessRules rules = AccessRules::kPlain);

// False if it is private, or if it or a directory above it is closed by chmod.
[[nodiscard]] bool readable_by_group(const TreeView& view, const Entry& entry,
                                     AccessRules rules = AccessRules::kPlain);

}  // namespace cfs
