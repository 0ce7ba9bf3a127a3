#include "cfs/core/replica/replica.h"

namespace cfs {

const char* to_string(Obstacle obstacle) noexcept {
    switch (obstacle) {
        case Obstacle::kNone:
            return "writable";
        case Obstacle::kStarting:
            return "starting";
        case Obstacle::kNoQuorum:
            return "no quorum";
        case Obstacle::kForeign:
            return "another configuration filesystem is on the ring";
        case Obstacle::kExchange:
            return "members are comparing their state";
        case Obstacle::kStalled:
            return "members have not agreed on a common state";
        case Obstacle::kFounding:
            return "a new cluster needs all its nodes online once";
        case Obstacle::kInsufficient:
            return "too few members take part";
        case Obstacle::kBehind:
            return "catching up";
        case Obstacle::kConflict:
            return "members have conflicting histories";
        case Obstacle::kVoting:
            return "members have different votes configured";
        case Obstacle::kEarlierVotes:
            return "votes have changed, and no majority of the previous node list is online";
        case Obstacle::kUnlisted:
            return "this node is not in the node list";
        case Obstacle::kNewer:
            return "a member uses a newer protocol version";
        case Obstacle::kOlder:
            return "a member runs a release older than 0.13.0";
        case Obstacle::kDiskFull:
            return "the disk is full";
        case Obstacle::kStoreFailed:
            return "the store failed";
        case Obstacle::kStopped:
            return "stopped";
        case Obstacle::kEmptyReplica:
            return "too few members have the files; a node with a new database does not count";
        case Obstacle::kDeviceHalf:
            return "this half of the cluster lost quorum or restarted, and may lack recent writes";
        case Obstacle::kDamaged:
            return "the database was damaged, and no member is known to have its latest changes";
    }
    return "unknown";
}

}  // namespace cfs
