// IP addresses as the sockets use them. An unspecified one stands for an address that is not known.
#pragma once

#include <array>
#include <net/if.h>
#include <string>

#include "totem/config/address.h"

namespace totem::net {

using config::IpAddress;

// With the name of the interface if the address has a scope, as in "fe80::1%eth0".
[[nodiscard]] inline std::string text_with_zone(const IpAddress& address) {
    std::array<char, IF_NAMESIZE> name{};
    const bool named = address.scope != 0 && if_indextoname(address.scope, name.data()) != nullptr;
    return named ? address.to_string() + '%' + name.data() : address.to_string();
}

}  // namespace totem::net
