// RingDelay: how long this replica's own messages have lately taken to come back.
//
// On a ring that stalls or loses frames, a member that seems silent may have answered at once.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

#include "totem/core/types.h"

namespace cfs::replication {

class RingDelay {
  public:
    void sent(totem::Instant now) { sent_at_ = sent_at_.value_or(now); }
    void returned(totem::Instant now) {
        if (sent_at_ && now - *sent_at_ >= remembered(now)) {
            longest_ = now - *sent_at_;
            longest_at_ = now;
        }
        sent_at_.reset();
    }

    [[nodiscard]] totem::Duration value(totem::Instant now) const {
        return std::min(std::max(remembered(now), now - sent_at_.value_or(now)), kMost);
    }
    // How long no message had come back at `then`. Zero if one has come back since.
    [[nodiscard]] totem::Duration stalled_at(totem::Instant then) const {
        return then - std::min(then, sent_at_.value_or(then));
    }

  private:
    static constexpr totem::Duration kMost = std::chrono::seconds{3};
    static constexpr totem::Duration kMemory = std::chrono::seconds{20};

    [[nodiscard]] totem::Duration remembered(totem::Instant now) const {
        return now - longest_at_ < kMemory ? longest_ : totem::Duration{};
    }

    std::optional<totem::Instant> sent_at_;  // of the first message since one came back
    totem::Duration longest_{};
    totem::Instant longest_at_{};
};

}  // namespace cfs::replication
