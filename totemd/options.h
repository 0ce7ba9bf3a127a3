// The command line: corosync's options, and two of our own for several daemons on one host.
//
// Source: config.md 1 and 15; samples/usage.txt.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "totem/core/text.h"
#include "totem/core/types.h"
#include "totem/ipc/door_suffix.h"

namespace totem::daemon {

// What --failover takes to run on the cluster, since the file does not tell.
struct AssumedClients {
    bool pmxcfs = false;
    bool ha = false;       // of Proxmox VE
    bool fencing = false;  // Pacemaker, sbd or dlm
};

struct CommandLine {
    std::string config_file;  // empty: the default below `root`
    bool foreground = false;
    bool test = false;
    bool start_check = false;
    bool version = false;
    std::string root;        // every default path lies below it; empty: the real ones
    std::uint32_t node = 0;  // this host is that node of the list; 0: found out
    std::string pid_file{};  // empty: the default below `root`
    std::string default_state_directory{};  // from $STATE_DIRECTORY; empty: below `root`
    bool failover = false;
    AssumedClients clients{};

    [[nodiscard]] std::string config_path() const {
        return config_file.empty() ? root + "/etc/corosync/corosync.conf" : config_file;
    }
    [[nodiscard]] std::string state_directory() const {
        return default_state_directory.empty() ? root + "/var/lib/corosync"
                                               : default_state_directory;
    }
    [[nodiscard]] std::string pid_path() const {
        return pid_file.empty() ? root + "/run/corosync.pid" : pid_file;
    }
    // See ring_number_memo.h.
    [[nodiscard]] std::string ring_number_path(NodeId self) const {
        return totem::text("{}/run/totemd.ringid_{}", root, raw(self));
    }
    [[nodiscard]] std::string key_path() const { return root + "/etc/corosync/authkey"; }
    [[nodiscard]] std::string cfsd_database() const { return root + "/var/lib/pve-cluster/cfs.db"; }
    // Behind the names of the doors: several daemons share the abstract socket names of a host.
    [[nodiscard]] std::string door_suffix() const { return ipc::door_suffix(root); }
};

// A usage error or a question for help has been answered on stderr or stdout; end with this status.
struct CommandLineExit {
    int status = 1;
};

[[nodiscard]] std::variant<CommandLine, CommandLineExit> parse_command_line(int argc, char** argv);

// What -v prints.
[[nodiscard]] std::string version_text();

}  // namespace totem::daemon
