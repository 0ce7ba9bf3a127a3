// WriteHold: whether writes wait for a replica that is read-only, and how long a write may take.
//
// A write on pmxcfs waits until corosync's timers have taken quorum away. A lease ends earlier, and
// an epoch has to open after each new ring. Neither may fail a write that pmxcfs would complete.
#pragma once

#include <chrono>
#include <optional>

#include "cfs/core/replica/context.h"
#include "cfs/core/replica/epoch.h"
#include "cfs/core/replica/group.h"

namespace cfs::replication {

class WriteHold {
  public:
    WriteHold(Context& context, const Group& group, const CurrentEpoch& epoch)
        : context_(&context), group_(&group), epoch_(&epoch) {}

    // As VotingIs::ring_timeout.
    void set_ring_timeout(std::chrono::milliseconds timeout) noexcept { ring_timeout_ = timeout; }
    void follow(Obstacle obstacle);

    // As Status::holding.
    [[nodiscard]] bool holding() const noexcept { return holding_; }
    // Every write is answered within this time.
    [[nodiscard]] std::chrono::milliseconds limit() const noexcept;

  private:
    [[nodiscard]] bool is_forming(Obstacle obstacle) const;

    Context* context_;
    const Group* group_;
    const CurrentEpoch* epoch_;
    std::chrono::milliseconds ring_timeout_{};
    std::optional<Instant> forming_since_;
    // Until then, writes wait for missing members. Instant::max(): none are missing.
    Instant members_due_{};
    bool holding_ = false;
};

}  // namespace cfs::replication
