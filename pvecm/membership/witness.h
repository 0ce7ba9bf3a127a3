// A witness: a member without Proxmox VE, which holds the files and no guests.
//
// It joins as any node does (join.h). This is what differs, on both sides, with one more request:
//
//   witness        name, step "check": fails unless the cluster can take it as a witness
//                  name, step "joined": fits the quorum device, and warns where the name does not
//                  resolve. The member does that, since the nodes' ssh need not trust a witness
#pragma once

#include <string>
#include <vector>

#include "pvecm/command.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/remote/remote_host.h"
#include "totem/config/problem.h"

namespace pvecm::membership {

// On the joining node.
[[nodiscard]] Result<void> check_may_be_witness(const Context& context, const NewNode& node,
                                                bool keep_guests);
[[nodiscard]] Result<void> confirm_trust(Context& context);
void announce_witness(Context& context, RemoteHost& member, const std::string& name);
// Whether it can be a witness, or else a node, of the member's cluster.
[[nodiscard]] Result<void> check_role(const Context& context, RemoteHost& member,
                                      const NewNode& node);
// On knet, gives a witness its first address on each link for which it has none.
void repeat_first_address(const totem::config::ClusterConfig& config, NewNode& node);

// On the member.
[[nodiscard]] Result<void> check_witness_may_join(Context& context, const std::string& name);
[[nodiscard]] Reply answer_witness(Context& context, const Message& request, Channel& caller);
// Writes down this node's files_follow_quorum, since a witness has another default.
void keep_follow_quorum(const Context& context, totem::config::ConfigEditor& editor);

// If this node is a witness, makes nodes/NAME/pve-ssl.pem. Proxmox's page Cluster reads that file
// of every listed node.
[[nodiscard]] Result<void> make_witness_certificate(Context& context, const std::string& name);

// The directory names of the witnesses in that corosync.conf.
[[nodiscard]] std::vector<std::string> witnesses_in(const std::string& text);
// Marks on nodes that have guests, marks that are dropped, and a missing files_follow_quorum. The
// guests of witnesses that `accepted` has too are not looked for.
[[nodiscard]] std::vector<totem::config::Problem> witness_problems(const Context& context,
                                                                   const std::string& text,
                                                                   const std::string& file_name,
                                                                   const std::string& accepted);

}  // namespace pvecm::membership
