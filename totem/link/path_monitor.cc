#include "totem/link/path_monitor.h"

#include <algorithm>
#include <bit>

namespace totem::link {

void PathMonitor::restart(std::uint64_t round) {
    top_ = judged_ = highest_ = round - 1;
    lost_ = 0;
    clean_since_.reset();
    misses_ = fault_ == Fault::kNone ? 0 : misses_;
}

void PathMonitor::advance(std::uint64_t round) {
    if (round <= top_) {
        return;
    }
    const std::uint64_t steps = round - top_;
    lost_ =
        steps >= kWindow ? ~std::uint64_t{0} : (lost_ << steps) | ((std::uint64_t{1} << steps) - 1);
    top_ = round;
}

void PathMonitor::on_arrival(Instant now, std::uint64_t round) {
    advance(round);
    if (top_ - round < kWindow) {
        lost_ &= ~(std::uint64_t{1} << (top_ - round));
    }
    highest_ = std::max(highest_, round);
    last_arrival_ = now;
}

bool PathMonitor::has(std::uint64_t round) const noexcept {
    return round <= highest_ && (top_ - round >= kWindow || ((lost_ >> (top_ - round)) & 1U) == 0);
}

// Without the rounds that may still be on their way.
std::uint64_t PathMonitor::lost() const noexcept {
    const std::uint64_t pending = top_ - (fault_ == Fault::kSlow ? highest_ : judged_);
    return pending < kWindow ? lost_ >> pending : 0;
}

// A burst of losses counts once, however long it is.
int PathMonitor::gaps() const noexcept { return std::popcount(lost() & ~(lost() >> 1U)); }

std::uint8_t PathMonitor::loss_percent() const noexcept {
    return static_cast<std::uint8_t>((std::popcount(lost()) * 100 + 32) / 64);
}

void PathMonitor::judge(Instant now, std::uint64_t round, const Timing& timing, Fault cause) {
    advance(round);
    judged_ = round;
    const bool missed = !has(round);
    if (missed && (misses_ == 0 || cause != Fault::kNone)) {
        missing_since_ = now;
    }
    misses_ = missed ? std::min(misses_ + 1, kMissesForFault) : 0;
    const Fault seen = missed && cause != Fault::kNone ? cause : evidence(now, timing);
    if (seen != Fault::kNone) {
        fail(now, seen);
    } else if (fault_ != Fault::kNone) {
        try_to_recover(now);
    }
}

Fault PathMonitor::evidence(Instant now, const Timing& timing) const {
    const bool lasts = misses_ >= kMissesForFault && now - missing_since_ >= timing.fault_after;
    if (lasts) {
        // If a newer round has come in time, the missed ones were lost.
        const bool arrives_late = highest_ <= judged_ && last_arrival_ &&
                                  *last_arrival_ > missing_since_ &&
                                  now - *last_arrival_ < timing.interval * kMissesForFault;
        return arrives_late ? Fault::kSlow : Fault::kDead;
    }
    return gaps() >= kGapsForFault ? Fault::kLossy : Fault::kNone;
}

void PathMonitor::fail(Instant now, Fault fault) {
    if (fault_ == Fault::kNone) {
        const bool flaps = recovered_at_ && now - *recovered_at_ < kStable;
        hold_ = flaps ? std::min<Duration>(2 * hold_, kHoldMax) : kHoldMin;
    }
    fault_ = fault;
    clean_since_.reset();
}

void PathMonitor::try_to_recover(Instant now) {
    if (misses_ >= kMissesForRelapse || gaps() >= kGapsForRelapse) {
        clean_since_.reset();
        return;
    }
    if (misses_ > 0) {
        return;
    }
    clean_since_ = clean_since_.value_or(now);
    if (now - *clean_since_ >= hold_) {
        fault_ = Fault::kNone;
        clean_since_.reset();
        recovered_at_ = now;
        lost_ = 0;
    }
}

Rank PathMonitor::rank() const noexcept {
    if (!last_arrival_) {
        return Rank::kDead;
    }
    if (misses_ < 2) {
        const Rank healthy = misses_ == 0 ? Rank::kGood : Rank::kMissedOne;
        return fault_ == Fault::kNone ? healthy : Rank::kFaulty;
    }
    if (fault_ == Fault::kNone || fault_ == Fault::kLossy) {
        return Rank::kMissing;
    }
    return fault_ == Fault::kSlow ? Rank::kSlow : Rank::kDead;
}

}  // namespace totem::link
