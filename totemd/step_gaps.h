// StepGaps: remembers the longest recent time between two steps of the stack.
//
// The ring notices a pause by one of its own timers, which may have had a quarter of the token
// timeout left. Heartbeats make the steps much denser, so their gap tells the length more exactly.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "totem/core/types.h"

namespace totem::daemon {

class StepGaps {
  public:
    // The process stopped at some moment between its last step and the next deadline.
    struct Gap {
        Duration least{};  // since that deadline
        Duration most{};   // since that step
    };

    void on_step(Instant now, std::optional<Instant> deadline) {
        const Duration length = now - std::exchange(stepped_, now).value_or(now);
        // A gap is kept for a while, because heartbeats may be stepped before the ring is.
        if (length > longest_.most || now - ended_ > longest_.most / 2) {
            longest_ = {std::clamp(now - deadline.value_or(now), Duration{}, length), length};
            ended_ = now;
        }
    }

    // The pause that has made a timer of the ring `late`.
    [[nodiscard]] Gap take(Duration late) {
        const Gap gap = std::exchange(longest_, {});
        return {std::max(gap.least, late), std::max(gap.most, late)};
    }

  private:
    std::optional<Instant> stepped_;
    Gap longest_;
    Instant ended_{};  // of longest_
};

}  // namespace totem::daemon
