// Sources: where the daemons and files of this node are found. pvecm and totemctl each fill them
// in.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "cfs/control/protocol.h"
#include "totem/core/result.h"
#include "totemctl/engine/quorum_view.h"

namespace totemctl::health {

// Exists while the last notification was not delivered everywhere, and has the errors.
inline constexpr const char* kNotifyErrorsFile = "/run/quorate-notify.failed";

using Keys = std::map<std::string, std::string>;

// Why the ring daemon gave no view, for stderr.
struct RingError {
    std::string text;
};

struct Sources {
    // These two are called on another thread, which may outlive the caller.
    std::function<totem::Result<View, RingError>()> look;
    // The keys of the ring daemon's maps with a prefix; none if it fails.
    std::function<Keys(const std::string&)> keys;
    // Whether the ring daemon's process exists.
    std::function<bool()> ring_runs;
    // Optional: why this host could not run with the second text after the first, a line each.
    std::function<std::string(const std::string&, const std::string&)> objections{};

    // False on a host with only the ring daemon, as under pmxcfs or Pacemaker. It then has neither
    // cfsd nor our pvecm, and /etc/pve is never touched.
    bool whole_stack = true;
    std::size_t seal_bytes = 0;  // as in totem::config::ResolveOptions, for the check of a file
    std::string config_path = "/etc/corosync/corosync.conf";
    std::string shared_config_path = "/etc/pve/corosync.conf";
    std::string cfsd_socket{cfs::control::kDefaultSocket};
    std::string units = "/etc/systemd/system";
    std::string var_lib = "/var/lib";

    [[nodiscard]] std::string mount() const {
        return std::filesystem::path(shared_config_path).parent_path();
    }
};

}  // namespace totemctl::health
