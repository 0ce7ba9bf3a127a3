// What `pvecm qdevice setup` writes into corosync.conf. `totem-sim --device` makes the same edit.
//
// `config` has the values of the text that `editor` started from.
#pragma once

#include <cstdint>
#include <string>

#include "totem/config/cluster_config.h"
#include "totem/config/editor.h"

namespace reconfig::edit {

// Whether the setup only renews the host and the certificates of a paused device.
[[nodiscard]] bool device_stays_paused(const totem::config::ClusterConfig& config);

// The settings that the setup does not decide stay.
void set_device(totem::config::ConfigEditor& editor, const totem::config::ClusterConfig& config,
                const std::string& host);

// An explicit expected_votes includes the device's votes, and changes with them.
void expect_device_votes(totem::config::ConfigEditor& editor,
                         const totem::config::ClusterConfig& config, std::uint32_t votes);

}  // namespace reconfig::edit
