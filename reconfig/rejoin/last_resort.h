// The last resort: which of two nodes takes the other's corosync.conf, if their votes still differ
// after the rules of rules.h have had their time.
//
// Both nodes rank the two files alike, and the lower rank gives way unless an exception applies.
// docs/internals/config-sync.md prints the rank and the exceptions.
#pragma once

#include "reconfig/rejoin/rules.h"

namespace reconfig::rejoin {

// How much longer the report of a difference from `node` waits, because either side may give way.
// Its command would be out of date at once.
[[nodiscard]] Duration time_for_last_resort(const Standing& own, const Peers& peers, NodeId node);
// Whether this node is to save its file and take the other's, once the difference has lasted.
[[nodiscard]] bool gives_way_at_last(const Encounter& encounter);

}  // namespace reconfig::rejoin
