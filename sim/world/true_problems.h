// D3: which entries a node's list of problems must have and must not have, by the true state of
// the simulated nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "health/health.h"
#include "sim/node/sim_node.h"

namespace sim {

// Names the first entry of `list` that is missing or false. `self` is the node that made it.
[[nodiscard]] std::optional<std::string> wrong_entry(const health::Health& list, std::uint32_t self,
                                                     const SimNodes& nodes, const Options& options);

}  // namespace sim
