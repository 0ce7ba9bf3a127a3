// When the vote of a quorum device does not defend a file.
//
// The device decides only between sides that both ask it. A side that has removed it asks no more,
// so the device gives its vote to any node that returns with the old file.
#pragma once

#include "reconfig/rejoin/standing.h"

namespace reconfig::rejoin {

// Whether the ring of `own` needs its device for a majority, and `theirs` has a successor of its
// file that has dropped the device. A successor that `omits` this node counts even with a device:
// that is how a replaced node finds the cluster, and the device serves the new list.
[[nodiscard]] bool rests_on_dropped_device(const Standing& own, const Standing& theirs, bool omits);

// Whether the ring of `own` has kept quorum since it last shared a ring with a member of `theirs`.
// Then it is that side which was cut off, and which has removed the device by mistake.
[[nodiscard]] bool has_outlasted(const Standing& own, const Standing& theirs);

// Whether the ring of `own` must give up its quorum for that successor.
[[nodiscard]] bool must_yield(const Standing& own, const Standing& theirs, bool omits);

}  // namespace reconfig::rejoin
