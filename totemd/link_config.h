// From the configuration to what the link, the seal and the process are told.
#pragma once

#include <string>
#include <vector>

#include "totem/knet/config.h"
#include "totem/link/config.h"
#include "totem/net/networks.h"
#include "totem/process/process.h"
#include "totemd/configuration.h"

namespace totem::daemon {

[[nodiscard]] std::vector<net::LinkConfig> link_configs(const config::ResolvedConfig& resolved);
// Without the compression model, the protection and the incarnation.
[[nodiscard]] knet::Config knet_config(const Configuration& configuration);
// `networks` has been opened from the same configuration. `protection` counts only on knet.
[[nodiscard]] link::Config link_layer_config(const Configuration& configuration,
                                             const net::Networks& networks,
                                             const knet::Protection& protection);
[[nodiscard]] std::vector<NodeId> node_ids(const config::ResolvedConfig& resolved);
[[nodiscard]] process::Scheduling scheduling_of(const config::ClusterConfig& cluster);

// A configuration of the link layer in which only the timers are set.
[[nodiscard]] link::Config layer_timers(const Configuration& configuration);

}  // namespace totem::daemon
