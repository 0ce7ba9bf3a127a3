// What this host's corosync.conf says, and the files that go with it.
#pragma once

#include <string>

#include "health/facts.h"
#include "totem/config/cluster_config.h"
#include "totemctl/health/sources.h"

namespace totemctl::health {

// The warning of `config check` about the line expected_votes; empty if there is none.
[[nodiscard]] std::string expected_votes_warning(const totem::config::ClusterConfig& file);

// Needs the path of the file in `config`.
void read_key_facts(const totem::config::ClusterConfig& file, ::health::ConfigFacts& config);

// The node that has the name or an address of qnetd's host in this file; null if there is none.
[[nodiscard]] const totem::config::NodeConfig* node_with_qnetd(
    const totem::config::ClusterConfig& file);
// What any file says of its quorum device. It leaves out the certificates.
[[nodiscard]] ::health::DeviceFacts device_in(const totem::config::ClusterConfig& file);
// Fills facts.device. The ring daemon's `keys` say whether the device is paused now. Needs the path
// of the file in facts.config.
void read_device_facts(const totem::config::ClusterConfig& file, const Keys& keys,
                       ::health::Facts& facts);

}  // namespace totemctl::health
