// The member's side of `pvecm add`: the requests with which it answers the joining node.
//
//   cluster-info   -> config, nodeid, time (ms since 1970), release, offline:ID for each node
//                  that is no member, and device_silent unless a device votes for all members
//   join           name, nodeid, votes, ringN, witness, hides_witnesses, resume, force -> config
//                  (as it will be), nodeid, listed. Writes nothing, but holds the lock for these:
//     probe          token -> silent (the digits of the networks on which nothing arrived)
//     commit         -> config, key, and the certificates of a quorum device that votes. The node
//                    is listed, and the members have reloaded
//     done           releases the lock, as does the end of the session
//   withdraw       name: removes a node whose join failed, and whose daemons are stopped
#pragma once

#include <string>

#include "pvecm/command.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/remote/remote_host.h"
#include "totem/config/resolve.h"

namespace pvecm::membership {

[[nodiscard]] Reply answer_cluster_info(Context& context, const Message& request, Channel& caller);
[[nodiscard]] Reply answer_join(Context& context, const Message& request, Channel& caller);
[[nodiscard]] Reply answer_withdraw(Context& context, const Message& request, Channel& caller);

// `pvecm addnode`: a join without a joining node.
[[nodiscard]] Result<void> add_node(Context& context, const NewNode& node, bool force);

// What both sides need.
[[nodiscard]] Message to_message(const NewNode& node);
[[nodiscard]] std::string release_of_pvecm();
[[nodiscard]] std::int64_t clock_milliseconds();
// Empty if the cluster uses no key file.
[[nodiscard]] std::string key_path_of(const Context& context,
                                      const totem::config::ClusterConfig& config);
// What totemd would run with on this host, or the problems that would keep it from starting.
[[nodiscard]] Result<totem::config::ResolvedConfig> resolve_here(Context& context,
                                                                 const std::string& text);

}  // namespace pvecm::membership
