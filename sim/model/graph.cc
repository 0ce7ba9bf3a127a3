#include "sim/model/graph.h"

#include <algorithm>

#include "sim/model/network_state.h"

namespace sim {

namespace {

NodeMask two_way_neighbours(const Graph& graph, std::uint32_t node) {
    NodeMask neighbours = 0;
    for (std::uint32_t other = 0; other < graph.size(); ++other) {
        neighbours |= (graph[other] & mask_of(node)) != 0 ? mask_of(other) : 0;
    }
    return neighbours & graph[node];
}

NodeMask component_of(const Graph& graph, std::uint32_t start, NodeMask among) {
    NodeMask found = mask_of(start);
    for (NodeMask visited = 0; visited != found;) {
        const NodeMask open = found & ~visited;
        const std::uint32_t lowest = count_of(~open & (open - 1));
        visited |= mask_of(lowest);
        found |= two_way_neighbours(graph, lowest) & among;
    }
    return found;
}

}  // namespace

Graph graph_with(std::uint32_t nodes, const OneWayCuts& cuts) {
    Graph graph(nodes, all_nodes(nodes));
    for (const OneWayCut& cut : cuts) {
        for (std::uint32_t node = 0; node < nodes; ++node) {
            graph[node] &= (cut.from & mask_of(node)) != 0 ? ~cut.to : graph[node];
        }
    }
    return graph;
}

std::vector<NodeMask> components_of(const Graph& graph, NodeMask among) {
    std::vector<NodeMask> components(graph.size());
    for (std::uint32_t node = 0; node < graph.size(); ++node) {
        if ((among & mask_of(node)) == 0) {
            continue;
        }
        const auto known = std::ranges::find_if(
            components, [node](NodeMask each) { return (each & mask_of(node)) != 0; });
        components[node] = known != components.end() ? *known : component_of(graph, node, among);
    }
    return components;
}

bool has_one_way_link(const Graph& graph) {
    for (std::uint32_t node = 0; node < graph.size(); ++node) {
        if (two_way_neighbours(graph, node) != graph[node]) {
            return true;
        }
    }
    return false;
}

bool connects(const Graph& graph, NodeMask among) {
    return std::ranges::all_of(components_of(graph, among), [among](NodeMask component) {
        return component == 0 || component == among;
    });
}

bool one_relay_suffices(const Graph& graph, const std::vector<NodeMask>& components) {
    const auto count = static_cast<std::uint32_t>(graph.size());
    std::vector<NodeMask> near(count);
    for (const Direction pair : all_directions(1, count)) {
        const bool linked = (graph[pair.from] & components[pair.from] & mask_of(pair.to)) != 0 &&
                            (graph[pair.to] & mask_of(pair.from)) != 0;
        near[pair.from] |= mask_of(pair.from) | (linked ? mask_of(pair.to) : 0);
    }
    return std::ranges::all_of(all_directions(1, count), [&](Direction pair) {
        return (components[pair.from] & mask_of(pair.to)) == 0 ||
               (near[pair.from] & near[pair.to]) != 0;
    });
}

}  // namespace sim
