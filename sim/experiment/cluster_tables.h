// The parts of a scenario file that describe the cluster, and the naming of its nodes and networks.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/experiment/cluster.h"
#include "sim/scenario/toml_table.h"

namespace sim {

// From config, nodes, networks, [totem], [quorum] and [sites]. It has a node even after an error.
[[nodiscard]] Cluster read_cluster(const TomlTable& root);

// A node id, a word that find_nodes() knows, or a list of these. Empty after an error.
[[nodiscard]] NodeList read_node_list(const TomlTable& table, const TomlValue& value,
                                      const Cluster& cluster);
// Likewise; empty if the key is absent.
[[nodiscard]] NodeList read_node_list(const TomlTable& table, std::string_view key,
                                      const Cluster& cluster);
// The position of the link number that the key "network" gives.
[[nodiscard]] std::optional<std::uint32_t> read_network(const TomlTable& table,
                                                        const Cluster& cluster);

}  // namespace sim
