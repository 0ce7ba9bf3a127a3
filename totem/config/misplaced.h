// Refuses a file that seems to ask for quorum or sealing, but would run without it.
//
// A misspelt or misplaced option is normally a warning. For these two the result would be a split
// brain or an open network, so it is an error.
#pragma once

#include "totem/config/cluster_config.h"
#include "totem/config/flatten.h"
#include "totem/config/problem.h"

namespace totem::config {

void check_misplaced(const FlatConfig& flat, const ClusterConfig& config, Report& report);

}  // namespace totem::config
