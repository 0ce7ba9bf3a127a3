// What the simulator leaves out of a corosync.conf, in sentences for the user.
#pragma once

#include <string>
#include <vector>

#include "totem/config/load.h"

namespace sim {

// `loaded` must have a config.
[[nodiscard]] std::vector<std::string> omissions(const totem::config::LoadResult& loaded);
// Those of them that are about the model of the quorum device.
[[nodiscard]] std::vector<std::string> device_notes(const totem::config::ClusterConfig& file);

}  // namespace sim
