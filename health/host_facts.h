// HostFacts: the outcome of trying things on this host. The defaults mean that all is well, or
// that it was not tried.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "health/event.h"
#include "totem/core/text.h"

namespace health {

// A daemon that is meant to run on this host.
struct DaemonFacts {
    std::string program{};
    std::string unit{};        // as systemctl wants it
    std::string unit_state{};  // "masked", "disabled", or a LoadState such as "not-found"
    std::string objection{};   // the errors of its start check, a line each
    bool check_hung = false;
    std::string fatal_error{};  // with which it has ended, a line each
    Millis failed_at = 0;
    std::int64_t restarts = 0;  // by systemd, after a failure
    Millis started_ago = 0;
    bool never_started = false;  // by systemd, since the boot
};

// An ordering cycle of systemd's units that includes one of the daemons.
struct CycleFacts {
    std::vector<std::string>
        units{};  // each is ordered after the next, and the last after the first
    std::vector<std::string> files{};  // of the administrator, that order some of them
};

// By name; see kSettingsKey.
using Settings = std::map<std::string, std::string>;

// What a program finds at /etc/pve while cfsd answers.
struct MountFacts {
    std::string fault{};  // "detached", "covered", "read-only" or "hung"
    std::string path{};   // of the mount with that fault
    std::int64_t bytes = 0;
    std::int64_t bytes_max = 0;  // 0: this and all that follows is unknown
    std::int64_t files = 0;
    std::int64_t files_max = 0;
    bool lacks_config = false;
    std::string served_name{};  // where the link `local` points
    bool has_nodes = false;     // the directory `nodes` exists, with these entries:
    std::vector<std::string> node_directories{};
};

// A file or directory of the daemons that cannot be used.
struct PathFacts {
    std::string path{};
    std::string error{};  // why it cannot be written; empty: it does not answer
};

// The kernel's route to a node on one network.
struct RouteFacts {
    NodeId peer = kNoNode;
    std::int64_t network = 0;
    std::string interface {};  // through which frames leave; empty if that is not known
    std::string fault{};       // a sentence: why the kernel refuses to send, or where it diverts to
    // The peer is in the subnet of this node's address, but `interface` has no address of the ring.
    bool diverted = false;
};

struct LoadFacts {
    std::int64_t tasks = 0;  // that want a processor or wait for a disk
    std::int64_t processors = 1;

    // A daemon that spins, and the program that asks it, do not make a host overloaded.
    [[nodiscard]] bool is_overload() const { return tasks > processors + 1; }
    [[nodiscard]] std::string text() const {
        return totem::text("{} on {}{}", tasks, processors,
                           processors == 1 ? " processor" : " processors");
    }
};

// Where ssh finds the nodes. It is looked up only for a remedy that copies a file.
struct LoginFacts {
    std::map<NodeId, std::string> targets{};   // of those that are known by more than the ring
    std::vector<std::string> own_addresses{};  // of this host's name
};

// What a run of quorate-move has left on this host. No run is at work here.
struct MoveFacts {
    bool unfinished = false;
    bool ha_stopped = false;  // by that run, and still
    bool holds_ring = false;  // the host has booted in a handover, and so starts no ring daemon
    std::string command{};    // that finishes it, if that is known
    NodeId node = kNoNode;    // on which to run that, unless any will do
};

struct HostFacts {
    // The first five are host names up to the first dot.
    std::string name{};
    std::string stored_name{};    // in /etc/hostname
    std::string name_at_boot{};   // the same, if systemd is there to set it
    std::string former_name{};    // the one that `pvecm rename` has last replaced
    std::string listed_name{};    // in the node list
    std::string connect_error{};  // of a ring daemon that runs, but refuses clients
    bool ring_is_busy = false;    // the ring daemon gives no answer, but its process does run
    bool cfsd_is_busy = false;    // the same for cfsd
    bool lacks_socket = false;    // a cfsd runs without its control socket
    std::string notify_errors{};  // of the last notification, a line each
    std::vector<DaemonFacts> daemons{};
    CycleFacts cycle{};
    Settings running{};
    Settings next{};                   // that a start would use
    Settings joined{};                 // when this node was last in a ring with others
    Settings backup{};                 // of cfsd's copy of the previous file, if those three differ
    std::vector<RouteFacts> routes{};  // of the networks whose interface is up
    std::map<std::int64_t, std::string> interfaces{};  // by network: which has its address
    LoginFacts logins{};
    Nodes unresolved{};  // the witnesses whose names Proxmox VE would not find on this host
    LoadFacts load{};
    MountFacts mount{};
    std::vector<PathFacts> bad_paths{};
    std::string unfinished_join{};    // the command that finishes it
    std::string guests_backup{};      // of that join, if it keeps guests
    bool unfinished_apply = false;    // `pvecm config apply -offline` has left its journal
    std::string unfinished_rename{};  // the new name of a `pvecm rename` that has not ended
    MoveFacts move{};
};

}  // namespace health
