// RoundTrip: how long one peer takes to echo a heartbeat, as far as a ring can work with it.
// Steadiness counts any further delay as silence.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

#include "totem/core/types.h"
#include "totem/link/config.h"

namespace totem::link {

class RoundTrip {
  public:
    // `since_served`: how long ago a ring with quorum last got work done.
    void add(Duration trip, Duration since_served, const Config& config) {
        const bool serves = since_served < kSlowRingServesWithin;
        const Duration raised = serves ? config.detection / kTripsPerRaisedToken : Duration{};
        last_ = std::clamp(trip, Duration{}, std::max(kMax, raised));
        shortest_ = shortest_ ? std::min(last_, *shortest_ + kRise) : last_;
    }

    // Whether the peer has answered. Until then, both times are 0.
    [[nodiscard]] bool known() const { return shortest_.has_value(); }
    [[nodiscard]] Duration last() const { return last_; }
    // Of the recent ones.
    [[nodiscard]] Duration shortest() const { return shortest_.value_or(Duration{}); }

  private:
    // No ring forms in time over a slower line, such as one with full queues.
    static constexpr Duration kMax = std::chrono::seconds{1};
    // A raised token allows for a slower line, but only while the ring that exists keeps serving.
    static constexpr int kTripsPerRaisedToken = 3;
    static constexpr Duration kSlowRingServesWithin = std::chrono::seconds{20};
    // With each echo. A peer that wakes from a pause must not seem far away.
    static constexpr Duration kRise = std::chrono::milliseconds{5};

    Duration last_{};
    std::optional<Duration> shortest_;
};

}  // namespace totem::link
