// Tests whether UDP passes between two nodes, on the addresses and ports that the ring will use.
//
// Both nodes run it at once with the same token. It uses raw sockets, because a member's ring
// daemon holds the port; they see a datagram only after the host's firewall has accepted it. That
// daemon receives the probes too, and drops them.
#pragma once

#include <string>
#include <vector>

#include "totem/config/resolve.h"
#include "totem/core/result.h"

namespace pvecm::membership {

// The numbers of the networks on which nothing arrived from `peer` within two seconds. Those on
// which a witness repeats one address are one path, which is as good as the best of them.
[[nodiscard]] totem::Result<std::vector<unsigned>> silent_networks(
    const totem::config::ResolvedConfig& config, totem::NodeId peer, const std::string& token);

}  // namespace pvecm::membership
