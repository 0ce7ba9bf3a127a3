// Which node of the list this host is.
//
// Source: config.md 10 ("For us": the address first, then the name).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "totem/config/problem.h"
#include "totem/config/resolve.h"

namespace totem::config {

struct LocalNode {
    std::optional<std::size_t> index;  // in the nodes that were searched
    bool absent = false;               // no node is this host (rather than several)
};

// Problems and warnings go to `report`.
[[nodiscard]] LocalNode find_local_node(const ClusterConfig& config,
                                        const std::vector<ResolvedNode>& nodes,
                                        const HostFacts& facts, const ResolveOptions& options,
                                        Report& report);

// The address is one of this host's.
[[nodiscard]] bool is_local_address(const HostFacts& facts, const IpAddress& address);

// This host's address for a bindnetaddr: that address itself, or else the first in its subnet.
[[nodiscard]] std::optional<IpAddress> local_address_in(const HostFacts& facts,
                                                        const IpAddress& subnet);

// The lines of a nodelist with this host in it, for a file that has none.
[[nodiscard]] std::vector<std::string> nodelist_to_add(const ClusterConfig& config,
                                                       const HostFacts& facts);

}  // namespace totem::config
