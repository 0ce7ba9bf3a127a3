// Who can send to whom, and which nodes that connects.
#pragma once

#include <vector>

#include "sim/model/nodes.h"

namespace sim {

// For each node, the nodes that its frames reach directly.
using Graph = std::vector<NodeMask>;

// No frame passes from a node of `from` to one of `to`.
struct OneWayCut {
    NodeMask from = 0;
    NodeMask to = 0;
};
using OneWayCuts = std::vector<OneWayCut>;

// All nodes reach each other, except through these cuts.
[[nodiscard]] Graph graph_with(std::uint32_t nodes, const OneWayCuts& cuts);
// For each node of `among`, those of `among` that a chain of two-way links connects it with, itself
// included. 0 for the other nodes.
[[nodiscard]] std::vector<NodeMask> components_of(const Graph& graph, NodeMask among);
// Whether `among` is one component.
[[nodiscard]] bool connects(const Graph& graph, NodeMask among);
[[nodiscard]] bool has_one_way_link(const Graph& graph);
// Whether any two nodes of a component have a two-way link, or a common neighbour.
[[nodiscard]] bool one_relay_suffices(const Graph& graph, const std::vector<NodeMask>& components);

}  // namespace sim
