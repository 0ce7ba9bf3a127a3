// This host's side of each network: local address, IPv6 scope, port and multicast group.
#pragma once

#include "totem/config/cluster_config.h"
#include "totem/config/problem.h"
#include "totem/config/resolve.h"

namespace totem::config {

// Fills resolved.links from resolved.nodes and resolved.local_index. Also completes the nodes'
// addresses: the local one where it comes from bindnetaddr, and the scope of link-local ones.
void resolve_links(const ClusterConfig& config, const HostFacts& facts, ResolvedConfig& resolved,
                   Report& report);

}  // namespace totem::config
