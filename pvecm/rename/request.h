// Request: the old and the new name of this node, and the names that it has in each place now.
// After an interrupted rename those differ, and that shows which steps are left.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "pvecm/command.h"
#include "pvecm/membership/node_list.h"
#include "totemctl/health/stored_names.h"

namespace pvecm::renaming {

struct Request {
    std::string from;  // empty if no name of the node differs from `to`
    std::string to;
    bool from_is_given = false;

    // Each of these names ends before its first dot.
    std::string host = {};    // of the running system
    std::string listed = {};  // in the cluster's corosync.conf; empty if it has none
    totemctl::health::StoredNames stored = {};

    // These two are absent on a node that is in no cluster.
    std::optional<View> view = {};
    std::optional<membership::ConfigFile> file = {};
    std::optional<std::uint32_t> position = {};  // of this node in the node list of `file`

    // `from` is empty unless the administrator gives it.
    [[nodiscard]] static totem::Result<Request> read(Context& context, const std::string& to,
                                                     const std::string& from);

    // Whether the next boot gives the node its new name everywhere but in /etc/pve.
    [[nodiscard]] bool boots_with_new_name() const {
        return stored.at_boot == to && (!position || listed == to);
    }
    // Whether the files under the new name are known to be this node's.
    [[nodiscard]] bool resumes() const {
        return from_is_given || !stored.staged.empty() || boots_with_new_name();
    }
    // The command that does this rename, whatever is done of it.
    [[nodiscard]] std::string command() const;
};

// This node's entry in a corosync.conf, or null.
[[nodiscard]] const totem::config::NodeConfig* own_entry(Context& context,
                                                         const totem::config::ClusterConfig& config,
                                                         const View& view);

}  // namespace pvecm::renaming
