#include "pvecm/sleep/proxmox_notes.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <system_error>

#include "pvecm/membership/node_directory.h"
#include "pvecm/offline/node_check.h"
#include "pvecm/remote/node_login.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"
#include "totemctl/health/mount_probe.h"

namespace pvecm {

namespace {

bool mount_has(const Context& context, const std::filesystem::path& path) {
    std::error_code ignored;
    return std::filesystem::exists(membership::mount_of(context) / path, ignored);
}

// The words of each line, where ':', ',' and '=' separate words too.
std::vector<std::vector<std::string>> words_by_line(const std::filesystem::path& path) {
    std::vector<std::vector<std::string>> lines;
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) {
        line.erase(0, line.find_first_not_of("\xEF\xBB\xBF"));  // a byte order mark
        std::ranges::replace_if(
            line, [](char c) { return c == ':' || c == ',' || c == '='; }, ' ');
        std::istringstream stream(line);
        std::vector<std::string>& words = lines.emplace_back();
        for (std::string word; stream >> word;) {
            words.push_back(word);
        }
    }
    return lines;
}

// Such as "vm:100, ct:101". In resources.cfg, a line such as "vm: 100" begins each.
// HA moves no guest that is ignored or disabled.
std::string ha_guests_of(const Context& context, const std::string& node) {
    std::vector<std::string> guests;
    std::size_t before_this = 0;
    for (const auto& words : words_by_line(membership::mount_of(context) / "ha/resources.cfg")) {
        if (words.size() == 2 && words[0] == "state" &&
            (words[1] == "ignored" || words[1] == "disabled")) {
            guests.resize(before_this);
        }
        if (words.size() != 2 || (words[0] != "vm" && words[0] != "ct")) {
            continue;
        }
        before_this = guests.size();
        const std::string directory = words[0] == "vm" ? "/qemu-server/" : "/lxc/";
        if (totem::parse_number<std::uint64_t>(words[1]) &&
            mount_has(context, ("nodes/" + node).append(directory).append(words[1]) + ".conf")) {
            guests.push_back(words[0] + ':' + words[1]);
        }
    }
    return totem::joined(guests);
}

// From a line such as "ha: shutdown_policy=migrate". HA takes an unknown policy for its default.
std::string shutdown_policy(const Context& context) {
    std::string policy;
    for (const auto& words : words_by_line(membership::mount_of(context) / "datacenter.cfg")) {
        const auto key = std::ranges::find(words, "shutdown_policy");
        if (words.end() - key >= 2 && words.front() == "ha") {
            policy = key[1];
        }
    }
    return policy == "migrate" || policy == "freeze" || policy == "failover" ? policy
                                                                             : "conditional";
}

std::string policy_text(const std::string& policy, const std::string& node) {
    if (policy == "migrate") {
        return "its shutdown waits until HA has migrated those that run. HA moves them back when " +
               node + " returns.";
    }
    if (policy == "freeze") {
        return "its shutdown stops them, and they stay off until " + node + " returns.";
    }
    return "a poweroff stops them. Minutes later HA fences " + node +
           ", reports that by mail, and moves them to another node for good. To avoid that, "
           "migrate them first, or write 'ha: shutdown_policy=migrate' into "
           "/etc/pve/datacenter.cfg.";
}

std::string fate_of_guests(const Context& context, const std::string& node) {
    if (!offline::ha_disarm_state(context).empty()) {
        return "HA is disarmed, and moves none of them. A poweroff stops them, and they stay off. "
               "To arm HA, run: ha-manager crm-command arm-ha";
    }
    const std::string policy = shutdown_policy(context);
    return "With the shutdown_policy '" + policy + "', " + policy_text(policy, node);
}

// None if `node` cannot be asked.
std::optional<bool> resolves_on(Context& context, const SleepState& state, totem::NodeId node,
                                const std::string& name) {
    if (node == state.seen.self) {
        return !context.host.look_up(name).empty();
    }
    std::vector<std::string> addresses;
    for (const auto& [link, address] : state.layout.nodes.at(node).addresses) {
        addresses.push_back(address);
    }
    constexpr int kNotFound = 2;  // as getent(1) exits
    const int status =
        exit_status_on_node(context, state.names.at(node), addresses, {"getent", "hosts", name})
            .value_or(-1);
    return status == 0 || status == kNotFound ? std::optional(status == 0) : std::nullopt;
}

// Those of `nodes` that are online, and no witnesses.
reconfig::change::Nodes proxmox_nodes(const SleepState& state, reconfig::change::Nodes nodes) {
    std::erase_if(nodes, [&state](totem::NodeId node) {
        return state.file.config().nodes.at(state.positions.at(node)).witness;
    });
    return state.seen.online(std::move(nodes));
}

// Empty if `node` resolves the name of every sleeper.
std::string lookup_note(Context& context, const SleepState& state, totem::NodeId node) {
    const std::string& host = state.names.at(node);
    const std::string harm = " After a reboot of " + host +
                             ", Join Information there fails with 'hostname lookup failed'";
    std::string unasked = "Could not ask " + host + " over ssh for the sleepers' names." + harm +
                          " unless it can resolve them.";
    reconfig::change::Nodes unknown;
    for (const totem::NodeId sleeper : state.layout.sleepers()) {
        const std::string& name = state.names.at(sleeper);
        const auto found = !is_node_name(name) ? true : resolves_on(context, state, node, name);
        if (!found) {
            return unasked;
        }
        if (!*found) {
            unknown.push_back(sleeper);
        }
    }
    return unknown.empty()
               ? ""
               : "Warning: " + host + " cannot resolve " + names_text(unknown, state.names) + '.' +
                     harm + ". Add each name to /etc/hosts on " + host + '.';
}

}  // namespace

std::vector<std::string> shutdown_notes(const Context& context, const std::string& node) {
    std::vector<std::string> notes;
    if (const std::string guests = ha_guests_of(context, node); !guests.empty()) {
        notes.push_back(node + " has these HA guests: " + guests + ". " +
                        fate_of_guests(context, node));
    }
    if (mount_has(context, "ceph.conf")) {
        notes.emplace_back(
            "Warning: Ceph is configured. It has a quorum of its own, and its storage stops if too "
            "many monitors or OSDs are off.");
    }
    return notes;
}

std::vector<std::string> witness_lookup_notes(Context& context, const std::string& name) {
    std::vector<std::string> notes;
    const auto state = SleepState::read(context);
    if (!state || !mount_has(context, totemctl::health::kProxmoxAuthority)) {
        return notes;
    }
    for (const totem::NodeId node : proxmox_nodes(*state, state->layout.ids())) {
        const std::string& host = state->names.at(node);
        if (const auto found = resolves_on(context, *state, node, name); found != true) {
            notes.push_back(
                totem::text("{} resolve {}. Unless it can, the page Cluster shows an error there. "
                            "Add the name to /etc/hosts on {}.",
                            found ? "Warning: " + host + " cannot"
                                  : "Could not ask " + host + " over ssh whether it can",
                            name, host));
        }
    }
    return notes;
}

std::vector<std::string> name_lookup_notes(Context& context, const SleepState& state) {
    std::vector<std::string> notes;
    if (!mount_has(context, totemctl::health::kProxmoxAuthority)) {
        return notes;
    }
    const reconfig::change::Nodes awake = proxmox_nodes(state, state.layout.awake());
    for (const totem::NodeId node : awake) {
        if (state.layout.nodes.at(node).own_votes || awake.size() == 1) {
            notes.push_back(lookup_note(context, state, node));
        }
    }
    std::erase(notes, "");
    return notes;
}

}  // namespace pvecm
