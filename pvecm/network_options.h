// The networks that the options -ringN_addr, -bindnetN_addr, -linkN and -rrp_mode describe.
#pragma once

#include <iosfwd>
#include <map>
#include <string>
#include <vector>

#include "pvecm/host.h"
#include "pvecm/new_cluster.h"
#include "pvecm/parameters.h"
#include "totem/core/result.h"

namespace pvecm {

// A numeric address, or the first address of a name that is not a loopback address.
[[nodiscard]] totem::Result<totem::config::IpAddress> resolve_address(Host& host,
                                                                      const std::string& text);

// The values of -ringN_addr and -linkN, by network.
[[nodiscard]] totem::Result<std::map<unsigned, std::string>> given_addresses(const Values& values);

// The priorities that -linkN options give, by network.
[[nodiscard]] std::map<unsigned, std::uint8_t> given_priorities(const Values& values);

[[nodiscard]] std::string shared_address_error(unsigned one, unsigned other,
                                               const std::string& address);

// Network 0 defaults to the address of `node_name`, unless only -linkN options name the networks.
// An option that is ignored gets a line in `notes`. The error is a text for the user.
[[nodiscard]] totem::Result<std::vector<NewNetwork>> networks_of(Host& host,
                                                                 const std::string& node_name,
                                                                 const Values& values,
                                                                 std::ostream& notes);

}  // namespace pvecm
