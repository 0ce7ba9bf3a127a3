// What the kernel's mount table shows of cfsd's mount. Unlike the mount itself, it never hangs.
#pragma once

#include <string>

namespace totem::host {

struct MountState {
    std::string fault;  // "detached", "covered" or "read-only"; empty if there is none
    std::string path;   // of the mount with that fault
};

[[nodiscard]] MountState read_mount_table(const std::string& mount);

}  // namespace totem::host
