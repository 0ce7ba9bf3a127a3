// When a client's check for quorum waits for its answer. Proxmox checks the mode of /etc/pve/local.
//
// Its HA tries again only every 5 s. A host that freezes often would check just as it wakes, each
// time, and be told no a moment before it has its lease again. So the check waits as a write does.
#pragma once

#include <chrono>

#include "cfs/core/replica/replica.h"

namespace cfs {

inline constexpr std::chrono::seconds kQuorumCheckWaitMax{10};

// Whether a write would be done or held, and not refused at once.
[[nodiscard]] inline bool takes_writes(const Status& status) noexcept {
    return status.obstacle == Obstacle::kNone || status.keeps_modes() || status.holding;
}

// What the modes show outside an exchange. A member with a full disk leaves the group, and would
// not learn of a loss of quorum.
[[nodiscard]] inline bool shows_quorum(const Status& status) noexcept {
    return status.obstacle == Obstacle::kNone ||
           (status.obstacle == Obstacle::kDiskFull && status.local);
}

// `writable` is what the modes show, and `accepting` is takes_writes().
[[nodiscard]] constexpr bool quorum_check_waits(bool writable, bool accepting,
                                                std::chrono::nanoseconds waited) noexcept {
    return !writable && accepting && waited < kQuorumCheckWaitMax;
}

}  // namespace cfs
