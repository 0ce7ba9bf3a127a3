// Which networks a configuration file defines, and the checks that need no facts about the host.
//
// A network is defined by ringN_addr lines in the nodelist. With transport udp, an interface
// section with a bindnetaddr is enough for any network but the first.
#pragma once

#include <cstdint>
#include <vector>

#include "totem/config/cluster_config.h"
#include "totem/config/problem.h"

namespace totem::config {

// The value of ClusterConfig::networks. `rrp_mode: none` leaves only the first.
[[nodiscard]] std::vector<std::uint8_t> networks_in_use(const ClusterConfig& config);

// Checks that all nodes are on the same networks, and that rrp_mode fits their number.
void check_networks(const ClusterConfig& config, Report& report);

// nullptr when the file has no such line or section.
[[nodiscard]] const RingAddress* find_address(const NodeConfig& node, std::uint8_t network);
[[nodiscard]] const InterfaceConfig* find_interface(const ClusterConfig& config,
                                                    std::uint8_t network);

}  // namespace totem::config
