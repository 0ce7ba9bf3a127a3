// --device: a cluster gets the quorum device that `pvecm qdevice setup` would give it.
#pragma once

#include <string>

#include "sim/experiment/cluster.h"
#include "totem/core/result.h"

namespace sim::ask {

// `text` is the cluster's corosync.conf, or empty if it has none.
[[nodiscard]] totem::Result<void> set_up_device(Cluster& cluster, const std::string& text);

}  // namespace sim::ask
