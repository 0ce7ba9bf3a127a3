// Changing the node list of the running cluster, from one of its members.
#pragma once

#include <cstdint>
#include <string>

#include "pvecm/command.h"
#include "pvecm/membership/node_directory.h"
#include "totem/config/cluster_config.h"

namespace pvecm::membership {

[[nodiscard]] std::string not_in_cluster_text(const Context& context);
// The ring daemon's view; an error if this node is in no cluster.
[[nodiscard]] Result<View> view_of_cluster(Context& context);
[[nodiscard]] bool is_member(const View& view, std::uint32_t id);

struct ConfigFile {
    std::string text;
    totem::config::ClusterConfig config;
};
[[nodiscard]] Result<ConfigFile> parse_config(std::string text);
// The cluster's corosync.conf, read without a lock.
[[nodiscard]] Result<ConfigFile> read_shared_config(const Context& context);

struct Removal {
    std::string node;  // a name or an address
    // The node is known to be off, so the expected votes may be lowered if only it is missing.
    bool is_off = false;
    bool remove_directory = false;
    std::string given = {};  // what the administrator has called the node
};

// Whether the cluster lacks quorum, only this node is missing, and the others have a vote.
[[nodiscard]] bool only_missing_node(const View& view, std::uint32_t id);

// The subject of remove_node()'s StagedChange.
[[nodiscard]] std::string removal_subject(const std::string& node);

// Takes the node off the list, ends its ring daemon if it is another node's, and waits until the
// rest has reloaded. A node that is not listed is no error, so an interrupted call can be repeated.
[[nodiscard]] Result<void> remove_node(Context& context, const Removal& removal);

}  // namespace pvecm::membership
