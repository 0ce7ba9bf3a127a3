// When a replica's backlog may report a batch that the disk does not have yet.
#pragma once

#include <chrono>
#include <optional>

#include "cfs/core/replica/replica.h"

namespace cfs {

inline constexpr std::chrono::milliseconds kDiskWaitDefault{50};
// So long a backlog keeps an emptied file from the disk, until its new content comes.
inline constexpr std::chrono::seconds kRefillWait{1};
// The same for several files, if one of them is always empty.
inline constexpr std::chrono::seconds kRefillWaitMax{2};

// What the options files_follow_quorum and files_disk_wait ask for. Absent: no limit.
[[nodiscard]] inline std::optional<totem::Duration> configured_disk_wait(
    bool follows_quorum, std::optional<totem::Duration> option) {
    return follows_quorum ? std::optional(option.value_or(kDiskWaitDefault)) : std::nullopt;
}

// A lost backlog is a disk that was rolled back, which the members must be able to settle without
// an administrator.
[[nodiscard]] inline std::optional<totem::Duration> disk_wait(
    std::optional<totem::Duration> configured, const Status& status) {
    return status.current_format && status.not_following.empty() ? configured : std::nullopt;
}

}  // namespace cfs
