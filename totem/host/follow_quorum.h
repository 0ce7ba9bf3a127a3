// The setting quorum.files_follow_quorum on this host. Its default depends on Proxmox VE.
#pragma once

#include <optional>
#include <string>
#include <unistd.h>

namespace totem::host {

struct FollowQuorum {
    bool on = false;
    std::string why{};  // for people
};

// `configured`: as corosync.conf has it. `root` is that of the host's paths.
[[nodiscard]] inline FollowQuorum follow_quorum(std::optional<bool> configured,
                                                const std::string& root = {}) {
    if (configured) {
        return {*configured, "set in corosync.conf"};
    }
    // The package diverts Proxmox's programs to these names.
    const bool proxmox = ::access((root + "/usr/bin/pmxcfs.distrib").c_str(), F_OK) == 0 ||
                         ::access((root + "/usr/bin/pvecm.distrib").c_str(), F_OK) == 0;
    return {proxmox, proxmox ? "the default where Proxmox VE is installed"
                             : "the default without Proxmox VE"};
}

}  // namespace totem::host
