// The messages between pvecm and cfsd, and between the cfsd processes that answer for each other.
//
// A connection to cfsd's control socket (SOCK_SEQPACKET, root only) carries one Request and one
// Reply. A message is one byte with kFormat, then a MessagePack map with the field names below.
// Unknown fields are ignored and missing ones have their defaults, so adding a field needs no new
// format. Strings are bytes, and need not be UTF-8.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "health/report.h"
#include "health/write_watch.h"
#include "totem/core/result.h"

namespace cfs::control {

inline constexpr std::uint8_t kFormat = 1;
inline constexpr std::string_view kDefaultSocket = "/run/cfsd.sock";
inline constexpr std::size_t kRequestBytesMax = std::size_t{16} * 1024;  // also of an Announcement
inline constexpr std::size_t kReplyBytesMax = std::size_t{128} * 1024;
// A list or a file is sent in pages of about this size.
inline constexpr std::size_t kPageBytes = std::size_t{48} * 1024;

using Nodes = std::vector<std::uint32_t>;  // ids, ascending

struct NodeName {
    std::uint32_t id = 0;
    std::string name{};
};

// Divergent changes that were saved together. Nodes that saved the same files use the same id.
struct SavedSet {
    std::string id{};
    std::uint64_t time = 0;   // seconds since 1970
    std::uint64_t files = 0;  // 0: there is only a backup of the whole database
    Nodes nodes{};            // that hold it
    bool outdated = false;    // nothing shows that its files are more than old versions
    bool foreign = false;     // its files were never part of this cluster
    friend bool operator==(const SavedSet&, const SavedSet&) = default;
};

// The room on a disk, in bytes. The size is 0 if it is not known.
struct Space {
    std::string name{};
    std::int64_t free = 0;
    std::int64_t size = 0;
    bool lacks_inodes = false;
};

// The nodes that run pmxcfs. The last three lists are those of cfs/core/pmxcfs/state.h.
struct PmxcfsNodes {
    Nodes running{};  // on the ring
    Nodes denied{};
    Nodes stopped{};
    Nodes quorate{};
};

struct State {
    std::uint32_t node = 0;  // 0 until the ring daemon has answered
    bool writable = false;
    std::string reason{};       // the `obstacle` of /etc/pve/.status: "none", "no-quorum", ...
    std::string reason_text{};  // the same for people
    Nodes waiting_for{};
    std::vector<Nodes> sides{};     // in a conflict: the nodes of each history
    std::string disk{};             // if the disk is the reason: which one
    std::vector<SavedSet> saved{};  // on all reachable nodes, oldest first
    std::vector<NodeName> names{};
    Nodes holders{};  // for each side, the node with its newest files
    std::string release{};
    bool local = false;
    Nodes members{};  // of the replicas' group
    Nodes synced{};   // those that have the files of the open epoch
    Nodes lagging{};
    health::WriteReport writes{};
    std::int64_t storing_ms = 0;  // how long the commit that is under way has taken
    Space space{};                // of the database
    PmxcfsNodes pmxcfs{};
    std::vector<std::string> unknown_requests{};  // of the last hour, such as "pve2 call 14"
    std::vector<health::Report> alerts{};         // the problems that cfsd has raised
    std::vector<health::Measure> measures{};
    // files_follow_quorum.
    bool follows_quorum = false;
    std::string follows_why{};  // for people
    Nodes not_following{};      // the members that have it off, if it is on here
    // What keeps programs on that host from the daemons.
    Space shared_memory{};
    std::string mount_fault{};  // of /etc/pve; see totem/host/mount_table.h
    std::string mount_path{};
    // The rule that has left the conflict, or else the last that kept a side since cfsd started.
    std::string rule{};       // its name; empty: there is none
    std::string rule_text{};  // its reason, for people
    std::uint32_t kept = 0;   // a node of the side that it kept; 0 in a conflict
    Nodes slow_disks{};       // as in cfs::Status
    // Never true. The pvecm of 0.13.0 would take a cfsd that leaves it out for an older one.
    bool backlogs_count = false;
    bool holds_readers = false;  // it has just started, and its mount answers once it has caught up
    bool hides_witnesses = false;  // from Proxmox VE. Release 0.13.0 does not
};

inline constexpr std::string_view kRegular = "file";
inline constexpr std::string_view kDirectory = "directory";
inline constexpr std::string_view kRemoved = "removed";

struct File {
    std::string path{};  // from the root of the tree, such as "/nodes/pve1/config"
    std::string type{};  // kRegular, kDirectory or, in a saved set, kRemoved
    std::uint64_t size = 0;
    std::uint64_t mtime = 0;  // seconds since 1970
    std::string digest{};     // of a regular file's content
    bool owner_only = false;  // chmod has taken the group's right to read
};

// The commands, with the fields of the Request that each uses and those of the Reply that it fills.
inline constexpr std::string_view kState = "state";      // node -> state
inline constexpr std::string_view kKeep = "keep";        // node: choose its side of a conflict
inline constexpr std::string_view kList = "list";        // node, set, offset -> files, next
inline constexpr std::string_view kRead = "read";        // node, set, path, offset -> data, next
inline constexpr std::string_view kDismiss = "dismiss";  // node, set

// Which versions a request of history.h wants.
struct HistoryFilter {
    std::uint64_t since = 0;  // seconds since 1970, like the next; both are included
    std::uint64_t until = 0;  // 0: no limit
    std::uint32_t guest = 0;  // 0: any file
    std::string by{};         // a user, login, program or task; empty: any
    friend bool operator==(const HistoryFilter&, const HistoryFilter&) = default;
};

struct Request {
    std::string command{};
    std::uint32_t node = 0;
    std::string set{};  // SavedSet::id; kList takes an empty one for the node's current files
    std::string path{};
    std::uint64_t offset = 0;   // 0, then Reply::next
    std::uint64_t version = 0;  // see history.h
    HistoryFilter filter{};
};

struct Reply {
    std::string error{};  // empty: success
    State state{};
    std::vector<File> files{};
    std::string data{};
    std::uint64_t next = 0;  // 0: this was the last page
};

// What each cfsd tells the others about its saved changes.
struct Announcement {
    std::vector<SavedSet> saved{};
};

[[nodiscard]] std::string encode(const Request& request);
[[nodiscard]] std::string encode(const Reply& reply);
[[nodiscard]] std::string encode(const Announcement& announcement);

// The error is a line for people.
struct Error {
    std::string text;
};
[[nodiscard]] totem::Result<Request, Error> decode_request(std::string_view bytes);
[[nodiscard]] totem::Result<Reply, Error> decode_reply(std::string_view bytes);
[[nodiscard]] totem::Result<Announcement, Error> decode_announcement(std::string_view bytes);

// What makes this MessagePack unfit to be decoded, or nothing: damage, nesting beyond kDepthMax, or
// a floating-point number.
inline constexpr std::size_t kDepthMax = 32;
[[nodiscard]] std::string shape_problem(std::string_view packed);

// "pve1", or "node 1" if it has no name.
[[nodiscard]] std::string name_of(const State& state, std::uint32_t node);
// "pve1, pve2"
[[nodiscard]] std::string names_of(const State& state, const Nodes& nodes);

}  // namespace cfs::control
