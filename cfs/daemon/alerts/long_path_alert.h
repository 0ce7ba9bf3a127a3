// Reports a stored path that is too long for a backup, for `pvecm health`.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

#include "cfs/core/tree/long_paths.h"
#include "cfs/daemon/alerts/alerts.h"

namespace cfs {

inline void check_path_lengths(const TreeView& tree, Alerts& alerts) {
    constexpr std::size_t kShownBytes = 100;
    const EntryRef entry = overlong_below(tree);
    if (!entry) {
        alerts.clear(Alerts::Cause::kPathTooLong);
        return;
    }
    std::string start = tree.path_of(entry->inode).substr(0, kShownBytes);
    std::ranges::replace_if(
        start, [](char c) { return c < ' ' || c > '~'; }, '?');
    alerts.raise({.cause = Alerts::Cause::kPathTooLong, .detail = "/etc/pve" + start});
}

}  // namespace cfs
