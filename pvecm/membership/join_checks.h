// What `pvecm add` checks on the joining node before anything is written.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/membership/node_list.h"
#include "pvecm/remote/remote_host.h"
#include "reconfig/change/layout.h"

namespace pvecm::membership {

using Problems = std::vector<std::string>;

// The member's answer to "cluster-info".
struct ClusterInfo {
    ConfigFile file;
    std::uint32_t member_id = 0;
    std::string release;
    std::int64_t clock_ahead_ms = 0;  // the member's, beyond what the round trip explains
    reconfig::change::Nodes offline = {};
    bool device_silent = false;
};
[[nodiscard]] Result<ClusterInfo> ask_cluster_info(RemoteHost& member);

// Signs that this node has, or had, a cluster or guests of its own.
[[nodiscard]] Problems old_state_problems(Context& context, bool keep_guests);
// Only the guests of those.
[[nodiscard]] Problems guest_problems(Context& context);
// Each address must be configured exactly once on this host.
[[nodiscard]] Problems address_problems(Context& context, const NewNode& node);
// Beside such a release, cfsd would be read-only. So -force does not help.
[[nodiscard]] bool is_too_old(const std::string& release);
// Whether a new node with release `own` can join through a member with release `member`. That is
// the same release, or the one before: a reinstalled node often has newer packages than the rest.
[[nodiscard]] bool can_join_through(const std::string& own, const std::string& member);
// Releases and clocks.
[[nodiscard]] Problems cluster_problems(const ClusterInfo& cluster, const std::string& member);
// What would keep the cluster's quorum device from following the new node list.
[[nodiscard]] Problems device_problems(Context& context, const ClusterInfo& cluster,
                                       const NewNode& node);
// Runs the step "probe" with the member. `config` is the file with this node in it.
[[nodiscard]] Problems network_problems(RemoteHost& member, std::uint32_t member_id,
                                        const totem::config::ResolvedConfig& config);

// For the cluster's first network: the host name's address, unless another address of this host
// shares a subnet with the member and that one does not. A witness with any address needs none.
[[nodiscard]] Result<void> add_default_address(Context& context, const ClusterInfo& cluster,
                                               NewNode& node);

// The error for `problems`. With `force` they are printed as warnings instead.
[[nodiscard]] Result<void> judge(Context& context, const Problems& problems, bool force);

}  // namespace pvecm::membership
