// Repeats: how often a fault has come in the last ten minutes.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "health/peak.h"

namespace health {

class Repeats {
  public:
    // A fault that has come kLeast times counts as present between its occurrences, for kGoesOn.
    static constexpr std::int64_t kLeast = 3;
    static constexpr std::chrono::seconds kGoesOn{60};

    void add(Instant now) {
        times_.push_back(now);
        while (now - times_.front() >= Peak::kWindow) {
            times_.pop_front();
        }
    }
    [[nodiscard]] std::int64_t count(Instant now) const {
        return std::ranges::count_if(times_,
                                     [now](Instant at) { return now - at < Peak::kWindow; });
    }
    // count() must not be 0.
    [[nodiscard]] Instant last() const { return times_.back(); }

  private:
    std::deque<Instant> times_;
};

// Counts the times at which a loop that should never rest has stood still.
class Stalls {
  public:
    static constexpr std::chrono::seconds kLong{5};

    // True if a stall has just ended, and is one of several.
    [[nodiscard]] bool on_progress(Instant now, std::uint64_t iterations) {
        if (std::exchange(iterations_, iterations) == iterations ||
            now - std::exchange(moved_at_, now).value_or(now) < kLong) {
            return false;
        }
        repeats_.add(now);
        return repeats_.count(now) >= Repeats::kLeast;
    }

  private:
    std::uint64_t iterations_ = 0;
    std::optional<Instant> moved_at_;
    Repeats repeats_;
};

}  // namespace health
