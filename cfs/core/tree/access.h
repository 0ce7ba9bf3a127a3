// Who may read an entry. Root may read everything; these are the rules for the group, www-data.
#pragma once

#include <string_view>

#include "cfs/core/tree/tree_view.h"

namespace cfs {

// `priv` and `nodes/NAME/priv`, and everything below them. `path` is from the root: "/priv/a".
[[nodiscard]] bool is_private(std::string_view path) noexcept;
// The same for an entry of `view`.
[[nodiscard]] bool is_private(const TreeView& view, const Entry& entry);

// False if it is private, or if it or a directory above it is Entry::owner_only.
[[nodiscard]] bool readable_by_group(const TreeView& view, const Entry& entry);

}  // namespace cfs
