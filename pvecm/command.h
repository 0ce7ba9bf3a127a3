// A command: what it takes and what it does. Bodies get everything from a Context, so that a test
// runs them with an invented cluster, an invented machine and a directory of its own.
//
// Source: pvecm.md 1 and 4.
#pragma once

#include <iosfwd>
#include <span>
#include <string>
#include <string_view>

#include "pvecm/cluster.h"
#include "pvecm/config_place.h"
#include "pvecm/daemons.h"
#include "pvecm/dialog/caller.h"
#include "pvecm/host.h"
#include "pvecm/parameters.h"
#include "totem/core/result.h"

namespace pvecm {

using totem::Result;

// Exit statuses: status and nodes have those of corosync-quorumtool; all else that goes wrong is
// 255.
inline constexpr int kDone = 0;
inline constexpr int kRefused = 1;  // the cluster engine does not answer, or says no
inline constexpr int kNotQuorate = 2;
inline constexpr int kFailed = 255;

struct Context {
    std::istream& in;
    std::ostream& out;
    std::ostream& err;
    Cluster& cluster;
    Host& host;
    ConfigPlace& config;
    Daemons& daemons;
    std::string key_path = "/etc/corosync/authkey";
    // Also the start of the other locks' names. Not in /run/lock, where every user can write.
    std::string lock_path = "/run/pvecm.lock";
    // The cluster's copy, while its files are mounted.
    std::string shared_config_path = "/etc/pve/corosync.conf";
    std::string cfsd_socket{};         // empty: there is none
    std::string var_lib = "/var/lib";  // holds the daemons' state directories
    dialog::Caller caller{};           // answers questions; only mtunnel reads `in`
    bool packaged = false;             // installed from the Debian package
    bool terminal = false;             // `out` is a terminal that can be redrawn
    std::string proxmox_pvecm{};       // Proxmox's own program; empty: this is no Proxmox VE
    // Shows whether cfsd is enabled or masked.
    std::string units = "/etc/systemd/system";
    std::string root{};          // before the paths of the host's other files, such as /etc/hosts
    std::string tool = "pvecm";  // totemctl runs this program for sleep and wake
};

struct Command {
    std::string_view name;  // one word, or two for a subcommand: "config check"
    std::string_view description;
    Parameters parameters;
    int (*run)(Context&, const Values&) = nullptr;
    // For other programs, such as pvecm on another node: not in the help, and never abbreviated.
    bool hidden = false;
    bool needs_root = true;
};

// In alphabetical order.
[[nodiscard]] std::span<const Command> commands();

}  // namespace pvecm
