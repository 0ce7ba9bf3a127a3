// Asks systemd whether the order of the units on the disk has a cycle through one of the daemons.
// At boot it would break that by leaving a unit out.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "health/host_facts.h"

namespace totemctl::health {

// Empty if systemd's check does not end.
[[nodiscard]] std::optional<::health::CycleFacts> probe_ordering_cycle();

// The units of the first such cycle in the output of `systemd-analyze verify`, each ordered after
// the next. Empty if there is none.
[[nodiscard]] std::vector<std::string> cycle_in(const std::string& output);

}  // namespace totemctl::health
