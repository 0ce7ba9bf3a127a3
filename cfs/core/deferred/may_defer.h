// When the mount keeps a new temporary file in memory until its rename.
#pragma once

#include "cfs/core/replica/replica.h"

namespace cfs {

// `follows_quorum`: files_follow_quorum is on. `writable`: the mount shows write bits.
[[nodiscard]] inline bool may_defer(const Status& status, bool follows_quorum, bool writable) {
    return follows_quorum && writable && status.obstacle == Obstacle::kNone && status.all_read_put;
}

}  // namespace cfs
