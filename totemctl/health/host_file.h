// What this host's corosync.conf says by itself, whatever the daemons run with.
#pragma once

#include <string>

#include "health/facts.h"
#include "totem/config/cluster_config.h"

namespace totemctl::health {

// The warning of `config check` about the line expected_votes; empty if there is none.
[[nodiscard]] std::string expected_votes_warning(const totem::config::ClusterConfig& file);

// Needs the path of the file in `config`.
void read_key_facts(const totem::config::ClusterConfig& file, ::health::ConfigFacts& config);

}  // namespace totemctl::health
