// The directory that the filesystem is mounted on: what stands there now, and what may be done
// about it.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "totem/core/result.h"

namespace cfs {

struct MountPointRules {
    // A filesystem that is mounted there is given so long to answer.
    std::chrono::milliseconds patience{2000};
    // Called once the directory exists and nothing is mounted on it. Without this, a directory that
    // is not empty is refused.
    std::function<void()> guard;
};

// Makes `path` an absolute, real directory to mount on: makes it if it is missing, and takes away
// what a daemon of ours that is dead left mounted. Says what is wrong in one line.
[[nodiscard]] totem::Result<void> prepare_mount_point(const std::string& path,
                                                      const MountPointRules& rules);

// The type of the topmost filesystem mounted exactly at `path`, in /proc/self/mountinfo's words.
[[nodiscard]] std::optional<std::string> mounted_type(const std::string& path);

}  // namespace cfs
