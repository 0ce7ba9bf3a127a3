#include "pvecm/history/file_lock.h"

#include <algorithm>
#include <filesystem>
#include <sys/stat.h>

#include "cfs/core/tree/name.h"
#include "cfs/core/tree/watched_paths.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/membership/node_directory.h"

namespace pvecm {

namespace {

std::string lock_for_node_file(const std::filesystem::path& file, const std::string& this_node) {
    const std::filesystem::path directory = file.parent_path();
    const std::filesystem::path own = "/nodes/" + this_node;
    if (file.filename() == "host.fw") {
        return "firewall-host-" + directory.filename().string();
    }
    const bool guest = cfs::guest_id(file.filename().string()).has_value();
    if (guest && directory == own / "qemu-server") {
        return "/run/lock/qemu-server/lock-" + file.filename().string();
    }
    if (guest && directory == own / "lxc") {
        return "/run/lock/lxc/pve-config-" + file.stem().string() + ".lock";
    }
    return file == own / "config" ? "/run/lock/pvenode.lock" : "";
}

}  // namespace

std::string lock_for_file(const std::string& path, const std::string& this_node) {
    const std::filesystem::path file = path;
    const std::string stem = file.stem();
    if (path.starts_with("/nodes/")) {
        return lock_for_node_file(file, this_node);
    }
    if (path.starts_with("/ha/")) {
        return std::string(kHaLock);
    }
    if (path.starts_with("/firewall/")) {
        return stem == "cluster" ? "firewall-cluster" : "firewall-vm-" + stem;
    }
    if (path.starts_with("/sdn/firewall/")) {
        return "firewall-vnet-" + stem;
    }
    // The state of SDN's address management has a lock for each file.
    if (path.starts_with("/sdn/") && !path.ends_with(".json")) {
        return "domain-sdn";
    }
    if (path.starts_with("/authkey.pub")) {
        return "authkey";
    }
    std::string name = file.relative_path();
    // Nearly every release of Proxmox adds a file that ends so.
    if (!name.ends_with(".cfg") && !std::ranges::contains(cfs::kWatchedPaths, name)) {
        return {};
    }
    std::ranges::replace(name, '/', '_');
    std::ranges::replace(name, '.', '_');
    return "file-" + name;
}

totem::Result<FileLock> FileLock::take(Context& context, const std::string& name) {
    constexpr std::size_t kNameBytesMax = 200;
    if (!name.empty() && !name.starts_with('/')) {
        const std::string fitting = printable_path(name).substr(0, kNameBytesMax);
        auto lock = ClusterLock::take({membership::mount_of(context), fitting,
                                       context.lock_path + '.' + fitting, context.var_lib},
                                      context.err);
        if (!lock) {
            return std::unexpected{lock.error()};
        }
        return FileLock{.cluster = std::move(*lock)};
    }
    // Every user can write to /run/lock, so only a file that root has made there counts.
    struct stat status {};
    if (::lstat(name.c_str(), &status) != 0 || status.st_uid != 0 || !S_ISREG(status.st_mode)) {
        return FileLock{};
    }
    auto lock = LocalLock::take(name, LocalLock::kPatience);
    if (!lock) {
        return std::unexpected{lock.error()};
    }
    return FileLock{.local = std::move(*lock)};
}

}  // namespace pvecm
