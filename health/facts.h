// Facts: what one node can learn about the cluster at one moment. health.h judges them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "health/host_facts.h"
#include "health/journal.h"
#include "health/report.h"
#include "health/write_watch.h"

namespace health {

enum class Presence : std::uint8_t { kDown, kNoAnswer, kRunning };

// The quorum device, as one member sees it.
enum class Device : std::uint8_t {
    kNone,
    kDown,
    kSilent,   // registered, but it does not poll. Only its own host can tell kWaiting from kDown
    kWaiting,  // connected to qnetd, which has not decided
    kNoVote,
    kVotes,
};

struct NodeFacts {
    NodeId id = kNoNode;
    std::string address{};
    std::int64_t votes = 1;
    bool member = false;
    // These three are known of members only.
    Device device = Device::kNone;
    std::int64_t version = 0;  // of the corosync.conf that it runs; 0: unknown
    bool old_release = false;  // its ring daemon is known to be older than this node's

    bool asleep = false;  // it is off on purpose, or may be switched off
    bool keeper = false;  // it has extra votes while others sleep
    // Of a member: by how much `votes` exceeds what this node's corosync.conf gives it.
    std::int64_t unlisted_votes = 0;
    std::string name{};  // in the node list
    bool witness = false;
};

// Sums include the quorum device.
struct VoteFacts {
    bool counted = false;  // there is a quorum provider, and the numbers are valid
    bool quorate = false;
    std::int64_t present = 0;
    std::int64_t needed = 0;
    std::int64_t expected = 0;    // in force
    std::int64_t configured = 0;  // expected by the file; 0: unknown
    std::int64_t device = 0;
    std::string device_host{};
    bool two_node = false;
    bool tracking = false;         // expected votes may stay above the configured ones
    bool tie_breaker = false;      // exactly half has quorum if it includes `tie_break`
    NodeId tie_break = kNoNode;    // cfsd uses it also without `tie_breaker`
    bool waiting_for_all = false;  // wait_for_all, or the earlier votes of a change, hold it back
    bool suspended = false;        // the members' leases have run out
    std::int64_t listed = 0;       // of the node list; 0: unknown
    bool after_boot = false;       // a keeper that has just booted waits for another node

    // Without quorum: no further node or vote is needed.
    [[nodiscard]] bool returns_by_itself() const {
        return counted && (suspended || (present >= needed && !waiting_for_all));
    }
};

// The quorum device as it is configured. reconfig/change/device_upkeep.h has the rule for pausing
// it.
struct DeviceFacts {
    bool paused = false;
    bool ffsplit = false;
    bool follows_rule = false;  // `pvecm qdevice repair` accepts the votes and the algorithm
    bool should_vote = false;   // by the number of nodes
    // It is not paused and uses TLS, and this host lacks the certificates.
    bool lacks_certificates = false;
    NodeId qnetd_node = kNoNode;  // the listed node that is known to be qnetd's host, if any
};

// The nodes that run pmxcfs, as one cfsd knows them.
struct PmxcfsFacts {
    Nodes running{};  // on the ring
    Nodes denied{};   // their totemd gives it no quorum
    Nodes stopped{};  // their ring daemon was told to stop
    Nodes quorate{};  // it can write beside cfsd
};

// The cfsd of one node. All but the first two fields need Presence::kRunning.
struct ReplicaFacts {
    NodeId node = kNoNode;
    Presence presence = Presence::kDown;
    std::string reason{};  // "none", or why it is read-only, as in /etc/pve/.status
    std::string reason_text{};
    Nodes waiting_for{};
    Nodes members{};  // whose cfsd is in its group
    Nodes synced{};   // those that have its files; empty between epochs
    Nodes lagging{};
    Nodes slow_disks{};  // that writes wait for
    bool local = false;
    std::string release{};  // empty: too old to tell
    WriteReport writes{};
    Millis storing = 0;  // how long its disk has been busy with the present commit
    PmxcfsFacts pmxcfs{};
    std::vector<std::string> unknown_requests{};  // of its clients, lately
    std::vector<Report> alerts{};
    bool hides_witnesses = true;
    MountFacts mount{};  // only what its mount table shows
};

inline constexpr const char* kSharedConfig = "/etc/pve/corosync.conf";

struct ConfigFacts {
    enum class Provider : std::uint8_t { kFine, kMissing, kNeedsRestart, kEndsAtRestart };
    bool exists = true;         // this host is in a cluster
    bool lost = false;          // it is, but its file is gone
    bool removes_self = false;  // the host's file has a node list without this node
    Provider provider = Provider::kFine;
    std::string path{};  // the host's file
    std::string backup_path{};
    std::string state_directory{};
    std::int64_t installed = 0;  // the version of the host's file
    std::int64_t shared = 0;     // that of cfsd's file
    std::int64_t backup = 0;     // that of the file at `backup_path`
    bool differs = false;        // cfsd's file was read, and is not the host's
    bool edited_here = false;    // then: the host's file was written later
    // Why this host cannot use cfsd's file, or its own if the ring daemon is down.
    std::string objection{};
    Millis unchanged_for = 0;            // both files
    std::string changed_in_map{};        // names of settings that the ring daemon has from a client
    std::string key_path{};              // empty if the key is in no file of its own
    bool key_change_unfinished = false;  // `pvecm rotate-key` has left its copy of the new key
    // By path, why a file has not passed the check, a line each. Only the files that differ, or
    // that a remedy needs, are checked.
    std::map<std::string, std::string> errors{};
    bool shared_is_invalid = false;  // cfsd's file has errors that the host's has not
};

struct DiskFacts {
    NodeId node = kNoNode;
    std::string name;
    std::int64_t free = 0;  // bytes
    std::int64_t size = 0;
    bool has_database = true;
    bool lacks_inodes = false;
};

// A cluster-wide lock that a change of the configuration holds.
struct LockFacts {
    std::string path;
    Millis age = 0;  // since it was taken or renewed
};

struct Facts {
    NodeId self = kNoNode;  // may be unknown while the ring daemon is down
    std::string release{};  // of the program that asks
    bool has_pvecm = true;
    std::string boot_id{};

    Presence ring = Presence::kDown;
    bool recording = false;  // the running ring daemon keeps records
    Records records{};       // from the daemon, or else from its file
    Records present{};
    std::vector<NodeFacts> nodes{};  // listed nodes and members, ascending
    VoteFacts votes{};
    ConfigFacts config{};

    // This node's first, then those of the members that it could ask. Empty if no cfsd is meant to
    // run here.
    std::vector<ReplicaFacts> replicas{};
    Nodes saved_on{};  // nodes that hold saved changes

    // Some of those changes were made to this cluster's files, and not before a join.
    bool changes_undone = false;
    std::vector<DiskFacts> disks{};
    std::vector<LockFacts> locks{};
    bool pmxcfs_denied = false;  // by this node's totemd
    HostFacts host{};
    DeviceFacts device{};

    template <typename Predicate>
    [[nodiscard]] Nodes where(Predicate wanted) const {
        Nodes found;
        for (const NodeFacts& node : nodes) {
            if (std::invoke(wanted, node)) {
                found.push_back(node.id);
            }
        }
        return found;
    }
    [[nodiscard]] Nodes members() const { return where(&NodeFacts::member); }
    [[nodiscard]] Nodes sleepers() const { return where(&NodeFacts::asleep); }
    [[nodiscard]] Nodes witnesses() const { return where(&NodeFacts::witness); }
    // Several only while the role is passed on.
    [[nodiscard]] Nodes keepers() const { return where(&NodeFacts::keeper); }
    [[nodiscard]] Nodes absent() const { return where(std::not_fn(&NodeFacts::member)); }
    // Absent, and not on purpose.
    [[nodiscard]] Nodes missing() const {
        return where([](const NodeFacts& node) { return !node.member && !node.asleep; });
    }
    // Null if there is no such node.
    [[nodiscard]] const NodeFacts* find(NodeId id) const {
        const auto found = std::ranges::find(nodes, id, &NodeFacts::id);
        return found == nodes.end() ? nullptr : &*found;
    }
};

}  // namespace health
