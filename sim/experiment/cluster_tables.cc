#include "sim/experiment/cluster_tables.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <numeric>
#include <utility>

#include "sim/experiment/setup.h"
#include "sim/model/knet_options.h"
#include "sim/scenario/units.h"
#include "totem/config/knet.h"
#include "totem/config/quorum_check.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using totem::config::TotemTimers;

constexpr std::uint32_t kMillisecondsMax = 3'600'000;
constexpr std::uint32_t kVotesMost = 10'000;

// A bare number is milliseconds, as in corosync.conf.
std::optional<std::uint32_t> read_milliseconds(const TomlTable& table, std::string_view key,
                                               std::uint32_t least) {
    if (table.has(key) && table.find(key)->type == TomlValue::Type::kInteger) {
        return table.count(key, least, kMillisecondsMax);
    }
    const auto duration = table.quantity(key, parse_duration);
    if (!duration) {
        return std::nullopt;
    }
    const std::chrono::milliseconds one{1};
    if (*duration < least * one || *duration > kMillisecondsMax * one ||
        *duration % one != Duration{}) {
        table.fail(
            key, totem::text("must be whole milliseconds from {} to {}", least, kMillisecondsMax));
    }
    return static_cast<std::uint32_t>(*duration / one);
}

Cluster named_nodes(const TomlTable& root, const TomlValue& names) {
    if (names.items.empty() || names.items.size() > kExperimentNodesMax) {
        root.fail(names, totem::text("must list 1 to {} names", kExperimentNodesMax));
        return default_cluster(1);
    }
    Cluster cluster;
    for (const TomlValue& name : names.items) {
        const bool word = name.type == TomlValue::Type::kString && name.text != "all" &&
                          name.text.find_first_not_of("0123456789-") != std::string::npos;
        if (!word || std::ranges::contains(cluster.nodes, name.text, &ClusterNode::name)) {
            root.fail(names,
                      "must be a number of nodes, or different names, as in [\"pve1\", \"pve2\"]");
        }
        cluster.nodes.push_back({static_cast<std::uint32_t>(cluster.nodes.size() + 1), name.text});
    }
    return cluster;
}

Cluster configured_nodes(const TomlTable& root) {
    for (const std::string_view key : {"nodes", "networks"}) {
        if (root.has(key)) {
            root.fail(key, "cannot be combined with config, which gives them");
        }
    }
    const auto folder = std::filesystem::path(root.file().path()).parent_path();
    const auto cluster = load_cluster((folder / root.text("config").value_or("")).string());
    if (!cluster) {
        root.fail("config", cluster.error());
        return default_cluster(1);
    }
    return *cluster;
}

Cluster listed_nodes(const TomlTable& root) {
    root.require("nodes", "3, or config = \"corosync.conf\"");
    const TomlValue* const nodes = root.find("nodes");
    Cluster cluster =
        nodes != nullptr && nodes->type == TomlValue::Type::kArray
            ? named_nodes(root, *nodes)
            : default_cluster(root.count("nodes", 1, kExperimentNodesMax).value_or(1));
    cluster.networks.resize(root.count("networks", 1, kNetworksMax).value_or(1));
    std::ranges::iota(cluster.networks, std::uint8_t{0});
    return cluster;
}

struct TimerKey {
    std::string_view name;
    std::uint32_t TotemTimers::*field;
    std::uint32_t least;
    bool is_time;
};

constexpr std::array<TimerKey, 14> kTimerKeys = {{
    {"token", &TotemTimers::token, 30, true},
    {"token_coefficient", &TotemTimers::token_coefficient, 0, true},
    {"token_retransmit", &TotemTimers::token_retransmit, 30, true},
    {"token_retransmits_before_loss_const", &TotemTimers::token_retransmits_before_loss, 1, false},
    {"hold", &TotemTimers::hold, 14, true},
    {"join", &TotemTimers::join, 30, true},
    {"send_join", &TotemTimers::send_join, 0, true},
    {"consensus", &TotemTimers::consensus, 30, true},
    {"merge", &TotemTimers::merge, 30, true},
    {"fail_recv_const", &TotemTimers::fail_recv_const, 1, false},
    {"seqno_unchanged_const", &TotemTimers::seqno_unchanged_const, 1, false},
    {"window_size", &TotemTimers::window_size, 1, false},
    {"max_messages", &TotemTimers::max_messages, 1, false},
    {"miss_count_const", &TotemTimers::miss_count_const, 1, false},
}};

void refuse_like_totemd(const TomlTable& table, const totem::config::Report& report) {
    if (!report.ok()) {
        table.fail("totemd would not start: " + report.problems().front().text);
    }
}

void read_totem(const TomlTable& table, Cluster& cluster) {
    std::string known;
    for (const TimerKey& key : kTimerKeys) {
        known.append(key.name).append(", ");
    }
    table.allow(known + "fast_exclusion, transport, secauth, netmtu");
    totem::config::TotemConfig& totem = cluster.totem;
    for (const TimerKey& key : kTimerKeys) {
        const auto value = key.is_time ? read_milliseconds(table, key.name, key.least)
                                       : table.count(key.name, key.least, 1'000'000);
        totem.timers.*key.field = value.value_or(totem.timers.*key.field);
    }
    const bool tuned = totem::config::prefers_tuned_timers(totem.timers, table.has("consensus"),
                                                           table.has("token_coefficient"));
    totem.timers.fast_exclusion =
        table.boolean("fast_exclusion").value_or(totem.timers.fast_exclusion && !tuned);
    if (const auto transport = table.choice("transport", "udpu, udp, knet")) {
        const bool was_knet = totem.transport == Transport::kKnet;
        totem.transport = transport_named(*transport).value_or(totem.transport);
        if (was_knet != (totem.transport == Transport::kKnet)) {
            totem.netmtu = was_knet ? std::min(totem.netmtu, totem::config::TotemConfig{}.netmtu)
                                    : totem::config::kKnetFrameMax;
        }
    }
    totem.secauth = table.boolean("secauth").value_or(totem.secauth);
    totem.netmtu = table.count("netmtu", 576, 65000).value_or(totem.netmtu);
    totem::config::Report report("");
    totem::config::check_timers(cluster.as_config(), report);
    refuse_like_totemd(table, report);
}

void read_node_votes(const TomlTable& table, Cluster& cluster) {
    for (const TomlValue& entry : table.entries()) {
        const auto nodes = find_nodes(cluster, entry.key);
        if (!nodes) {
            table.fail(entry, nodes.error());
            return;
        }
        for (const std::uint32_t node : *nodes) {
            cluster.nodes[node].votes = table.count(entry.key, 0, kVotesMost).value_or(1);
        }
    }
}

void read_tie_break_nodes(const TomlTable& table, const TomlValue& value, Cluster& cluster) {
    std::string& choice = cluster.quorum.auto_tie_breaker_node;
    choice = value.text;
    if (choice == "lowest" || choice == "highest") {
        return;
    }
    // The order counts: the first that was a member decides.
    choice.clear();
    for (const TomlValue& item : value.items.empty() ? std::vector{value} : value.items) {
        for (const std::uint32_t node : read_node_list(table, item, cluster)) {
            choice += totem::text("{} ", cluster.nodes[node].id);
        }
    }
}

void read_device(const TomlTable& table, Cluster& cluster) {
    totem::config::QuorumDevice& device = cluster.quorum.device;
    if (const auto algorithm = table.choice("device", "ffsplit, lms, none")) {
        device.model = *algorithm == "none" ? "" : "net";
        device.votes = *algorithm == "ffsplit" ? std::optional(1U) : std::nullopt;
        cluster.device.ffsplit = *algorithm == "ffsplit";
    }
    device.timeout = read_milliseconds(table, "device_timeout", 200).value_or(device.timeout);
    device.sync_timeout =
        read_milliseconds(table, "device_sync_timeout", 200).value_or(device.sync_timeout);
}

void read_quorum_options(const TomlTable& table, Cluster& cluster) {
    table.allow(
        "votes, expected_votes, two_node, wait_for_all, last_man_standing, "
        "last_man_standing_window, auto_tie_breaker, auto_tie_breaker_node, allow_downscale, "
        "device, device_timeout, device_sync_timeout, files_follow_quorum, files_disk_wait");
    totem::config::QuorumConfig& quorum = cluster.quorum;
    if (table.has("votes") && table.find("votes")->type != TomlValue::Type::kTable) {
        table.fail("votes", "must name the nodes, as in votes = { node1 = 2 }");
    } else if (const auto votes = table.table("votes")) {
        read_node_votes(*votes, cluster);
    }
    if (const auto expected = table.count("expected_votes", 1, kVotesMost)) {
        quorum.expected_votes = expected;
    }
    if (const auto wait = table.boolean("wait_for_all")) {
        quorum.wait_for_all = wait;
    }
    if (const auto follows = table.boolean("files_follow_quorum")) {
        cluster.files_follow_quorum = follows;
    }
    if (const auto wait = table.count("files_disk_wait", 0, UINT32_MAX)) {
        cluster.files_disk_wait = std::chrono::milliseconds{*wait};
    }
    quorum.two_node = table.boolean("two_node").value_or(quorum.two_node);
    quorum.last_man_standing =
        table.boolean("last_man_standing").value_or(quorum.last_man_standing);
    quorum.last_man_standing_window = read_milliseconds(table, "last_man_standing_window", 1)
                                          .value_or(quorum.last_man_standing_window);
    quorum.auto_tie_breaker = table.boolean("auto_tie_breaker").value_or(quorum.auto_tie_breaker);
    if (const TomlValue* const nodes = table.find("auto_tie_breaker_node")) {
        read_tie_break_nodes(table, *nodes, cluster);
    }
    quorum.allow_downscale = table.boolean("allow_downscale").value_or(quorum.allow_downscale);
    read_device(table, cluster);
    totem::config::Report report("");
    totem::config::check_quorum(cluster.as_config(), true, report);
    refuse_like_totemd(table, report);
}

void read_site(const TomlTable& table, const TomlValue& site, Cluster& cluster) {
    if (site.key.empty() || find_nodes(cluster, site.key)) {
        table.fail(site, "a site needs a name that no node has");
    }
    for (const std::uint32_t index : read_node_list(table, site, cluster)) {
        ClusterNode& node = cluster.nodes[index];
        if (!node.site.empty()) {
            table.fail(site, node.name + " is already in site " + node.site);
        }
        node.site = site.key;
    }
}

}  // namespace

NodeList read_node_list(const TomlTable& table, const TomlValue& value, const Cluster& cluster) {
    using Type = TomlValue::Type;
    NodeMask mask = 0;
    for (const TomlValue& item : value.type == Type::kArray ? value.items : std::vector{value}) {
        const auto nodes = find_nodes(cluster, item.text);
        if (item.type != Type::kString && item.type != Type::kInteger) {
            mask = 0;
            break;
        }
        if (!nodes) {
            table.fail(value, nodes.error());
            return {};
        }
        mask |= mask_of_nodes(*nodes);
    }
    if (mask == 0) {
        table.fail(value, "must be a node, a site or a list of them, as in [1, \"node2\"]");
    }
    return nodes_of_mask(mask);
}

NodeList read_node_list(const TomlTable& table, std::string_view key, const Cluster& cluster) {
    return table.has(key) ? read_node_list(table, *table.find(key), cluster) : NodeList{};
}

std::optional<std::uint32_t> read_network(const TomlTable& table, const Cluster& cluster) {
    const TomlValue* const value = table.find("network");
    if (value == nullptr) {
        return std::nullopt;
    }
    for (std::uint32_t place = 0; place < cluster.networks.size(); ++place) {
        if (value->type == TomlValue::Type::kInteger && value->integer == cluster.networks[place]) {
            return place;
        }
    }
    table.fail(*value,
               "must be one of the cluster's link numbers: " + totem::joined(cluster.networks));
    return std::nullopt;
}

Cluster read_cluster(const TomlTable& root) {
    Cluster cluster = root.has("config") ? configured_nodes(root) : listed_nodes(root);
    if (const auto sites = root.table("sites")) {
        for (const TomlValue& site : sites->entries()) {
            read_site(*sites, site, cluster);
        }
    }
    if (const auto totem = root.table("totem")) {
        read_totem(*totem, cluster);
    }
    if (const auto quorum = root.table("quorum")) {
        read_quorum_options(*quorum, cluster);
    }
    cluster.corosync = read_node_list(root, "corosync", cluster);
    cluster.pmxcfs = root.boolean("pmxcfs").value_or(false);
    if (!cluster.corosync.empty()) {
        cluster.notes.push_back("A model of corosync runs on " +
                                cluster.describe(cluster.corosync) +
                                ", and a ring with it has no fast exclusion.");
    }
    if (cluster.pmxcfs) {
        cluster.notes.emplace_back("A model of pmxcfs runs in place of cfsd.");
    }
    return cluster;
}

}  // namespace sim
