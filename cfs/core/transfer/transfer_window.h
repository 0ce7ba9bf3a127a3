// TransferWindow: how many bytes of a state transfer may be in flight, judged by round-trip times.
//
// Operations and the token wait behind those bytes, and a slow line drops what its queue cannot
// hold. So the window follows the delay that it causes, as in TCP Vegas and LEDBAT (RFC 6817): the
// part of a round trip that exceeds the shortest one.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "totem/core/types.h"

namespace cfs {

class TransferWindow {
  public:
    static constexpr std::size_t kLeast = std::size_t{2} * 1024;
    static constexpr std::size_t kFirst = std::size_t{4} * 1024;
    static constexpr std::size_t kMost = std::size_t{1024} * 1024;
    // The delay that it aims at. On a long line, that is one round trip instead.
    static constexpr std::chrono::milliseconds kDelay{15};

    // A reply came `round_trip` after its request, with about `load` bytes in flight.
    void measured(totem::Duration round_trip, std::size_t load) {
        shortest_ = std::min(shortest_, round_trip);
        idle_ = std::min(idle_, round_trip);
        const totem::Duration aim = std::max<totem::Duration>(kDelay, idle_);
        const totem::Duration delay = std::clamp(round_trip - shortest_, aim / 2, aim * 2);
        const auto scaled = [&](std::size_t bytes) {
            return bytes * static_cast<std::size_t>(aim.count()) /
                   static_cast<std::size_t>(delay.count());
        };
        if (delay <= aim) {
            bytes_ = std::clamp(scaled(load), bytes_, kMost);
        } else if (bytes_ > kLeast) {
            bytes_ = std::max(scaled(bytes_), kLeast);
        } else if (!shared_ && load <= kLeast) {
            shortest_ = round_trip;  // other traffic causes this delay, and must not starve it
        }
        shared_ = false;
    }

    // Another transfer shrinks its own window. If each took the other's delay for a given, they
    // would outbid each other.
    void overheard(std::size_t bytes) noexcept { shared_ = shared_ || bytes > kFirst; }

    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  private:
    std::size_t bytes_ = kFirst;
    totem::Duration shortest_ = totem::Duration::max();
    totem::Duration idle_ = totem::Duration::max();  // the same, but never raised
    bool shared_ = false;                            // since the last measurement
};

}  // namespace cfs
