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
[[nodiscard]] bool same_subnet(const std::string& own, const std::string& peer,
                               const std::string& netmask);

}  // namespace totem::host
