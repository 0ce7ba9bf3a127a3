// What the state directory tells about a configuration without a transport or secauth line.
//
// corosync 3 leaves a file ringid_<nodeid> there; corosync 2 names its file by address. totemd
// replaces that file, so it records the reading that it chose in a file of its own.
#pragma once

#include <string>
#include <string_view>

#include "totem/config/cluster_config.h"
#include "totem/config/load.h"
#include "totem/core/result.h"

namespace totem::host {

[[nodiscard]] config::History read_history(const std::string& state_directory);

// Durable on return; does nothing for History::kNone or when the choice is already recorded.
// The error is a line for the log.
[[nodiscard]] Result<void> record_history(const std::string& state_directory,
                                          config::History choice);

// config::parse() with the history of the state directory that the text names, below `root`.
[[nodiscard]] config::LoadResult parse_on_host(std::string_view text, std::string_view file_name,
                                               const std::string& root);

}  // namespace totem::host
