// --device: a cluster gets the quorum device that `pvecm qdevice setup` would give it.
#pragma once

#include <optional>
#include <string>

#include "sim/experiment/cluster.h"

namespace sim::ask {

// `text` is the cluster's corosync.conf, or empty if it has none. Returns why that cannot be done.
[[nodiscard]] std::optional<std::string> set_up_device(Cluster& cluster, const std::string& text);

}  // namespace sim::ask
