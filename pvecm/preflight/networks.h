// Which networks `pvecm preflight` tests, and each machine's address on them.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "pvecm/preflight/survey.h"
#include "totem/core/result.h"

namespace pvecm::preflight {

// The first machine is always this one.
using Networks = totem::Result<std::vector<Network>>;

// `subnets` is "10.0.0.0/24,fd00::/64".
[[nodiscard]] Networks named_networks(std::span<const Machine> machines, std::string_view subnets);
// A machine that is not in the nodelist needs an address in the subnet of this one. Links that a
// witness among the machines is not on are left out.
[[nodiscard]] Networks cluster_networks(std::span<const Machine> machines,
                                        const totem::config::ResolvedConfig& cluster);
// For each interface of this machine, the first subnet in which all have different addresses.
[[nodiscard]] Networks shared_networks(std::span<const Machine> machines);

}  // namespace pvecm::preflight
