#include "totem/link/steadiness.h"

#include <algorithm>
#include <chrono>

namespace totem::link {

namespace {

constexpr int kRoundTripsToSteady = 25;
// With each echo. A peer that wakes from a pause must not seem far away.
constexpr Duration kTripRise = std::chrono::milliseconds{5};
constexpr int kGraveRate = 8;  // fills the bucket in a quarter of the contact timeout

Duration debt_max(const Timing& timing) { return 2 * timing.contact; }

}  // namespace

void Steadiness::on_contact(Instant now, Instant at, const Timing& timing) {
    if (at <= contact_at_) {
        return;
    }
    const Duration full = debt_max(timing);
    if (at - contact_at_ > break_after(timing)) {
        returned_at_ = now;
    } else {
        const Duration trip = std::max(trip_.value_or(full), ring_trip_.value_or(Duration{}));
        const Duration trips = std::min(trip, full) * kRoundTripsToSteady;
        const auto percent = full * 100 / std::clamp(trips, timing.unit / 2, full);
        debt_ -= std::min(at - contact_at_, timing.unit) * percent / 100;
    }
    if (debt_ <= Duration{} || gone(now, timing)) {
        debt_ = {};
        ring_trip_.reset();
        unsteady_ = false;
    }
    contact_at_ = at;
    // Old echoes that have waited in a queue end no break. Nor does gossip from just before it,
    // which can come when one round has been charged.
    const bool returned = debt_ > timing.unit && silence(now) <= break_after(timing);
    returned_in_debt_ = returned || (returned_in_debt_ && debt_ > Duration{});
}

void Steadiness::on_round_trip(Duration trip) {
    last_trip_ = std::max(trip, Duration{});
    trip_ = trip_ ? std::min(last_trip_, *trip_ + kTripRise) : last_trip_;
}

void Steadiness::charge(Instant now, Duration time, const Timing& timing) {
    if (gone(now, timing)) {
        unsteady_ = false;
        return;
    }
    const Duration full = debt_max(timing);
    const bool grave = silence(now) > timing.contact - break_after(timing);
    debt_ = std::min(debt_ + time * (grave ? kGraveRate : 1), full);
    // Gossip that ends a break may itself be almost a break old. The direct answer follows it.
    const bool again = returned_in_debt_ && now - returned_at_ > break_after(timing);
    unsteady_ = unsteady_ || (again && debt_ == full);
    half_full_at_ = debt_ >= full / 2 ? now : half_full_at_;
}

bool Steadiness::gone(Instant now, const Timing& timing) const {
    return now - contact_at_ > timing.contact * kGoneAfter;
}

}  // namespace totem::link
