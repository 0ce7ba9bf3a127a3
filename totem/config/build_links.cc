// Links, nodes and interfaces against each other; and the whole.
#include <algorithm>
#include <set>
#include <utility>

#include "totem/config/build.h"
#include "totem/config/knet.h"
#include "totem/config/misplaced.h"
#include "totem/config/networks.h"
#include "totem/config/timers.h"
#include "totem/core/text.h"
#include "totem/core/types.h"

namespace totem::config {

namespace {

void wrong(Report& report, std::uint32_t line, std::string text) {
    report.problem(Stage::kTotem, line, std::move(text));
}

void check_nodes(const ClusterConfig& config, Report& report) {
    std::set<std::uint32_t> ids;
    for (const auto& node : config.nodes) {
        if (node.nodeid != 0 && !ids.insert(node.nodeid).second) {
            const auto key = totem::text("nodelist.node.{}.nodeid", node.pos);
            wrong(report, config.line_of(key),
                  totem::text("Nodeid {} appears twice in corosync.conf", node.nodeid));
        }
    }
}

// The surplus is dropped, since later checks look up each node's name and compare all pairs.
void limit_nodes(ClusterConfig& config, Report& report) {
    if (config.nodes.size() > kProcessorsMax) {
        wrong(report, config.nodes.front().line,  // so that it precedes the errors of single nodes
              totem::text("{} nodes are more than the {} that a ring can have", config.nodes.size(),
                          kProcessorsMax));
        config.nodes.resize(kProcessorsMax);
    }
}

void check_interface(const ClusterConfig& config, const InterfaceConfig& interface,
                     Report& report) {
    const auto number = std::to_string(interface.number);
    const auto line_of = [&](std::string_view name) {
        return config.line_of("totem.interface." + number + '.' + std::string{name});
    };
    // 1 is the default, which older files for udpu often name.
    if (interface.ttl.value_or(1) != 1 && config.totem.transport != Transport::kUdp) {
        wrong(report, line_of("ttl"),
              "Can only set ttl on multicast transport types for interface " + number);
    }
    if (interface.mcastport == 0) {
        wrong(report, line_of("mcastport"), "No multicast port specified for interface " + number);
    } else if (interface.mcastport == 1) {
        wrong(report, line_of("mcastport"),
              "mcastport 1 is too low for interface " + number +
                  ": a network also uses the port below it");
    }
    const bool nodelist = !config.nodes.empty() && !config.nodes_are_members;
    if (!interface.members.empty()) {
        report.warning(line_of("member.0"),
                       nodelist ? "member section is used together with nodelist. Members ignored. "
                                  "Please migrate config file to nodelist."
                                : "member section is deprecated. Please migrate config file to "
                                  "nodelist.");
    }
}

// The nodes of an old udpu file, which has member sections instead of a nodelist. The n-th member
// of each interface is the same node.
void take_members(ClusterConfig& config) {
    if (!config.nodes.empty()) {
        return;
    }
    for (const auto& interface : config.totem.interfaces) {
        const auto path = totem::text("totem.interface.{}.member.", interface.number);
        for (std::uint32_t pos = 0; pos < interface.members.size(); ++pos) {
            const auto line = config.line_of(totem::text("{}{}", path, pos));
            if (pos == config.nodes.size()) {
                config.nodes.emplace_back().pos = pos;
                config.nodes.back().line = line;
            }
            config.nodes[pos].addresses.push_back({interface.number, interface.members[pos], line});
        }
    }
    config.nodes_are_members = !config.nodes.empty();
}

}  // namespace

void check_links(const ClusterConfig& config, Report& report) {
    check_nodes(config, report);
    check_networks(config, report);
    check_knet(config, report);
    for (const auto& interface : config.totem.interfaces) {
        check_interface(config, interface, report);
    }
    if (config.totem.nodeid != 0 && !config.nodes.empty() && !config.nodes_are_members) {
        report.warning(config.line_of("totem.nodeid"),
                       "nodeid in totem section is deprecated and ignored");
    }
}

ClusterConfig build_config(const FlatConfig& flat, History history, Report& report) {
    ClusterConfig config;
    config.file = report.file();
    for (const auto& [name, key] : flat.keys()) {
        if (name != "totem.key") {
            config.keys.push_back(key);
        }
    }
    config.totem = build_totem(flat, history, report);
    config.nodes = build_nodes(flat);
    take_members(config);
    limit_nodes(config, report);
    config.networks = networks_in_use(config);
    config.quorum = build_quorum(flat);
    config.logging = build_logging(flat, report);
    config.uidgid = flat.uidgid;
    config.system = build_system(flat, report);
    check_links(config, report);
    check_timers(config, report);
    check_misplaced_sealing(flat, config, report);
    return config;
}

const Key* ClusterConfig::find(std::string_view name) const {
    const auto found =
        std::lower_bound(keys.begin(), keys.end(), name,
                         [](const Key& key, std::string_view wanted) { return key.name < wanted; });
    return found == keys.end() || found->name != name ? nullptr : &*found;
}

std::uint32_t ClusterConfig::line_of(std::string_view name) const {
    const auto* key = find(name);
    return key == nullptr ? 0 : key->line;
}

}  // namespace totem::config
