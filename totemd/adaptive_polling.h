// Whether to look for a client's next request without sleeping.
//
// To fall asleep and to be woken takes longer than answering most requests. So when one client has
// asked again soon after each of its last answers, this process looks a moment without sleeping, as
// hypervisors do for their guests (halt polling, Documentation/virt/kvm/halt-polling.rst). Not for
// several: they keep it awake anyway, and need the processors. Each look in vain must be outweighed
// by twice the experience of the one before: a client that needs this very processor cannot ask
// while it is used for looking. And only half of the time: Linux stops a real-time thread that
// never sleeps for 50 ms of each second (sched(7)). A decision, without a clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "totem/core/types.h"

namespace totem::daemon {

class AdaptivePolling {
  public:
    // Somebody has asked something. `client` names who did if it was one alone; else negative.
    void asked(int client, Instant at) {
        const bool again = client >= 0 && client == client_ && at - asked_ <= kSoon;
        soon_ = again ? std::min(soon_ + 1, kWantedMost) : 0;
        wanted_ = looking_ ? kWantedLeast : wanted_;
        looking_ = false;
        client_ = client;
        asked_ = at;
    }

    [[nodiscard]] bool hopeful() const noexcept { return soon_ >= wanted_; }
    // Before the next sleep, when hopeful(). True: look again instead.
    [[nodiscard]] bool worth_looking(Instant at) {
        if (at.time_since_epoch() % (2 * kAwakeMost) >= kAwakeMost) {
            looking_ = false;
            return false;
        }
        looking_ = at - asked_ < kLookMost;
        if (!looking_) {
            soon_ = 0;
            wanted_ = std::min(2 * wanted_, kWantedMost);
        }
        return looking_;
    }

  private:
    // Some times as long as it takes to wake a process.
    static constexpr std::chrono::microseconds kSoon{250};
    static constexpr std::chrono::microseconds kLookMost{75};
    static constexpr std::chrono::milliseconds kAwakeMost{10};
    static constexpr std::uint32_t kWantedLeast = 8;
    static constexpr std::uint32_t kWantedMost = 4096;

    int client_ = -1;
    Instant asked_{};
    std::uint32_t soon_ = 0;               // requests that came soon after the one before
    std::uint32_t wanted_ = kWantedLeast;  // how many of these make a look worth while
    bool looking_ = false;
};

}  // namespace totem::daemon
