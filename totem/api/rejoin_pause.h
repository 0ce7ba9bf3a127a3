// RejoinPause: lets the other replicas write between the restarts of this node's cfsd.
//
// Each join and each leave ends their epoch, and the first write of the next one takes up to ten
// rotations. On a slow ring, a cfsd that keeps crashing would leave them no time for it.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

#include "totem/core/pmxcfs_groups.h"
#include "totem/core/types.h"
#include "totem/group/cpg_types.h"

namespace totem::ipc {

class RejoinPause {
  public:
    void on_rotation(Duration rotation) { rotation_ = std::min(rotation, kRotationMax); }
    void on_join(const group::GroupName& group, Instant now) {
        if (has_replicas(group)) {
            joined_at_ = now;
            quiet_since_.reset();
        }
    }
    // In a longer stay the others have written, so a single restart does not wait.
    void on_leave(const group::GroupName& group, Instant now) {
        if (has_replicas(group) && now - joined_at_ < kRotations * rotation_) {
            quiet_since_ = now;
        }
    }
    // Two nodes that keep crashing would otherwise join in each other's pause.
    void on_change(const group::GroupName& group, Instant now) {
        if (quiet_since_ && has_replicas(group)) {
            quiet_since_ = now;
        }
    }
    [[nodiscard]] bool delays_join(const group::GroupName& group, Instant now) const {
        return has_replicas(group) && quiet_since_ && now - *quiet_since_ < kRotations * rotation_;
    }

  private:
    static constexpr int kRotations = 12;
    static constexpr Duration kRotationMax = std::chrono::seconds{1};

    static bool has_replicas(const group::GroupName& group) {
        return group == group::GroupName(kReplicaGroup);
    }

    Duration rotation_{};
    Instant joined_at_{};
    std::optional<Instant> quiet_since_;  // set from the end of a short stay to the next join
};

}  // namespace totem::ipc
