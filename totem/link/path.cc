#include "totem/link/path.h"

namespace totem::link {

std::string_view to_string(PathState state) noexcept {
    switch (state) {
        case PathState::kUp:
            return "up";
        case PathState::kDegraded:
            return "degraded";
        case PathState::kDown:
            return "down";
        case PathState::kUnknown:
            break;
    }
    return "unknown";
}

std::string_view to_string(Fault fault) noexcept {
    switch (fault) {
        case Fault::kDead:
            return "dead";
        case Fault::kLossy:
            return "lossy";
        case Fault::kSlow:
            return "slow";
        case Fault::kSmallMtu:
            return "small_mtu";
        case Fault::kNoMulticast:
            return "no_multicast";
        case Fault::kInterfaceDown:
            return "interface_down";
        case Fault::kPeerInterfaceDown:
            return "peer_interface_down";
        case Fault::kNotConfigured:
            return "not_configured";
        case Fault::kPeerSilent:
            return "peer_silent";
        case Fault::kNone:
            break;
    }
    return "none";
}

}  // namespace totem::link
