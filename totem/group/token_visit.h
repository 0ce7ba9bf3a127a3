// TokenVisit: what a door needs to know to ask the token to wait for its clients.
#pragma once

#include <chrono>

#include "totem/core/types.h"

namespace totem::group {

// A client that needs more for one answer has a slow disk, or hangs.
inline constexpr std::chrono::milliseconds kAnswerWaitMax{20};

struct TokenVisit {
    Instant arrived{};
    // On a slow ring, any delivery is worth so long a wait. Zero on a fast one, where asking each
    // client would take longer than a rotation: it waits only for what a client has announced.
    Duration per_delivery{};
    Duration rotation{};  // of a slow ring, or else zero

    [[nodiscard]] bool on_slow_ring() const noexcept { return per_delivery != Duration::zero(); }
};

}  // namespace totem::group
