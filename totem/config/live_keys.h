// The options that take effect when a client changes their key in the configuration map.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "totem/config/load.h"

namespace totem::config {

// True for those that corosync 3.1 applies, and for Quorate's own timers and quorum options.
[[nodiscard]] bool is_live_key(std::string_view name);

// As if the file of `running` had this value for a live key, or no line for it. The result is for
// examine(). What was assumed for a missing transport or secauth line stays.
[[nodiscard]] LoadResult with_live_key(const ClusterConfig& running, const std::string& name,
                                       const std::optional<std::string>& value);

}  // namespace totem::config
