// What is observed of a running cluster, and the rules by which one step from one layout to the
// next is safe. change.h applies them in order.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "reconfig/change/layout.h"

namespace reconfig::change {

// A member of the ring.
struct Member {
    std::uint64_t running = 0;  // the config_version that it runs
    // The version on its disk. Absent: it runs only what it has stored, and fetches no file.
    std::optional<std::uint64_t> stored = {};
    bool replica = true;          // its cfsd is synced, and so installs a new file
    std::set<LinkId> links = {};  // those over which the observing node reaches it
    // Its cfsd runs, but is not synced: the ring has quorum only by the device's vote, which this
    // member does not get.
    bool lacks_device_vote = false;
};

// The cluster as the node that makes the change sees it.
struct Observation {
    NodeId self = kNoNode;
    std::map<NodeId, Member> members = {};  // with `self`; other nodes are offline
    bool quorate = true;
    bool writable = true;          // /etc/pve on this node
    bool sealed = true;            // only then can members fetch a file
    bool device_voting = false;    // the quorum device votes for this ring
    std::uint32_t lowered_to = 0;  // the expected votes of an override; 0 if there is none
    std::uint64_t expected = 0;    // the expected votes in force
    // The options with which votequorum was started, since a reload does not change them.
    std::optional<bool> wait_for_all = {};  // absent: it follows two_node
    bool auto_tie_breaker = false;
    // All votes of the regular epoch that is open on this node, or 0. Absent without cfsd.
    std::optional<std::uint64_t> epoch_votes = {};

    // Those of `nodes` that are members.
    [[nodiscard]] Nodes online(Nodes nodes) const;
    // Whether this member gets a new file without help, from its cfsd or from the ring.
    [[nodiscard]] bool follows(NodeId member) const;
};

// Why a change is refused, or must wait.
struct Obstacle {
    enum class Kind : std::uint8_t {
        kNoQuorum,        // now; `nodes` are missing
        kReadOnly,        // the ring has quorum, but the files cannot be written
        kLosesQuorum,     // the result has `votes` of `total`; `nodes` are missing
        kNeedsDevice,     // no quorum without the device, which does not vote; overrides fail too
        kRemovesTooMany,  // the rest has `votes` of the old `total`; `nodes` are missing
        kTooFewReplicas,  // the result could not write without the cfsd of `nodes`
        kDisconnects,     // `nodes` would keep no link with each other
        kOffline,         // `nodes` might not find the cluster again
        kCannotFollow,    // `nodes` would not get the new file
        kNotRunning,      // `nodes` do not run the latest version
        kNotStored,       // `nodes` have not stored it
        kNoOtherLink,     // none of the links that stay reaches `nodes`
        kUnreached,       // the new addresses do not reach `nodes`
        kWaitsForAll,     // the change would cost quorum until the missing `nodes` return
        kNoOldMajority,   // the members have `votes` of the old `total`; `nodes` are missing
        kOverride,        // the expected votes are lowered; `nodes` are missing
        kLastAwake,       // no node would stay awake beside `nodes`
        kAwakeMissing,    // the awake nodes would lack quorum; `nodes` are missing and not asleep
        kNotStarted,      // `nodes` cannot wake, since they are no members
        kNotCaughtUp,     // no node can wake, since the missing `nodes` may have newer files
    };
    Kind kind = Kind::kNoQuorum;
    Nodes nodes = {};
    std::uint64_t votes = 0;
    std::uint64_t total = 0;

    friend bool operator==(const Obstacle&, const Obstacle&) = default;
};
using Check = std::optional<Obstacle>;

// The obstacle, unless `nodes` is empty.
[[nodiscard]] Check blocked_by(Obstacle::Kind kind, Nodes nodes);

// The votes that the members, `joining` and a voting device have in `layout`.
[[nodiscard]] std::uint64_t votes_present(const Layout& layout, const Observation& seen,
                                          NodeId joining = kNoNode);

// After the node list changes, cfsd needs a majority of the old list too, unless one node is left.
// Even then, running nodes with a majority of their own are not removed.
[[nodiscard]] Check check_old_majority(const Layout& from, const Layout& to,
                                       const Observation& seen);
// The same for a change that removes no running node, where a half with the tie-break node is
// enough. An override before or after the change waives it.
[[nodiscard]] Check check_old_replicas(const Layout& from, const Layout& to,
                                       const Observation& seen);
// The synced replicas and `joining` must be able to write by the votes of `to`. A member that lacks
// only the device's vote counts like `joining`, if `to` gives it quorum without that vote.
[[nodiscard]] Check check_replicas(const Layout& to, const Observation& seen, NodeId joining);

// Members among `nodes` that do not run `version` yet, or have not stored it.
[[nodiscard]] Nodes not_running(const Nodes& nodes, std::uint64_t version, const Observation& seen);
[[nodiscard]] Nodes not_stored(const Nodes& nodes, std::uint64_t version, const Observation& seen);

// Whether `version` is on the disks of a majority of `layout`, or of all members.
[[nodiscard]] Check check_stored(const Layout& layout, std::uint64_t version,
                                 const Observation& seen);

// Whether the nodes are ready for the step from `from`, which has `version`, to `to`:
// - A new node or address needs every member to run `version`, and to be able to get the next.
// - Taking an address away needs every node to be online, to have stored `version`, and to be
//   reached over a link that stays. A node that is cut off after that can still return.
// - New votes need `version` on the disks of a majority, or of all members.
[[nodiscard]] Check check_ready(const Layout& from, std::uint64_t version, const Layout& to,
                                const Observation& seen);

}  // namespace reconfig::change
