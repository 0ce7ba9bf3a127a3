// Files as the control protocol lists them, one page at a time. Locks are left out: they say
// nothing about what a side wrote, and must never be restored.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cfs/control/protocol.h"
#include "cfs/core/tree/image.h"

namespace cfs {

// Sorted by path, each path once, without locks.
[[nodiscard]] std::vector<AsideEntry> restorable(const std::vector<AsideEntry>& entries);
// Equal for equal files, whichever node saved them.
[[nodiscard]] std::string saved_set_id(const std::vector<AsideEntry>& entries);

// `offset` is 0, or the `next` of the page before.
[[nodiscard]] control::Reply list_page(const TreeView& tree, std::uint64_t offset);
[[nodiscard]] control::Reply list_page(const std::vector<AsideEntry>& entries,
                                       std::uint64_t offset);
[[nodiscard]] control::Reply content_page(const Content& content, std::uint64_t offset);

}  // namespace cfs
