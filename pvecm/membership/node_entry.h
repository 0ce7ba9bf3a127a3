// A node's entry in the node list: whether a new one fits, and the edits that add or remove one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "pvecm/host.h"
#include "totem/config/cluster_config.h"
#include "totem/config/editor.h"
#include "totem/core/result.h"

namespace pvecm::membership {

struct NewNode {
    std::string name;
    std::optional<std::uint32_t> id = {};              // default: the lowest free one
    std::optional<std::uint32_t> votes = {};           // default: 1
    std::map<unsigned, std::string> addresses = {};    // by network; numeric or host names
    std::map<unsigned, std::uint8_t> priorities = {};  // by network, where the options give one
    bool witness = false;
};

struct Placement {
    std::uint32_t id = 0;
    bool listed = false;  // the list has this very entry already
};

// The entry whose addresses show the cluster's networks: that of `preferred` or the first, but no
// witness's if there is another. The list must not be empty.
[[nodiscard]] const totem::config::NodeConfig& model_entry(
    const totem::config::ClusterConfig& config, std::uint32_t preferred = 0);

// Where `node` goes in the list. `accept_listed` allows a node that is listed with the same values.
[[nodiscard]] totem::Result<Placement> place_node(Host& host,
                                                  const totem::config::ClusterConfig& config,
                                                  const NewNode& node, bool accept_listed);

// A line for each of the node's priorities that differs from the cluster's, which all nodes share.
[[nodiscard]] std::string ignored_priorities(const totem::config::ClusterConfig& config,
                                             const NewNode& node);

// Whether the file runs on knet without a transport line. What a missing line means depends on the
// state directory, and a joining node has another one.
[[nodiscard]] bool assumes_knet(const totem::config::ClusterConfig& config);

// Both also adjust quorum.expected_votes and quorum.two_node, where the file has them.
void add_entry(totem::config::ConfigEditor& editor, const totem::config::ClusterConfig& config,
               const NewNode& node, std::uint32_t id);
void remove_entry(totem::config::ConfigEditor& editor, const totem::config::ClusterConfig& config,
                  const totem::config::NodeConfig& node);

// The node with this name, or else with this address; nullptr if there is none.
[[nodiscard]] const totem::config::NodeConfig* find_node(const totem::config::ClusterConfig& config,
                                                         const std::string& name_or_address);
// The directory names of the listed nodes that have no address of this host.
[[nodiscard]] std::set<std::string> other_nodes(Host& host,
                                                const totem::config::ClusterConfig& config);
// Its nodeid, or the id that follows from its IPv4 address.
[[nodiscard]] std::uint32_t id_of(Host& host, const totem::config::ClusterConfig& config,
                                  const totem::config::NodeConfig& node);

}  // namespace pvecm::membership
