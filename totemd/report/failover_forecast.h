// `totemd --failover`: what a dead or paused node costs a cluster, on corosync and on totemd.
//
// It assumes that all nodes are up, and that the network's delay is small against the timers.
#pragma once

#include <string>

#include "totemd/configuration.h"
#include "totemd/options.h"

namespace totem::daemon {

[[nodiscard]] std::string failover_forecast(const Configuration& configuration,
                                            const AssumedClients& clients);

}  // namespace totem::daemon
