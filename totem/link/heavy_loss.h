// HeavyLoss: whether a path has lately lost more than two of three heartbeats.
//
// A few heartbeats still pass such a path, but no ring lasts on it. So they must not count as
// contact, or one node would stop all others. This is a CUSUM test (Page, 1954).
#pragma once

#include <algorithm>
#include <cstdint>

#include "totem/link/frames.h"

namespace totem::link {

class HeavyLoss {
  public:
    void on_heartbeat(const Origin& origin) {
        if (origin.round == 0) {
            return;
        }
        if (origin.incarnation != incarnation_) {
            incarnation_ = origin.incarnation;
            round_ = origin.round;
        }
        // One that was overtaken has been counted as lost.
        const int lost = origin.round > round_
                             ? static_cast<int>(std::min(origin.round - round_ - 1, kGapMax))
                             : -1;
        round_ = std::max(round_, origin.round);
        excess_ = std::clamp(excess_ + lost - kLostPerArrival, 0, kExcessMax);
        present_ = excess_ == kExcessMax || (present_ && excess_ != 0);
    }

    [[nodiscard]] bool present() const noexcept { return present_; }

  private:
    static constexpr std::uint64_t kGapMax = 8;  // a cut says little about the path's quality
    static constexpr int kLostPerArrival = 2;
    static constexpr int kExcessMax = 24;

    std::uint64_t incarnation_ = 0;
    std::uint64_t round_ = 0;  // the highest
    int excess_ = 0;
    bool present_ = false;
};

}  // namespace totem::link
