// When this node's wishes are sent: as few messages as do, without anybody waiting long.
//
// Each message costs the group a cycle: it is received, stored and answered by all members, however
// many operations travel in it. So wishes wait while more are under way than wait; and since
// callers that are answered together mostly ask again at once, the next message waits for as many,
// though not longer than half of what the last one took, and never long. One caller alone never
// waits, and two whose turns alternate do not wait for each other.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "totem/core/types.h"

namespace cfs {

class Gathering {
  public:
    // A caller was answered, so long after its wish was sent.
    void answered(totem::Instant now, totem::Duration took) noexcept {
        expected_ = (now < until_ ? expected_ : 0) + 1;
        until_ = now + std::min(took / 2, kLongest);
        answered_at_ = now;
    }
    // Whether it is time to send these `due`, while `underway` are not answered.
    [[nodiscard]] bool complete(totem::Instant now, std::size_t due,
                                std::size_t underway) const noexcept {
        return due >= underway && (due >= expected_ || now >= until_);
    }
    void sent() noexcept { expected_ = 0; }
    [[nodiscard]] bool expects_caller(totem::Instant now) const noexcept {
        return expected_ != 0 && now < answered_at_ + kCallerReturns;
    }
    // When expecting ends.
    [[nodiscard]] totem::Instant until() const noexcept { return until_; }

  private:
    // What took long was held up by something that is over: the next one is not.
    static constexpr totem::Duration kLongest = std::chrono::milliseconds(5);
    // A caller that has not gone on by then is done. The token does not wait longer either.
    static constexpr totem::Duration kCallerReturns = std::chrono::milliseconds(20);

    std::size_t expected_ = 0;  // callers, until then
    totem::Instant until_;
    totem::Instant answered_at_;
};

}  // namespace cfs
