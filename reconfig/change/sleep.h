// Sleeping: a node is off on purpose, and the nodes that stay awake keep a majority.
//
// The node is marked in corosync.conf. If the awake nodes would lack a majority, one of them, the
// keeper, gets the fewest extra votes that give them one. A node that stays awake alone gets a
// spare vote too, so that it keeps quorum when Proxmox's own tools list a new node. Each file moves
// one vote, and follows only when a majority has stored the file before it, so old and new
// majorities always meet.
//
// The mark is set by the last file and removed by the first. So a marked node may be switched off
// at any time, and the file alone says which votes are right. Nothing else is stored: pvecm and the
// simulator call next_sleep_action() with the present file, under the cluster's lock, until it
// returns Done or Refuse.
#pragma once

#include <cstdint>

#include "reconfig/change/change.h"

namespace reconfig::change {

// Each node must be listed. An empty request only makes the votes fit the marks.
struct SleepRequest {
    NodeId sleeps = kNoNode;
    NodeId wakes = kNoNode;
    // Must stay awake. By default the keeper stays, and a new one is this node or the lowest
    // member.
    NodeId keeper = kNoNode;
    // Of a node that is about to be listed. The awake members keep a majority even if it never
    // starts.
    std::uint32_t joining_votes = 0;
};

// The layout at which the request ends.
[[nodiscard]] Layout sleep_target(const Layout& file, const SleepRequest& request,
                                  const Observation& seen);

// `file` is the cluster's, and has `version`. The action is never SetExpected.
[[nodiscard]] Action next_sleep_action(const Layout& file, std::uint64_t version,
                                       const SleepRequest& request, const Observation& seen);

}  // namespace reconfig::change
