#include "pvecm/membership/witness.h"

#include <algorithm>
#include <filesystem>
#include <ostream>
#include <system_error>

#include "pvecm/cfsd.h"
#include "pvecm/change/device_repair.h"
#include "pvecm/config_change.h"
#include "pvecm/conflict/file_writer.h"
#include "pvecm/membership/node_list.h"
#include "pvecm/rename/mentions.h"
#include "pvecm/rename/node_files.h"
#include "pvecm/sleep/preview.h"
#include "pvecm/sleep/proxmox_notes.h"
#include "totem/config/load.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totem/host/follow_quorum.h"
#include "totemctl/health/mount_probe.h"

namespace pvecm::membership {

using totemctl::health::kProxmoxAuthority;

namespace {

constexpr const char* kFollowQuorumKey = "quorum.files_follow_quorum";

// Empty if it has none.
std::string guests_of_witness_text(const Context& context, const std::string& name) {
    const auto ids = renaming::guests_of_node(context, name);
    return ids.empty() ? ""
                       : totem::text(
                             "{} cannot be a witness, because {} has guests: {}. First move them "
                             "to another node",
                             name, node_directory(context, name).string(), totem::joined(ids));
}

// Empty if that node would hide a witness from Proxmox VE.
std::string why_node_is_unready(const Context& context, const View& view, const ListedNode& node) {
    const std::string name = totem::printable_text(node.name.empty() ? node.address : node.name);
    if (!is_member(view, totem::raw(node.id))) {
        return name + " is offline. Start it, or remove it with pvecm delnode";
    }
    const auto reply = Cfsd(context).call({std::string(cfs::control::kState), totem::raw(node.id)});
    if (!reply) {
        return "cfsd on " + name + " cannot be asked: " + reply.error().text;
    }
    return reply->state.hides_witnesses
               ? ""
               : "cfsd on " + name +
                     " is too old, and HA would move guests to the witness. Install this release "
                     "there, and restart cfsd";
}

bool has_proxmox(const Context& context) {
    std::error_code ignored;
    return !context.proxmox_pvecm.empty() ||
           totem::host::follow_quorum(std::nullopt, context.root).on ||
           std::filesystem::exists(context.root + "/usr/bin/pveversion", ignored);
}

}  // namespace

Result<void> check_may_be_witness(const Context& context, const NewNode& node, bool keep_guests) {
    if (has_proxmox(context)) {
        return std::unexpected{
            "this machine has Proxmox VE, so it cannot be a witness. Leave out -witness"};
    }
    if (node.votes.value_or(1) != 1) {
        return std::unexpected{
            "a witness has one vote, so that the nodes keep quorum without it. Leave out -votes"};
    }
    if (keep_guests) {
        return std::unexpected{"a witness holds no guests, so -keep-guests cannot take them along"};
    }
    return {};
}

Result<void> confirm_trust(Context& context) {
    const std::string risk =
        "This machine will hold the cluster's key and all of /etc/pve, including priv.\n"
        "Whoever has root on it, or its disk, can become root on all nodes.";
    if (context.caller.kind == dialog::Caller::Kind::kScript) {
        context.err << risk << '\n';
    }
    return dialog::confirm(context, {risk + " Go on?"});
}

void announce_witness(Context& context, RemoteHost& member, const std::string& name) {
    constexpr std::chrono::minutes kTimeout{4};
    if (const Reply reply = member.call("witness", {{"step", "joined"}, {"name", name}}, kTimeout);
        !reply) {
        context.err
            << reply.error()
            << "\nIf the cluster has a quorum device, run on a node: pvecm qdevice repair\n";
    }
}

// Members of older releases know the request "guest-files" too.
Result<void> check_role(const Context& context, RemoteHost& member, const NewNode& node) {
    if (!node.witness && has_proxmox(context)) {
        return {};
    }
    const Reply reply = node.witness
                            ? member.call("witness", {{"step", "check"}, {"name", node.name}})
                            : member.call("guest-files", {{kProxmoxAuthority, ""}});
    if (!reply) {
        return std::unexpected{reply.error()};
    }
    if (reply->has(kProxmoxAuthority)) {
        return std::unexpected{
            "the cluster has Proxmox VE and this machine has not, so HA would move guests to where "
            "they cannot start. Install Proxmox VE here, or join with -witness"};
    }
    return {};
}

void repeat_first_address(const totem::config::ClusterConfig& config, NewNode& node) {
    if (node.witness && config.totem.transport == totem::config::Transport::kKnet &&
        !node.addresses.empty()) {
        const std::string first = node.addresses.begin()->second;
        for (const unsigned network : config.networks) {
            node.addresses.emplace(network, first);
        }
    }
}

Result<void> check_witness_may_join(Context& context, const std::string& name) {
    const FilesStatus files = Cfsd(context).status();
    if (files.reason == kCfsdUnused || !files.pmxcfs.running.empty()) {
        return std::unexpected{
            "a witness needs cfsd on all nodes, and the cluster runs pmxcfs. First run: "
            "quorate-move to-cfsd"};
    }
    const auto view = view_of_cluster(context);
    if (!view) {
        return std::unexpected{view.error()};
    }
    // Its entry is compared later. The cluster may need its vote.
    if (std::ranges::contains(view->listed, name, &ListedNode::name)) {
        return {};
    }
    std::vector<std::string> lines{guests_of_witness_text(context, name)};
    for (const ListedNode& node : view->listed) {
        lines.push_back(why_node_is_unready(context, *view, node));
    }
    std::erase(lines, "");
    if (!lines.empty()) {
        return std::unexpected{"a witness cannot join yet:\n* " + totem::joined(lines, "\n* ")};
    }
    return {};
}

Reply answer_witness(Context& context, const Message& request, Channel& /*caller*/) {
    const std::string name = request.text("name");
    if (!is_node_name(name)) {
        return std::unexpected{"the request has an invalid name"};
    }
    if (request.text("step") != "joined") {
        return reply_of(check_witness_may_join(context, name));
    }
    fit_device_to_nodes(context, context.err);
    context.err << paragraphs_text(witness_lookup_notes(context, name));
    return Message{};
}

void keep_follow_quorum(const Context& context, totem::config::ConfigEditor& editor) {
    if (editor.find(kFollowQuorumKey) == nullptr) {
        const bool on = totem::host::follow_quorum(std::nullopt, context.root).on;
        editor.set(kFollowQuorumKey, on ? "yes" : "no");
    }
}

Result<void> make_witness_certificate(Context& context, const std::string& name) {
    const auto witnesses = witnesses_in(read_text(context.config.path()).value_or(""));
    const auto authority = read_text(mount_of(context) / kProxmoxAuthority);
    if (!authority || !std::ranges::contains(witnesses, name)) {
        return {};
    }
    FileWriter tree(mount_of(context), FileWriter::Target::kMount);
    const std::string path = "/nodes/" + name + "/pve-ssl.pem";
    if (const auto done = tree.write(path, *authority, {.replaces = true}); !done) {
        return std::unexpected{"cannot write '" + tree.root() + path + "' - " +
                               write_error_text(done.error())};
    }
    return {};
}

std::vector<std::string> witnesses_in(const std::string& text) {
    std::vector<std::string> names;
    const auto file = totem::config::parse(text, "corosync.conf").draft;
    for (const auto& node : file.value_or(totem::config::ClusterConfig{}).nodes) {
        if (const std::string name(renaming::short_name(node.name));
            node.witness && is_node_name(name)) {
            names.push_back(name);
        }
    }
    return names;
}

std::vector<totem::config::Problem> witness_problems(const Context& context,
                                                     const std::string& text,
                                                     const std::string& file_name,
                                                     const std::string& accepted) {
    std::vector<std::string> lines;
    const std::vector<std::string> witnesses = witnesses_in(text);
    for (const std::string& name : witnesses) {
        if (!std::ranges::contains(witnesses_in(accepted), name)) {
            lines.push_back(guests_of_witness_text(context, name));
        }
    }
    const auto file = totem::config::parse(text, file_name).draft;
    for (const std::string& name : witnesses_in(read_text(context.config.path()).value_or(""))) {
        if (file && std::ranges::any_of(file->nodes, [&name](const auto& node) {
                return !node.witness && renaming::short_name(node.name) == name;
            })) {
            lines.push_back(name +
                            " lacks its line 'witness: yes', so HA would move guests there. To "
                            "make it a node, run 'pvecm leave' there, and add it again");
        }
    }
    if (!witnesses.empty() &&
        totem::config::ConfigEditor{text, file_name}.find(kFollowQuorumKey) == nullptr) {
        lines.emplace_back(
            "beside a witness, the section quorum needs files_follow_quorum, because its default "
            "differs there. Under Proxmox VE, write 'files_follow_quorum: yes'");
    }
    std::erase(lines, "");
    std::vector<totem::config::Problem> problems;
    problems.reserve(lines.size());
    for (std::string& line : lines) {
        problems.push_back({totem::config::Stage::kTotem, file_name, 0, std::move(line)});
    }
    return problems;
}

}  // namespace pvecm::membership
