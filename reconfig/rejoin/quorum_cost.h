// What a node may give up of its quorum when it installs a donor's file.
#pragma once

#include "reconfig/rejoin/dropped_device.h"
#include "reconfig/rejoin/peers.h"
#include "reconfig/rejoin/setup.h"

namespace reconfig::rejoin {

// A keeper, or a node whose quorum rests on a dropped device, restarts for a non-member's file.
[[nodiscard]] inline bool gives_up_quorum_for(const Standing& own, const Peer& donor) {
    return !donor.membership && donor.standing &&
           (own.keeper || rests_on_dropped_device(own, *donor.standing, false));
}

// `loses`: the node's ring gives way to the donor's.
inline void judge_quorum(Fetched& fetched, const Standing& own, const Peer& donor,
                         const Standing& theirs, bool loses) {
    fetched.ends_override = own.quorum == Quorum::kOverride && theirs.quorum == Quorum::kMajority;
    fetched.may_restart = own.quorum == Quorum::kNone || fetched.ends_override || loses ||
                          gives_up_quorum_for(own, donor);
}

}  // namespace reconfig::rejoin
