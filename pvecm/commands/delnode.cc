// `pvecm delnode NODE` removes another node from the cluster.
#include <algorithm>
#include <filesystem>
#include <ostream>
#include <system_error>

#include "pvecm/change/device_repair.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/commands/all.h"
#include "pvecm/guests/text.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/membership/node_list.h"
#include "pvecm/rename/mentions.h"
#include "pvecm/rename/node_files.h"
#include "pvecm/rename/places.h"
#include "totem/config/device.h"
#include "totem/core/text.h"

namespace pvecm {

namespace membership {
namespace {

bool has_directory(const Context& context, const std::string& name) {
    std::error_code ignored;
    return is_node_name(name) && std::filesystem::exists(node_directory(context, name), ignored);
}

bool wants_directory_removed(Context& context, const Values& values, const std::string& name) {
    if (values.find("purge") != nullptr || !has_directory(context, name)) {
        return values.flag("purge");
    }
    const std::size_t files = count_node_files(context, name);
    std::string what = totem::text("{} with its {}{}", node_directory(context, name).string(),
                                   files, files == 1 ? " file" : " files");
    if (const guests::Lines ids = renaming::guests_of_node(context, name); !ids.empty()) {
        what += std::string(", including the configuration of the ") +
                (ids.size() == 1 ? "guest " : "guests ") + totem::joined(ids);
    }
    const auto answer = values.flag("yes") ? dialog::Answer::kNone
                                           : dialog::ask(context, {"Also delete " + what + '?'});
    if (answer == dialog::Answer::kNone && files != 0) {
        context.err << "keeping " << what << ". To delete it: pvecm delnode " << name
                    << " -purge\n";
    }
    return answer == dialog::Answer::kYes;
}

Result<void> confirm_is_off(Context& context, const Values& values, const std::string& name) {
    if (values.flag("yes") ||
        dialog::agrees(context,
                       {"The cluster has no quorum without " + name +
                        ". If that node is only cut off, both sides may act "
                        "independently.\nIs it switched off, or has it run 'pvecm leave'?"})) {
        return {};
    }
    return std::unexpected{
        "cluster not ready - no quorum?\nIf " + name +
        " is switched off, or has run 'pvecm leave', remove it with: pvecm delnode " + name +
        " -yes"};
}

// A removed node that only reaches qnetd blocks its vote. Scripts expect no question here.
bool agrees_beside_device(Context& context, const Values& values,
                          const totem::config::ClusterConfig& config, const std::string& name) {
    return values.flag("yes") || context.caller.kind != dialog::Caller::Kind::kTerminal ||
           device_kind(config) != totem::config::DeviceKind::kFfsplit ||
           has_paused_device(config) ||
           dialog::agrees(context, {"If " + name +
                                    " is only cut off and still reaches qnetd, the QDevice stops "
                                    "voting for the other nodes, and they can lose quorum.\nIs it "
                                    "switched off, or has it run 'pvecm leave'?"});
}

// A node is often removed only to be installed again, and one that joins through Proxmox's web
// interface would lack the device's vote. So the device resumes only if a person agrees.
bool keeps_device_paused(Context& context, const Values& values) {
    const auto nodes = nodes_of_resumed_device(context);
    if (!nodes) {
        return false;
    }
    if (values.flag("yes") || context.caller.kind != dialog::Caller::Kind::kTerminal) {
        return true;
    }
    const std::string question = totem::text(
        "The QDevice is paused. With its vote, the {} nodes that remain survive one more failure.\n"
        "Answer no if a node is about to join through Proxmox's web interface. That node would "
        "lack the vote until you run 'pvecm qdevice repair', and could lose quorum when another "
        "node stops.\n"
        "Resume the QDevice?",
        *nodes);
    return !dialog::agrees(context, {question});
}

enum class Listing : std::uint8_t { kAll, kReplication, kRest };

// Nothing is edited: without its last node, a storage or job would apply to all nodes, and a
// replacement often gets the same name.
void list_mentions(Context& context, const std::string& node, Listing listing) {
    const std::string name(renaming::short_name(node));
    if (!is_node_name(name) || totem::config::IpAddress::parse(node)) {
        return;
    }
    auto mentions = renaming::find_mentions(context, name);
    std::erase_if(mentions, [&](const renaming::Mention& one) {
        return listing ==
               (one.place->path == "replication.cfg" ? Listing::kRest : Listing::kReplication);
    });
    context.err << renaming::mentions_text(
        listing == Listing::kReplication
            ? "These replication jobs name " + name +
                  ". 'pvesr delete ID' needs their target; without it, add --force:"
            : "These lines still name " + name + ". Edit them, unless a new node gets that name:",
        mentions);
}

std::string not_known(const std::string& name) {
    return "Node/IP: " + name + " is not a known host of the cluster.";
}

std::string not_known_but(const std::string& name, const totem::config::NodeConfig& listed) {
    return not_known(name) + " The node list has " + listed.name + "; give that name.";
}

// Such a node's directory has its short name, and must not pass for that of a removed node.
Result<void> check_not_listed_with_domain(const totem::config::ClusterConfig& config,
                                          const std::string& name) {
    const auto node = std::ranges::find_if(config.nodes, [&](const auto& listed) {
        return renaming::short_name(listed.name) == name;
    });
    return node == config.nodes.end() ? Result<void>{}
                                      : std::unexpected{not_known_but(name, *node)};
}

// The listed node whose name differs only in its domain or case. The files' lines mean that node.
const totem::config::NodeConfig* find_namesake(const totem::config::ClusterConfig& config,
                                               const std::string& name) {
    const auto node = std::ranges::find_if(config.nodes, [&](const auto& listed) {
        return renaming::same_host_name(renaming::short_name(listed.name),
                                        renaming::short_name(name));
    });
    return node == config.nodes.end() || totem::config::IpAddress::parse(name) ? nullptr : &*node;
}

std::string refuse_unknown(Context& context, const totem::config::ClusterConfig& config,
                           const std::string& name) {
    if (const auto* namesake = find_namesake(config, name)) {
        return not_known_but(name, *namesake);
    }
    list_mentions(context, name, Listing::kAll);
    return not_known(name);
}

void list_mentions_after_removal(Context& context, const totem::config::ClusterConfig& before,
                                 const std::string& name, bool was_listed) {
    if (was_listed) {
        list_mentions(context, name, Listing::kRest);
    } else if (find_namesake(before, name) == nullptr) {
        list_mentions(context, name, Listing::kAll);
    }
}

std::string name_or(const totem::config::NodeConfig* node, const std::string& given) {
    return node != nullptr && !node->name.empty() ? node->name : given;
}

Result<void> delete_node(Context& context, const Values& values) {
    const auto view = view_of_cluster(context);
    const auto file = view ? read_shared_config(context) : std::unexpected{view.error()};
    if (!file) {
        return std::unexpected{file.error()};
    }
    const std::string& given = values.text("node");
    const auto* node = find_node(file->config, given);
    const std::uint32_t id = node != nullptr ? id_of(context.host, file->config, *node) : 0;
    const std::string name = name_or(node, given);
    if (totem::NodeId{id} == view->self || name == local_node_name(context)) {
        return std::unexpected{
            "Cannot delete myself from cluster!\nUse 'pvecm leave', or run this on another node"};
    }
    auto done = node == nullptr ? check_not_listed_with_domain(file->config, name) : Result<void>{};
    if (!done) {
        return done;
    }
    // What a node that left, or an interrupted run, may have left behind.
    const bool remains = has_directory(context, name) ||
                         StagedChange::was_interrupted(context, removal_subject(given)) ||
                         std::ranges::contains(view->listed, name, &ListedNode::name);
    if (node == nullptr && !remains) {
        return std::unexpected{refuse_unknown(context, file->config, given)};
    }
    if (node != nullptr) {
        list_mentions(context, name, Listing::kReplication);
    }
    const bool is_off = node != nullptr && only_missing_node(*view, id);
    done = is_off ? confirm_is_off(context, values, name) : done;
    if (!done) {
        return done;
    }
    if (!is_off && node != nullptr && !is_member(*view, id) &&
        !agrees_beside_device(context, values, file->config, name)) {
        return std::unexpected{"nothing was changed"};
    }
    const bool purge = wants_directory_removed(context, values, name);
    if (done = remove_node(context, {name, is_off, purge, given}); !done) {
        return done;
    }
    if (keeps_device_paused(context, values)) {
        context.out << "The QDevice stays paused. To resume it, run: pvecm qdevice repair\n";
    } else {
        fit_device_to_nodes(context, context.out);
    }
    list_mentions_after_removal(context, file->config, name, node != nullptr);
    return {};
}

int run_delnode(Context& context, const Values& values) {
    return exit_status(context, delete_node(context, values));
}

}  // namespace
}  // namespace membership

Command delnode_command() {
    return {"delnode",
            "Remove another node from the cluster.",
            {.arguments = {{"node", Format::kAddress, "The name or an address of the node."}},
             .options =
                 {{"purge", Format::kFlag, "Also delete /etc/pve/nodes/NODE."},
                  {"yes", Format::kFlag,
                   "Do not ask for confirmation. If the cluster has no quorum without the node to "
                   "be removed, you confirm with this option that the node is switched off, or has "
                   "run pvecm leave."}}},
            membership::run_delnode};
}

}  // namespace pvecm
