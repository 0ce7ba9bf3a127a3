// What the kernel tells about the current boot of this machine.
#pragma once

#include <chrono>
#include <string>

namespace totem::host {

// Differs after each boot. Empty if /proc is not mounted.
[[nodiscard]] std::string boot_id();
[[nodiscard]] std::chrono::milliseconds uptime();

}  // namespace totem::host
