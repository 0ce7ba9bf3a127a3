#include "totem/host/mount_table.h"

#include <fstream>
#include <sstream>

namespace totem::host {

// cfsd mounts only on a bare directory, so its mount is the first there, and any other hides files.
MountState read_mount_table(const std::string& mount) {
    std::ifstream table("/proc/self/mounts");
    MountState state{"detached", mount};
    for (std::string line; std::getline(table, line);) {
        std::string source;
        std::string point;
        std::string type;
        std::string options;
        std::istringstream(line) >> source >> point >> type >> options;
        if (point == mount && type == "fuse" && state.fault == "detached") {
            state.fault = options.starts_with("ro,") ? "read-only" : "";
        } else if (point == mount || point.starts_with(mount + '/')) {
            return {"covered", point};
        }
    }
    return state;
}

}  // namespace totem::host
