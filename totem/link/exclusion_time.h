// The waits between a member's last frame and a ring that goes on without it, under fast exclusion.
#pragma once

#include <algorithm>

#include "totem/link/config.h"

namespace totem::link {

// From the lapse of a contact to the exclusion.
[[nodiscard]] inline Duration exclusion_wait(const Timing& timing) { return 2 * timing.unit; }

// How long a grantor honours a grant of this length, since the holder's clock may be slower.
[[nodiscard]] inline Duration with_margin(Duration duration) { return duration + duration / 10; }

// The others must have excluded the member, and their grants to it must have ended.
[[nodiscard]] inline Duration exclusion_time(const Config& config) {
    const Timing timing = Timing::of(config);
    return std::max(timing.contact + exclusion_wait(timing), with_margin(config.detection));
}

}  // namespace totem::link
