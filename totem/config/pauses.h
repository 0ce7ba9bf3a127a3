// How long a host may pause under a ring's timers, apart from the time of a token rotation.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "totem/config/timers.h"
#include "totem/core/types.h"

namespace totem::config {

// The longest pause in which the token does not time out. If the host that pauses holds the idle
// token, `hold` can pass both before and after the pause.
[[nodiscard]] inline Duration token_slack(const EffectiveTimers& timers) {
    return std::chrono::milliseconds{timers.token - 2 * std::int64_t{timers.hold}};
}

// The longest pause that costs no member and no quorum, although the ring may have to form again.
[[nodiscard]] inline Duration tolerated_pause(const EffectiveTimers& timers) {
    using std::chrono::milliseconds;
    const Duration by_totem = token_slack(timers) + milliseconds{timers.consensus};
    const Duration by_heartbeats = milliseconds{timers.detection} * 4 / 5;
    return timers.detection != 0 ? std::min(by_totem, by_heartbeats) : by_totem;
}

}  // namespace totem::config
