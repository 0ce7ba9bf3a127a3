// The values in the section quorum.device with which corosync-qdevice gives no vote. totemd only
// stores them, so they never keep it from starting.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "totem/config/cluster_config.h"

namespace totem::config {

struct DeviceMistake {
    std::uint32_t line = 0;
    std::string text;  // names the value, and the right spelling
};

// corosync-qdevice ignores the case of some words.
[[nodiscard]] std::string in_small_letters(std::string_view text);

[[nodiscard]] std::vector<DeviceMistake> device_mistakes(const ClusterConfig& config);

}  // namespace totem::config
