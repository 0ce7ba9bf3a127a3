// The text of a simulated corosync.conf. The daemons' cores read and edit it with the real parser.
#pragma once

#include <cstdint>
#include <string>

#include "sim/model/cluster_config.h"
#include "sim/model/options.h"

namespace sim {

// `edit` tells apart files that differ only in an option that the simulator does not model.
[[nodiscard]] std::string config_text(const ClusterConfig& config, std::uint32_t edit);
[[nodiscard]] ClusterConfig config_in(const std::string& text, const Options& options);

}  // namespace sim
