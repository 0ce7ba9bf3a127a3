// Names the disk that a file is on, for messages.
#pragma once

#include <string>

namespace cfs {

// "/dev/sda2, mounted at /var"; the directory of `path` if the mount table does not tell.
[[nodiscard]] std::string disk_name(const std::string& path,
                                    const std::string& mount_table = "/proc/self/mounts");

}  // namespace cfs
