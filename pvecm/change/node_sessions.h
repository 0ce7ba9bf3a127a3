// NodeSessions: a session with pvecm on every node of the cluster, this one first.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/remote/remote_host.h"
#include "reconfig/change/layout.h"

namespace pvecm {

// The cluster as this node's file and ring daemon show it.
struct ClusterNodes {
    totem::config::ClusterConfig config;
    std::vector<totem::config::ResolvedNode> nodes;  // this one first
    reconfig::change::Nodes offline;

    [[nodiscard]] static totem::Result<ClusterNodes> read(Context& context);
};

// This node's corosync.conf.
[[nodiscard]] totem::Result<totem::config::ClusterConfig> installed_config(Context& context);

// The name of the listed node that a host name or address stands for; otherwise `target` itself.
[[nodiscard]] std::string node_name_of(Context& context, const std::string& target);

// Tries each of the node's login_targets().
[[nodiscard]] totem::Result<RemoteHost> log_in_anywhere(Context& context,
                                                        const totem::config::ResolvedNode& node);

struct MemberLogin {
    std::string network = {};  // see NodeSessions::open()
    bool key_only = false;     // ssh asks nothing
};
// A session with one of the cluster's nodes, which may be this one.
[[nodiscard]] totem::Result<RemoteHost> log_in_to_member(Context& context,
                                                         const ClusterNodes& cluster,
                                                         const totem::config::ResolvedNode& node,
                                                         const MemberLogin& login);

class NodeSessions {
  public:
    // Logs in with the caller's ssh: to a node's address in `network` (a CIDR) if that is given,
    // otherwise to the first of its login_targets() that leads to it.
    [[nodiscard]] static totem::Result<NodeSessions> open(Context& context,
                                                          const ClusterNodes& cluster,
                                                          const std::string& network = {});

    [[nodiscard]] std::vector<RemoteHost>& hosts() { return hosts_; }
    // One node after the other, until the first error.
    [[nodiscard]] totem::Result<std::vector<Message>> call_all(
        std::string_view request, const Message& arguments = {},
        std::chrono::milliseconds timeout = RemoteHost::kReplyTimeout);

  private:
    std::vector<RemoteHost> hosts_;
};

// Requests that `pvecm remote` answers. Those for the key and the quorum device have a field
// "step".
[[nodiscard]] Reply answer_node_identity(Context& context, const Message& request, Channel& caller);
[[nodiscard]] Reply answer_key_step(Context& context, const Message& request, Channel& caller);
[[nodiscard]] Reply answer_qdevice_step(Context& context, const Message& request, Channel& caller);

}  // namespace pvecm
