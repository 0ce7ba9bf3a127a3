// FileLock: the lock under which Proxmox VE reads, changes and writes a file of /etc/pve.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "pvecm/cluster_lock.h"
#include "pvecm/command.h"

namespace pvecm {

inline constexpr std::string_view kHaLock = "domain-ha";

// For a path such as "/ha/groups.cfg": a name in priv/lock, the absolute path of a lock file on
// `this_node`, or empty for none. Guests and a node's settings have a lock only on their own node.
[[nodiscard]] std::string lock_for_file(const std::string& path, const std::string& this_node);

// Held until it is destroyed.
struct FileLock {
    std::optional<ClusterLock> cluster{};
    std::optional<LocalLock> local{};

    // `name` is a result of lock_for_file(). It waits for 10 s, as Proxmox does.
    [[nodiscard]] static totem::Result<FileLock> take(Context& context, const std::string& name);
};

}  // namespace pvecm
