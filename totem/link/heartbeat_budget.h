// HeartbeatBudget: a token bucket for the heartbeats that loss causes beside the regular rounds.
//
// Where the number of datagrams is what causes the loss, more heartbeats would only add to it.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "totem/core/types.h"

namespace totem::link {

class HeartbeatBudget {
  public:
    // From then on, the bucket holds a whole round.
    [[nodiscard]] Instant available_at() const { return full_at_ - kRefill * (kRounds - 1); }
    // It holds more than the rounds that are kept for a path that has missed one.
    [[nodiscard]] bool has_spare(Instant now) const {
        return now >= available_at() + kRefill * kReserve;
    }
    // Takes a round, or one of its `shares`. False: the bucket is empty.
    [[nodiscard]] bool take(Instant now, std::size_t shares = 1) {
        if (now < available_at()) {
            return false;
        }
        full_at_ = std::max(full_at_, now) + kRefill / static_cast<Duration::rep>(shares);
        return true;
    }

  private:
    static constexpr int kRounds = 16;
    static constexpr int kReserve = 4;
    static constexpr Duration kRefill = std::chrono::seconds{1};  // for one round

    Instant full_at_{};
};

}  // namespace totem::link
