// Finds a file that seems to ask for sealing or quorum, but would run without it.
//
// A misspelt or misplaced option is normally a warning. For these two the result would be an open
// network or a split brain.
#pragma once

#include <optional>

#include "totem/config/cluster_config.h"
#include "totem/config/flatten.h"
#include "totem/config/problem.h"

namespace totem::config {

void check_misplaced_sealing(const FlatConfig& flat, const ClusterConfig& config, Report& report);

// The line that asks for quorum in a file without a provider. corosync starts with such a file, so
// totemd does too and logs an error. As a cluster's new file it is refused.
[[nodiscard]] std::optional<Warning> missing_provider(const ClusterConfig& config);

}  // namespace totem::config
