#include "cfs/core/replica/write_hold.h"

#include <algorithm>

namespace cfs::replication {

namespace {

// On a lossy network, a ring needs several attempts to form.
constexpr int kRingAttempts = 4;
// Proxmox works under a lock for up to 60 s, and the lock expires after 120 s. The last write of
// that work must not be sent when another node may have the lock.
constexpr std::chrono::milliseconds kWriteWaitMax{55'000};

bool lacks_members(Obstacle obstacle) {
    return obstacle == Obstacle::kNoQuorum || obstacle == Obstacle::kInsufficient ||
           obstacle == Obstacle::kDeviceHalf;
}

}  // namespace

std::chrono::milliseconds WriteHold::limit() const noexcept {
    return std::min(context_->options().uncertain + kRingAttempts * ring_timeout_, kWriteWaitMax);
}

// Whether the replica is about to become writable with the members that it has.
bool WriteHold::is_forming(Obstacle obstacle) const {
    if (obstacle == Obstacle::kBehind) {
        return !(*epoch_)->yields();  // or its callers have read files that are being set aside
    }
    if (lacks_members(obstacle)) {
        return group_->follows_quorum() && group_->quorum().quorate;  // an override will follow
    }
    return obstacle == Obstacle::kExchange || obstacle == Obstacle::kStalled;
}

void WriteHold::follow(Obstacle obstacle) {
    const Instant now = context_->now();
    if (is_forming(obstacle)) {
        forming_since_ = forming_since_.value_or(now);
        members_due_ = group_->quorum().quorate ? Instant::max() : members_due_;
        holding_ = obstacle != Obstacle::kExchange && context_->before(*forming_since_ + limit());
        return;
    }
    forming_since_.reset();
    if (lacks_members(obstacle)) {
        members_due_ = std::min<Instant>(members_due_, now + ring_timeout_);
        holding_ = context_->before(members_due_);
    } else {
        members_due_ = obstacle == Obstacle::kNone ? Instant::max() : Instant{};
        holding_ = false;
    }
}

}  // namespace cfs::replication
