#include "pvecm/offline/node_check.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
#include <sstream>
#include <system_error>

#include "pvecm/cfsd.h"
#include "pvecm/change/review.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/membership/sponsor.h"
#include "pvecm/offline/journal.h"
#include "pvecm/system/run_program.h"
#include "totem/core/text.h"

namespace pvecm::offline {

namespace config = totem::config;

namespace {

// Those of containers use another ring daemon, since its sockets belong to a network namespace.
std::set<std::string> running_programs() {
    namespace fs = std::filesystem;
    std::set<std::string> names;
    std::error_code error;
    const fs::path network = fs::read_symlink("/proc/self/ns/net", error);
    for (fs::directory_iterator at("/proc", error), end; at != end; at.increment(error)) {
        std::string name;
        if (fs::read_symlink(at->path() / "ns/net", error) == network &&
            std::getline(std::ifstream{at->path() / "comm"}, name)) {
            names.insert(name);
        }
    }
    return names;
}

bool may_have_ha_resources(const Context& context) {
    return lists_ha_resources(tree_file(context, "ha/resources.cfg").value_or("")) ||
           !tree_file(context, ".members");
}

Result<void> check_nothing_fences(const Context& context) {
    const std::set<std::string> programs = running_programs();
    for (const char* name : {"pacemakerd", "sbd", "dlm_controld"}) {
        if (programs.contains(name)) {
            return std::unexpected{std::string{name} +
                                   " runs, and would fence the nodes. Stop it on all of them"};
        }
    }
    if (ha_is_armed(context)) {
        return std::unexpected{
            "HA runs, and would reboot the nodes. Run systemctl stop pve-ha-lrm on all nodes, "
            "then systemctl stop pve-ha-crm on all"};
    }
    return {};
}

// One that hangs would not stop, while those of the other nodes have.
Result<void> check_cfsd_answers(const Context& context) {
    const Cfsd cfsd{context};
    const FilesStatus status = cfsd.status();
    // A call waits longer, which suffices for a cfsd that is only slow.
    if (status.reason != kCfsdNoAnswer || cfsd.call({std::string{cfs::control::kState}})) {
        return {};
    }
    return std::unexpected{status.reason_text + ". First restart it there"};
}

Result<void> check_own_entry(Context& context, const config::ResolvedConfig& file,
                             std::uint64_t id) {
    if (raw(file.self) != id) {
        return std::unexpected{totem::text(
            "ssh reaches a machine that is node {} of the file, not node {}. Check /etc/hosts",
            raw(file.self), id)};
    }
    const auto interfaces = context.host.facts_for({}).interfaces;
    for (const config::ResolvedLink& link : file.links) {
        const auto has_it = [&](const config::HostInterface& one) {
            return one.address.without_scope() == link.local.without_scope();
        };
        if (std::ranges::none_of(interfaces, has_it)) {
            return std::unexpected{"no interface has the address " + link.local.to_string() +
                                   ". Configure it, or correct the file"};
        }
    }
    return {};
}

// By lines, since the file that is being repaired may have a syntax error.
std::uint64_t highest_version_in(const std::string& text) {
    std::uint64_t highest = 0;
    std::istringstream lines{text};
    for (std::string line; std::getline(lines, line);) {
        const auto alone = !line.contains("config_version")
                               ? std::nullopt
                               : config::parse("totem {\n" + line + "\n}\n", "").draft;
        highest = std::max<std::uint64_t>(highest, alone ? alone->totem.config_version : 0);
    }
    return highest;
}

std::string unlisted_members(Context& context, const config::ResolvedConfig& file) {
    std::vector<std::string> names;
    const auto view = context.cluster.look();
    for (const ListedNode& node : view ? view->listed : std::vector<ListedNode>{}) {
        if (is_member(*view, node.id) &&
            !std::ranges::contains(file.nodes, node.id, &config::ResolvedNode::id)) {
            names.push_back(node.name.empty() ? node.address : node.name);
        }
    }
    return totem::joined(names | std::views::drop_while(&std::string::empty));
}

}  // namespace

std::string ha_disarm_state(const Context& context) {
    using Json = nlohmann::json;
    const Json status =
        Json::parse(tree_file(context, "ha/manager_status").value_or(""), nullptr, false);
    const Json::json_pointer state("/disarm/state");
    return status.contains(state) && status[state].is_string() ? status[state].get<std::string>()
                                                               : "";
}

bool ha_runs_here() {
    const std::set<std::string> programs = running_programs();
    return programs.contains("pve-ha-lrm") || programs.contains("pve-ha-crm");
}

bool lists_ha_resources(const std::string& text) {
    std::istringstream lines{text};
    for (std::string line; std::getline(lines >> std::ws, line);) {
        if (!line.starts_with('#')) {
            return true;
        }
    }
    return false;
}

bool ha_is_armed(const Context& context) {
    return ha_runs_here() && may_have_ha_resources(context) &&
           ha_disarm_state(context) != "disarmed";
}

std::optional<std::string> tree_file(const Context& context, const std::string& name) {
    const auto text =
        run_to_end({"cat", membership::mount_of(context) / name}, std::chrono::seconds{10});
    return text ? std::optional{*text} : std::nullopt;
}

std::string host_file(const Context& context) {
    const auto text = read_text(context.config.path());
    return text ? *text : std::string{};
}

Reply check_node(Context& context, const Message& request) {
    if (const auto done = check_cfsd_answers(context); !done) {
        return std::unexpected{done.error()};
    }
    const std::string text = request.text("text");
    const std::string tree = tree_file(context, "corosync.conf").value_or("");
    if (!context.config.exists() && tree.empty()) {
        return std::unexpected<std::string>{"it is in no cluster. pvecm add joins a new node"};
    }
    const auto verdict = examine_successor(context, {}, text, request.text("file_name"));
    const auto file = verdict.config ? membership::resolve_here(context, text)
                                     : std::unexpected{to_string(verdict.problems.front())};
    const auto journal = file ? Journal::load(context) : std::unexpected{file.error()};
    auto done = journal ? check_own_entry(context, *file, request.number("id").value_or(0))
                        : std::unexpected{journal.error()};
    done = done ? check_nothing_fences(context) : done;
    if (!done) {
        return std::unexpected{done.error()};
    }
    const std::string key_path = membership::key_path_of(context, *verdict.config);
    const auto key = key_path.empty() ? std::string{} : read_text(key_path);
    if (!key) {
        return std::unexpected{key.error()};
    }
    const std::string host = host_file(context);
    const bool resumed = *journal && (*journal)->is_unfinished(host, tree);
    const std::string& original = resumed ? (*journal)->original : host;
    return Message{{"host", host},
                   {"former", config::parse(tree, "").config ? tree : original},
                   {"version", std::to_string(highest_version_in(host + '\n' + tree))},
                   {"pending", *journal ? (*journal)->wanted : std::string{}},
                   {"key", *key},
                   {"unlisted", unlisted_members(context, *file)}};
}

}  // namespace pvecm::offline
