// The trace of the replicated filesystem: what its daemons, their callers and their disks do.
//
// `where.life` is the life of the node's cfsd. A place is a state of the tree: position and digest.
// Callers' wishes carry a ticket, unique in the run, that stands in the operation's time as well:
// so a record in a history names its wish.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cfs/core/replica/replica.h"
#include "sim/model/cluster_config.h"
#include "sim/trace/record.h"
#include "totem/core/text.h"

namespace sim {

// Tickets begin above every time that a replica's own operations carry.
inline constexpr std::uint64_t kTickets = std::uint64_t{1} << 32U;

struct FilePlace {
    cfs::Position position;
    cfs::Digest digest;
    friend bool operator==(const FilePlace&, const FilePlace&) = default;
};

// What a caller means by an inode: the file that was at `path` in the state `place`.
struct OpenFile {
    cfs::Inode inode{};
    FilePlace place;
    std::string path;  // "" is the root
};

// What a caller wants done, and what the views in it point into.
struct FileWish {
    cfs::Change change{};
    std::vector<OpenFile> opened;  // for each inode in `change`
    bool lock = false;             // it takes, renews or releases a lock
    std::string name, other_name;
    std::vector<std::byte> data;
    // Of the changes of a replace, which is timed as one write.
    std::optional<totem::Instant> began;  // its first change was asked for
    bool continued = false;               // if this one succeeds, another follows
    std::uint64_t save = 0;               // as in cfs::Submit
};
using WishRef = std::shared_ptr<const FileWish>;

// A cfsd starts with what its disk holds.
struct FilesStarted {
    Where where;
    FilePlace place;
    std::uint64_t promise = 0;
};
// It is gone; what the disk holds on stable storage from here on.
struct FilesFailed {
    Where where;
    DiskFate fate = DiskFate::kKept;
    FilePlace durable{};
    std::uint64_t promise = 0;
    bool lost_backlog = false;  // it is rolled back only since the machine went down with one
};
struct FileAsked {
    Where where;
    std::uint64_t ticket = 0;
    WishRef what;        // null: nobody knows
    bool by_ha = false;  // one of HA's two services asks
};
struct FileAnswered {
    Where where;
    std::uint64_t ticket = 0;
    cfs::Refusal refusal{};
    cfs::Outcome outcome;
    std::uint64_t epoch = 0;  // that the replica took to be the open one
};
// The result of a close. `write` is the ticket of the save's write.
struct SaveClosed {
    Where where;
    std::uint64_t write = 0;
    Instant asked;
    cfs::Answer answer;
};
// Kinds of operations that replicas want themselves, as records have them.
inline constexpr std::uint8_t kUnlock = 10;
inline constexpr std::uint8_t kDiscardChunks = 13;
// The ticket of the wish that a record is about; 0: the replica's own operation, whose time may be
// anybody's.
[[nodiscard]] constexpr std::uint64_t ticket_of(std::uint8_t kind, std::uint64_t time) noexcept {
    return kind == kUnlock || kind == kDiscardChunks ? 0 : time;
}

// An operation became part of a replica's state.
struct FileApplied {
    Where where;
    FilePlace before;
    const cfs::Record* record = nullptr;  // valid while the event is published
};
// A replica gave up its state for another one.
struct FileAdopted {
    Where where;
    FilePlace before;
    FilePlace after;
    NodeMask members = 0;     // of its view
    std::uint64_t epoch = 0;  // that it takes part in with it
    // What it stores; valid while the event is published. Null: not known.
    const cfs::Batch* batch = nullptr;
};
// A commit ended: what the node holds on stable storage, or in its backlog.
struct FileStored {
    Where where;
    FilePlace durable{};
    std::uint64_t promise = 0;
    std::size_t vote_changes = 0;  // on this node while the commit was under way
};
struct FileStoreFailed {
    Where where;
    cfs::StoreErrorKind kind{};
};
struct FileStatus {
    Where where;
    const cfs::Status* status = nullptr;  // valid while the event is published
};
struct FileNotice {
    Where where;
    cfs::Notice::Kind kind{};
    NodeId node{};
    std::uint64_t number = 0;
};
// A caller looked at the tree.
struct FileRead {
    Where where;
    std::uint32_t caller = 0;
    FilePlace place;                      // the last one whose tree that was
    const cfs::TreeView* tree = nullptr;  // valid while the event is published; null: not known
};
// An administrator lowered the expected votes, or this replica believes it.
struct FileVotes {
    Where where;
    std::uint32_t expected = 0;
    std::uint32_t total = 0;
    bool asked = false;                     // by the administrator, here and now
    const ClusterConfig* config = nullptr;  // valid while the event is published; null: as before
    std::uint32_t tie_break = 0;
    bool two_node = false;          // in force
    bool auto_tie_breaker = false;  // in force
};
// In a conflict, an administrator on this node chose the side of node `kept`.
struct FileSideChosen {
    Where where;
    std::uint32_t kept = 0;
    bool over_removed = false;  // the other side is nodes that were removed
};
// A cfsd that stood still runs again.
struct FilesWoke {
    Where where;
};
// Long after a heal: what a cfsd says, whose node is connected with `members`.
struct FilesDue {
    Where where;
    NodeMask members = 0;
    bool enough = false;                  // votes, so that it should be writable
    const cfs::Status* status = nullptr;  // valid while the event is published; null: it is gone
    bool probed = false;                  // what it was given to do lately was done
};
// Long after a heal: these nodes are connected and can agree, and this is where one of them is.
struct FilesSettled {
    Where where;
    NodeMask members = 0;
    FilePlace place;
    bool quiet = false;                   // nothing was asked for a while
    const cfs::TreeView* tree = nullptr;  // valid while the event is published; null: not known
};

// For evidence.
[[nodiscard]] inline std::string text(const cfs::Position& position) {
    return totem::text("({},{})", position.epoch, position.index);
}

[[nodiscard]] inline std::string text(const FilePlace& place) {
    return totem::text("{}#{}", text(place.position), place.digest.words[0] % 100000);
}

}  // namespace sim
