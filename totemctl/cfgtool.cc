// corosync-cfgtool: links, reload, log files, shutdown.
//
// Source: samples/cfgtool-*.txt, kill-shutdown.txt, reload.txt, usage.txt; ipc.md 8.
#include <algorithm>
#include <array>
#include <iostream>
#include <nlohmann/json.hpp>
#include <string_view>

#include <climits>

#include "totem/core/text.h"
#include "totemctl/engine/cfg.h"
#include "totemctl/engine/map.h"
#include "totemctl/link_text.h"
#include "totemctl/tools.h"

namespace totemctl {

namespace {

constexpr std::string_view kUsage =
    "corosync-cfgtool [[-i <interface ip>] [-b] -s] [-R] [-L] [-k nodeid] [-a nodeid] "
    "[-h] [-H]\n"
    "\n"
    "A tool for displaying and configuring active parameters within corosync.\n"
    "options:\n"
    "\t-i\tFinds only information about the specified interface IP address or link id "
    "when used with -s..\n"
    "\t-s\tDisplays the status of the current links on this node.\n"
    "\t-n\tDisplays the status of the connected nodes and their links.\n"
    "\t-b\tDisplays the brief status of the current links on this node when used with -s.\n"
    "\t-R\tTell all instances of corosync in this cluster to reload corosync.conf.\n"
    "\t-L\tTell corosync to reopen all logging files.\n"
    "\t-k\tKill a node identified by node id.\n"
    "\t-a\tDisplay the IP address(es) of a node\n"
    "\t-h\tPrint basic usage.\n"
    "\t-H\tShutdown corosync cleanly on this node.\n"
    "\t\t--force will shut down corosync regardless of daemon vetos\n";

enum class Task { kNone, kLinks, kNodes, kReload, kReopen, kKill, kAddresses, kShutdown };

struct Wish {
    Task task = Task::kNone;
    totem::NodeId node = totem::kNoNode;  // to kill, or whose addresses
    bool brief = false;
    bool force = false;
    bool unattended = false;
    bool json = false;
};

constexpr int kForce = kJson + 1;
constexpr int kUnattended = kForce + 1;
constexpr std::array<option, 13> kLongOptions{{
    {"if", required_argument, nullptr, 'i'},
    {"status", no_argument, nullptr, 's'},
    {"nodes", no_argument, nullptr, 'n'},
    {"brief", no_argument, nullptr, 'b'},
    {"reload", no_argument, nullptr, 'R'},
    {"reopen", no_argument, nullptr, 'L'},
    {"kill", required_argument, nullptr, 'k'},
    {"address", required_argument, nullptr, 'a'},
    {"shutdown", no_argument, nullptr, 'H'},
    {"force", no_argument, nullptr, kForce},
    {"unattended", no_argument, nullptr, kUnattended},
    {"json", no_argument, nullptr, kJson},
    {},
}};

// An exit status when nothing is left to do.
std::optional<int> read_node(Wish& wish) {
    const auto node = number(Arguments::value(), 1, UINT_MAX);
    wish.node = totem::NodeId{node.value_or(0)};
    return node ? std::nullopt
                : std::optional{complain("The nodeid was not valid, try a positive number")};
}

std::optional<int> read_option(Wish& wish, int option) {
    switch (option) {
        case 's':
            wish.task = Task::kLinks;
            break;
        case 'n':
            wish.task = Task::kNodes;
            break;
        case 'b':
            wish.brief = true;
            break;
        case 'R':
            wish.task = Task::kReload;
            break;
        case 'L':
            wish.task = Task::kReopen;
            break;
        case 'H':
            wish.task = Task::kShutdown;
            break;
        case kForce:
            wish.force = true;
            break;
        case kUnattended:
            wish.unattended = true;
            break;
        case 'k':
        case 'a':
            wish.task = option == 'k' ? Task::kKill : Task::kAddresses;
            return read_node(wish);
        case '?':
            return kFailed;
        default:
            break;  // -i, whose value has no effect, and -h
    }
    return std::nullopt;
}

int unreachable(const std::string& why) {
    return complain("Could not initialize corosync configuration API error " + why);
}

// ---- showing -----------------------------------------------------------------------------------

std::vector<std::uint32_t> listed_nodes(const Map& map) {
    std::vector<std::uint32_t> ids;
    for (const std::uint32_t position : map.node_positions()) {
        if (const auto id = map.number(totem::text("nodelist.node.{}.nodeid", position))) {
            ids.push_back(*id);
        }
    }
    std::ranges::sort(ids);
    return ids;
}

void read_transports(const Map& map, Links& links) {
    if (const std::string transport = map.text("totem.transport"); !transport.empty()) {
        links.transport = transport;
    }
    links.has_rrp_mode = !map.text("totem.rrp_mode").empty();
    for (std::size_t link = 0; link < CFG_MAX_LINKS; ++link) {
        const std::string transport =
            map.text(totem::text("totem.interface.{}.knet_transport", link));
        if (!transport.empty()) {
            links.knet_transports[link] = transport;
        }
    }
}

corosync_cfg_node_status_v1 status_of(const Cfg& cfg, std::uint32_t node) {
    corosync_cfg_node_status_v1 status{};
    const cs_error_t error = patiently([&] {
        return ::corosync_cfg_node_status_get(cfg.handle(), node, CFG_NODE_STATUS_V1, &status);
    });
    if (error != CS_OK) {
        complain(totem::text("Could not get the node status for nodeid {}, the error is: {}", node,
                             std::to_underlying(error)));
        status = {};
        status.nodeid = node;
    }
    return status;
}

void read_paths(Links& links) {
    Map stats;
    if (const cs_error_t error = stats.open(CMAP_MAP_STATS); error != CS_OK) {
        complain(
            std::string{"Could not read the statistics, so the health of paths is not shown: "} +
            ::cs_strerror(error));
        return;
    }
    const StatsLookup lookup = [&stats](const std::string& key) {
        MapValue value;
        return stats.get(key, value) == CS_OK ? std::optional(value) : std::nullopt;
    };
    for (const auto& node : links.nodes) {
        for (std::size_t link = 0; link < CFG_MAX_LINKS; ++link) {
            const bool enabled = node.link_status[link].enabled != 0;
            if (auto path = enabled ? read_path(lookup, node.nodeid, link) : std::nullopt) {
                links.paths.emplace(std::pair(node.nodeid, link), std::move(*path));
            }
        }
    }
}

int show_links(const Cfg& cfg, const Wish& wish) {
    Map map;
    if (const cs_error_t error = map.open(); error != CS_OK) {
        return complain(totem::text("Could not initialize corosync cmap API error {}",
                                    std::to_underlying(error)));
    }
    unsigned self = 0;
    if (const cs_error_t error =
            patiently([&] { return ::corosync_cfg_local_get(cfg.handle(), &self); });
        error != CS_OK) {
        return complain(totem::text("Could not get the local node id, the error is: {}",
                                    std::to_underlying(error)));
    }
    Links links{.self = totem::NodeId{self}};
    read_transports(map, links);
    for (const std::uint32_t node : listed_nodes(map)) {
        links.nodes.push_back(status_of(cfg, node));
    }
    if (links.nodes.empty()) {
        return complain("No nodes found in nodelist");
    }
    read_paths(links);
    std::cout << (wish.json                   ? json_text(links_json(links)) + '\n'
                  : wish.task == Task::kNodes ? nodes_text(links)
                                              : links_text(links, wish.brief));
    return kDone;
}

int show_addresses(const Cfg& cfg, const Wish& wish) {
    std::vector<std::string> addresses;
    if (cfg.addresses(wish.node, addresses) != CS_OK) {
        return complain(
            totem::text("Could not get node address for nodeid {}", totem::raw(wish.node)));
    }
    std::cout << (wish.json ? json_text(addresses) : totem::joined(addresses, " ")) << '\n';
    return kDone;
}

// ---- acting ------------------------------------------------------------------------------------

// Both give the engine's error as exit status.
int reload(bool unattended) {
    std::cout << "Reloading corosync.conf...\n" << std::flush;
    Cfg cfg;
    if (const cs_error_t error = cfg.open(); error != CS_OK) {
        return unreachable(::cs_strerror(error));
    }
    const cs_error_t error =
        unattended ? reload_as_tool()
                   : patiently([&] { return ::corosync_cfg_reload_config(cfg.handle()); });
    if (error != CS_OK) {
        complain(std::string{"Could not reload configuration. Error "} + ::cs_strerror(error));
        return error;
    }
    std::cout << "Done\n";
    return kDone;
}

int reopen_logs() {
    Cfg cfg;
    if (const cs_error_t error = cfg.open(); error != CS_OK) {
        return unreachable(::cs_strerror(error));
    }
    const cs_error_t error =
        patiently([&] { return ::corosync_cfg_reopen_log_files(cfg.handle()); });
    if (error != CS_OK) {
        complain(std::string{"Could not reopen corosync logging files. Error "} +
                 ::cs_strerror(error));
        return error;
    }
    return kDone;
}

int kill_node(const Wish& wish) {
    const unsigned node = totem::raw(wish.node);
    std::cout << "Killing node " << node << '\n' << std::flush;
    Cfg cfg;
    if (const cs_error_t error = cfg.open(); error != CS_OK) {
        return unreachable(std::to_string(error));
    }
    const cs_error_t error = patiently(
        [&] { return ::corosync_cfg_kill_node(cfg.handle(), node, "Killed by corosync-cfgtool"); });
    return error == CS_OK ? kDone
                          : complain(std::string{"Could not kill node (error = "} +
                                     ::cs_strerror(error) + ')');
}

// Done as well when a program has objected, which is told.
int shut_down(const Cfg& cfg, const Wish& wish) {
    std::cout << "Shutting down corosync\n" << std::flush;
    const auto how =
        wish.force ? COROSYNC_CFG_SHUTDOWN_FLAG_REGARDLESS : COROSYNC_CFG_SHUTDOWN_FLAG_REQUEST;
    // Programs are asked, for as long as the configuration says.
    constexpr std::chrono::seconds kWhileBusy{30};
    const cs_error_t error =
        repeatedly(kWhileBusy, [&] { return ::corosync_cfg_try_shutdown(cfg.handle(), how); });
    if (error != CS_OK) {
        complain(totem::text("Could not shutdown (error = {})", std::to_underlying(error)));
    }
    return kDone;
}

int run(const Wish& wish) {
    switch (wish.task) {
        case Task::kNone:
            std::cout << kUsage;
            return kDone;
        case Task::kReload:
            return reload(wish.unattended);
        case Task::kReopen:
            return reopen_logs();
        case Task::kKill:
            return kill_node(wish);
        case Task::kLinks:
        case Task::kNodes:
        case Task::kAddresses:
        case Task::kShutdown:
            break;
    }
    Cfg cfg;
    if (const cs_error_t error = cfg.open(); error != CS_OK) {
        return unreachable(std::to_string(error));
    }
    if (wish.task == Task::kShutdown) {
        return shut_down(cfg, wish);
    }
    return wish.task == Task::kAddresses ? show_addresses(cfg, wish) : show_links(cfg, wish);
}

}  // namespace

int run_cfgtool(Arguments& arguments) {
    Wish wish;
    for (int option = 0; (option = arguments.next("i:snbrRLk:a:hH", kLongOptions.data())) != -1;) {
        if (const auto status = read_option(wish, option)) {
            return *status;
        }
    }
    wish.json = arguments.json();
    const bool shows =
        wish.task == Task::kLinks || wish.task == Task::kNodes || wish.task == Task::kAddresses;
    return wish.json && !shows ? complain("--json is for -s, -n and -a") : run(wish);
}

}  // namespace totemctl
