// What the link layer and knet's framing below it agree on.
#pragma once

#include <cstdint>

#include "totem/core/types.h"

namespace totem {

// As the link of a datagram: knet's pings choose the link.
inline constexpr LinkId kLinkByPings{0xFF};

// A frame of this type measures a path's MTU, so it travels as one packet whatever its size is.
inline constexpr std::uint8_t kProbeFrameType = 66;

// Heartbeats, beacons, probes and leases (totem/link/frames.h). They also cross an idle link.
[[nodiscard]] constexpr bool is_monitoring(std::uint8_t frame_type) {
    return (frame_type >= 64 && frame_type <= kProbeFrameType) || frame_type == 69;
}

}  // namespace totem
