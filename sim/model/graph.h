// Who can send to whom, and which nodes that connects.
#pragma once

#include <vector>

#include "sim/model/schedule.h"

namespace sim {

// For each node, the nodes that its frames reach directly.
using Graph = std::vector<NodeMask>;

// All nodes reach each other, except through these cuts.
[[nodiscard]] Graph graph_with(std::uint32_t nodes, const Schedule& cuts);
// For each node of `among`, those of `among` that a chain of two-way links connects it with, itself
// included. 0 for the other nodes.
[[nodiscard]] std::vector<NodeMask> components_of(const Graph& graph, NodeMask among);
// Whether `among` is one component.
[[nodiscard]] bool connects(const Graph& graph, NodeMask among);

}  // namespace sim
