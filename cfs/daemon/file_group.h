// The group that owns what cfsd shows and serves.
#pragma once

#include <grp.h>
#include <optional>
#include <unistd.h>

namespace cfs {

// www-data, for Proxmox's web interface; none if there is no such group. A cfsd without privileges
// cannot share its files, so they keep its own group.
[[nodiscard]] inline std::optional<gid_t> file_group() {
    if (::geteuid() != 0) {
        return ::getegid();
    }
    const group* www = ::getgrnam("www-data");  // NOLINT(concurrency-mt-unsafe): main thread only
    return www == nullptr ? std::nullopt : std::optional(www->gr_gid);
}

}  // namespace cfs
