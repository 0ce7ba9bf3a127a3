// A lock that excludes all nodes of the cluster: a directory in /etc/pve/priv/lock.
#pragma once

#include <chrono>
#include <iosfwd>
#include <memory>
#include <string>
#include <utility>

#include "pvecm/interrupt_cleanup.h"
#include "pvecm/local_lock.h"
#include "totem/core/result.h"

namespace pvecm {

// Held until it is released or destroyed, or the program is interrupted. After SIGKILL or a power
// cut, it is free at once for the same node, and after 120 s for the others.
class ClusterLock {
  public:
    struct Place {
        std::string mount;       // "/etc/pve"
        std::string name;        // "file-corosync_conf"
        std::string local_path;  // a lock file of this host that serves only this lock
        std::string var_lib =
            {};  // if given, the lock is also recorded below it, for the next boot
    };

    // Writes a line to `progress` for each second of waiting. The error is a line for stderr.
    [[nodiscard]] static totem::Result<ClusterLock> take(
        const Place& place, std::ostream& progress,
        std::chrono::milliseconds timeout = LocalLock::kPatience);

    // Whether take() would have to wait now.
    [[nodiscard]] static bool is_taken(const Place& place);

    // Frees the lock if a pvecm of this node has left it behind.
    static void free_abandoned(const Place& place);

    ClusterLock(ClusterLock&& other) noexcept;
    ClusterLock& operator=(ClusterLock&&) = delete;
    ClusterLock(const ClusterLock&) = delete;
    ClusterLock& operator=(const ClusterLock&) = delete;
    ~ClusterLock() { release(); }

    // Resets the time after which other nodes may break the lock. False if the lock is lost.
    [[nodiscard]] bool renew();
    void release() noexcept;

  private:
    ClusterLock(LocalLock local, Place place, std::unique_ptr<InterruptCleanup> cleanup = {})
        : local_(std::move(local)), place_(std::move(place)), cleanup_(std::move(cleanup)) {}

    LocalLock local_;
    Place place_;
    std::unique_ptr<InterruptCleanup> cleanup_;
    bool held_ = true;
};

}  // namespace pvecm
