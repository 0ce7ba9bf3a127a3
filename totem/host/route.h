// Asks the kernel for a route, as `ip route get PEER from OWN` does. Nothing is sent to the peer.
#pragma once

#include <string>

namespace totem::host {

struct Route {
    int refusal = 0;           // an errno, if the kernel would not send
    std::string interface {};  // empty if it refuses, or does not tell
};

// The addresses are numeric, and of one family.
[[nodiscard]] Route route_between(const std::string& own, const std::string& peer);
// Whether a routing rule for the family of `own` asks for more than addresses: for a port, a mark
// or a VRF, for example. Frames may then take another route than route_between() gives.
[[nodiscard]] bool has_finer_rules(const std::string& own);
[[nodiscard]] bool same_subnet(const std::string& own, const std::string& peer,
                               const std::string& netmask);

}  // namespace totem::host
