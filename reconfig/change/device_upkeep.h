// How a quorum device follows the node list: what `pvecm qdevice repair` does, with which `add` and
// `delnode` end.
//
// An ffsplit device votes while the cluster has an even number of nodes, and goes on for the one
// that remains of a pair. Otherwise it is paused: corosync.conf keeps its section, without the
// model. A new node list and a pause or resumption are
// two files. Each moves one vote, so the quorums of consecutive files overlap.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "reconfig/change/change.h"

namespace reconfig::change {

// One node would have no quorum from a resumption until the device votes, and gains nothing by it.
[[nodiscard]] constexpr bool device_should_vote(std::size_t nodes, bool is_paused = false) {
    return nodes == 1 ? !is_paused : nodes % 2 == 0;
}

// Why the rule does not hold, so that the administrator removes the device and sets it up again.
enum class ManualDevice : std::uint8_t {
    kNotFfsplit,    // Layout::ffsplit is false
    kSleep,         // a sleeper would miss the pause or the resumption
    kUnequalVotes,  // ffsplit needs one vote on each node
};
// For a layout with a device, which may be paused.
[[nodiscard]] std::optional<ManualDevice> why_device_is_manual(const Layout& layout);

// Whether the device of `layout` votes or should vote, and the rule does not hold.
[[nodiscard]] bool needs_device_by_hand(const Layout& layout);

// Whether a node may be added, given the repair that follows.
struct DeviceAtJoin {
    // Refuse: the rule does not hold, and the device votes or would have to.
    std::optional<ManualDevice> manual = {};
    // Refuse: these must run or be removed first. With them missing, the device could not be
    // paused, and the cluster would need one vote more than before.
    Nodes missing = {};
    // Refuse: the device does not vote, so the members would lack quorum until the new node runs.
    bool silent = false;
    // The new node needs corosync-qdevice.
    bool will_vote = false;
};
// `to` is `from` with the new node.
[[nodiscard]] DeviceAtJoin plan_device_at_join(const Layout& from, const Layout& to,
                                               const Observation& seen);

// The change that pauses or resumes the device of `file`, which has `version`. If the file follows
// the rule already, it only waits until the members run it. The rule must hold.
//
// The members get the certificates before this change. Their daemons follow the file after it, also
// if it was refused.
[[nodiscard]] Request plan_device_repair(const Layout& file, std::uint64_t version);

}  // namespace reconfig::change
