// `pvecm add HOST` joins this node to HOST's cluster. `pvecm addnode NODE`, on a member, only lists
// a node.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <ostream>
#include <utility>

#include "pvecm/change/device_repair.h"
#include "pvecm/commands/all.h"
#include "pvecm/local_lock.h"
#include "pvecm/membership/join.h"
#include "pvecm/membership/sponsor.h"
#include "pvecm/network_options.h"
#include "pvecm/proxmox/proxmox.h"
#include "pvecm/sleep/sleep_change.h"

namespace pvecm {

namespace {

using membership::exit_status;

Result<membership::NewNode> node_of_options(std::string name, const Values& values) {
    auto addresses = given_addresses(values);
    if (!addresses) {
        return std::unexpected{addresses.error()};
    }
    const auto number = [&](const char* option) {
        return values.find(option) != nullptr ? std::optional{values.number(option)} : std::nullopt;
    };
    return membership::NewNode{std::move(name),          number("nodeid"),
                               number("votes"),          std::move(*addresses),
                               given_priorities(values), values.flag("witness")};
}

// Proxmox's own join knows nothing of a quorum device.
int after_proxmox_join(Context& context, int status) {
    if (status == kDone) {
        fit_device_to_nodes(context, context.out, FreshJoin{});
    }
    return status;
}

int run_add(Context& context, const Values& values) {
    const bool json = values.flag("json");
    const std::string fingerprint =
        values.find("fingerprint") != nullptr ? values.text("fingerprint") : "";
    const bool keep_guests = values.flag("keep-guests");
    // Proxmox's join over HTTPS keeps no guests, but only it can check a certificate.
    const bool needs_ssh = json || keep_guests || values.flag("use_ssh") ||
                           values.flag("witness") || Login::is_ssh_fingerprint(fingerprint);
    const auto proxmox = needs_ssh ? std::nullopt : Proxmox::of(context);
    if (proxmox && !fingerprint.empty()) {
        return after_proxmox_join(context, proxmox->add(values, context.err));
    }
    auto answers =
        proxmox ? dialog::take_login_answers(context.caller, dialog::kShortSilence) : std::nullopt;
    if (const auto named = membership::check_host_name(context); !named) {
        return exit_status(context, named);
    }
    const auto node = node_of_options(membership::local_node_name(context), values);
    const auto lock = node ? LocalLock::take(context.lock_path) : std::unexpected{node.error()};
    if (!lock) {
        return exit_status(context, std::unexpected{lock.error()});
    }
    std::ostream& steps = json ? context.err : context.out;
    membership::Join join(
        context,
        {values.text("hostname"), *node, values.flag("force"), fingerprint, keep_guests,
         !json && !values.flag("yes"), answers.has_value(), values.flag("yes")},
        steps);
    auto done = join.run();
    if (proxmox && join.lacks_only_trust()) {
        answers =
            answers ? answers : dialog::take_login_answers(context.caller, dialog::kLongSilence);
        if (answers) {
            context.out
                << "ssh cannot log in with a key, so Proxmox's own join takes the password.\n"
                << std::flush;
            return after_proxmox_join(context, proxmox->add(values, context.err, answers));
        }
    }
    done = done ? fit_keeper_votes(context, steps, totem::NodeId{join.node_id()}) : done;
    if (done && json) {
        const nlohmann::json result{
            {"cluster", join.cluster_name()}, {"name", node->name}, {"nodeid", join.node_id()}};
        context.out << result.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) << '\n';
    }
    return exit_status(context, done);
}

int run_addnode(Context& context, const Values& values) {
    auto node = node_of_options(values.text("node"), values);
    if (!node) {
        return exit_status(context, std::unexpected{node.error()});
    }
    if (node->addresses.empty() || values.find("ring1_addr") != nullptr) {
        const auto* address = values.find("new_node_ip");
        node->addresses.emplace(0, address != nullptr ? *address : node->name);
    }
    return exit_status(context, membership::add_node(context, *node, values.flag("force")));
}

// The options of both commands, with `own` in their places.
std::vector<Parameter> options_of_new_node(std::vector<Parameter> own) {
    for (const char* link :
         {"link0", "link1", "link2", "link3", "link4", "link5", "link6", "link7"}) {
        own.push_back({link, Format::kLink, "Address of the new node on that network."});
    }
    own.push_back(
        {"nodeid", Format::kInteger, "The new node's id. The default is the lowest free one.", 1});
    own.push_back({"ring0_addr", Format::kAddress, "The same as link0."});
    own.push_back({"ring1_addr", Format::kAddress, "The same as link1."});
    own.push_back({"votes", Format::kInteger, "The new node's votes. The default is 1."});
    std::ranges::sort(own, {}, &Parameter::name);
    return own;
}

}  // namespace

Command add_command() {
    return {
        "add",
        "Join this node to a cluster. Its files in /etc/pve are backed up and replaced.",
        {.arguments = {{"hostname", Format::kAddress, "A node of the cluster, for ssh."}},
         .options = options_of_new_node(
             {{"fingerprint", Format::kText,
               "The fingerprint of the cluster node's ssh host key (SHA256:...), or on Proxmox VE "
               "that of its certificate."},
              {"force", Format::kFlag,
               "Join even if checks fail, or if the cluster already lists this node."},
              {"json", Format::kFlag, "Print the result as JSON, and the steps on stderr."},
              {"keep-guests", Format::kFlag,
               "Take this node's guests along, with their firewall rules and storages. For "
               "example: pvecm add pve1 -keep-guests"},
              {"use_ssh", Format::kFlag, "Join over ssh, and never through Proxmox's own join."},
              {"witness", Format::kFlag,
               "Join as a witness: a machine without Proxmox VE that has a vote and all files, but "
               "no guests. Give only the links that it is on."},
              {"yes", Format::kFlag,
               "With -keep-guests or -witness, do not ask for confirmation."}})},
        run_add};
}

Command addnode_command() {
    return {
        "addnode",
        "Only enter a node in the node list. To join one, run pvecm add on it.",
        {.arguments = {{"node", Format::kNodeName, "The name of the new node."}},
         .options = options_of_new_node(
             {{"apiversion", Format::kInteger, "Ignored."},
              {"force", Format::kFlag,
               "Succeed even if the node is already listed with the same values."},
              {"new_node_ip", Format::kAddress, "The new node's address, if no link is given."}})},
        run_addnode};
}

}  // namespace pvecm
