#include "cfs/daemon/alerts/disk_name.h"

#include <array>
#include <filesystem>
#include <memory>
#include <mntent.h>

namespace cfs {

std::string disk_name(const std::string& path, const std::string& mount_table) {
    std::error_code error;
    const std::string real = std::filesystem::weakly_canonical(path, error);
    std::string name = std::filesystem::path(path).parent_path();
    const std::unique_ptr<FILE, int (*)(FILE*)> table(::setmntent(mount_table.c_str(), "re"),
                                                      ::endmntent);
    std::size_t longest = 0;
    mntent mount{};
    std::array<char, 8192> strings{};
    while (table && ::getmntent_r(table.get(), &mount, strings.data(), strings.size()) != nullptr) {
        const std::string directory = mount.mnt_dir;
        // Of two mounts on one directory, the later one hides the earlier.
        if (directory.size() >= longest &&
            (directory == "/" || real.starts_with(directory + "/"))) {
            longest = directory.size();
            name = std::string(mount.mnt_fsname) + ", mounted at " + directory;
        }
    }
    return name;
}

}  // namespace cfs
