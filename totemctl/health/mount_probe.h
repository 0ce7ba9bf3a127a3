// Tries /etc/pve and other paths as any program would, but gives up on one that hangs.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "health/facts.h"
#include "totemctl/health/sources.h"

namespace totemctl::health {

inline constexpr std::chrono::seconds kProbeTimeout{3};

// False for the invented directories of a test, which mounts, units and start checks know nothing
// of.
[[nodiscard]] inline bool is_this_host(const Sources& sources) {
    return sources.config_path == Sources{}.config_path;
}

struct MountContent {
    ::health::MountFacts facts{};
    std::vector<::health::LockFacts> locks{};
    std::string config{};  // the cluster's corosync.conf
    ::health::Millis config_age = 0;
};

// For a node whose cfsd has answered.
[[nodiscard]] MountContent probe_mount(const Sources& sources);

// Asks the mount and the resolver about the nodes with these names. The addresses in `ring` are
// left out: .members shows that of the first link for a node that has announced none.
[[nodiscard]] ::health::LoginFacts probe_logins(const Sources& sources,
                                                const std::map<totem::NodeId, std::string>& names,
                                                const ::health::Settings& ring);

// Every cluster with Proxmox VE has this file in /etc/pve.
inline constexpr const char* kProxmoxAuthority = "pve-root-ca.pem";

// The witnesses whose names do not resolve on this node of such a cluster. None without an answer.
[[nodiscard]] ::health::Nodes probe_witness_names(const Sources& sources,
                                                  const ::health::Facts& facts);

struct PathState {
    bool hung = false;
    int write_error = 0;    // an errno
    std::int64_t free = 0;  // bytes of its disk
    std::int64_t size = 0;
    bool lacks_inodes = false;
};

[[nodiscard]] PathState probe_path(const std::string& path);

// Negative if there is no such file.
[[nodiscard]] ::health::Millis age_of(const std::string& path);
// The same by its ctime, which `mv` and `cp -p` do not carry over from an older file.
[[nodiscard]] ::health::Millis time_since_change(const std::string& path);
[[nodiscard]] std::string text_or_empty(const std::string& path);

}  // namespace totemctl::health
