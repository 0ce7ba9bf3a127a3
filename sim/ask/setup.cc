#include "sim/ask/setup.h"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <sstream>
#include <system_error>
#include <utility>

#include "sim/ask/device.h"
#include "sim/ask/preflight.h"
#include "sim/scenario/toml_table.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

constexpr std::uint32_t kLetteredSitesMax = 26;
constexpr const char* kDeviceWord = "device";

std::vector<std::string> pieces(const std::string& text, char separator) {
    std::vector<std::string> found;
    std::istringstream in(text + separator);
    for (std::string piece; std::getline(in, piece, separator);) {
        piece.erase(0, piece.find_first_not_of(' '));
        piece.erase(piece.find_last_not_of(' ') + 1);
        found.push_back(piece);
    }
    return found;
}

totem::Result<NodeList> parse_group(const Cluster& cluster, const std::string& group) {
    NodeList list;
    for (const std::string& word : pieces(group, ',')) {
        if (word.empty()) {
            return std::unexpected<std::string>{"a node is missing; write it like 1,2/3,4,5"};
        }
        const auto nodes = find_nodes(cluster, word);
        if (!nodes) {
            return std::unexpected{nodes.error()};
        }
        list.insert(list.end(), nodes->begin(), nodes->end());
    }
    std::ranges::sort(list);
    return list;
}

// Each group is a list such as "1,pve2,4-6". No node may be in two of them.
totem::Result<std::vector<NodeList>> parse_groups(const Cluster& cluster,
                                                  const std::vector<std::string>& groups) {
    std::vector<NodeList> lists;
    NodeList named;
    for (const std::string& group : groups) {
        const auto list = parse_group(cluster, group);
        if (!list) {
            return std::unexpected{list.error()};
        }
        lists.push_back(*list);
        named.insert(named.end(), list->begin(), list->end());
    }
    std::ranges::sort(named);
    if (const auto twice = std::ranges::adjacent_find(named); twice != named.end()) {
        return std::unexpected{cluster.nodes[*twice].name + " is named twice"};
    }
    return lists;
}

std::string site_letter(std::size_t site) {
    return site < kLetteredSitesMax ? std::string{static_cast<char>('A' + site)}
                                    : totem::text("S{}", site + 1);
}

// In the order of the ids; earlier sites get the nodes that are left over.
totem::Result<void> spread_over_sites(Cluster& cluster, std::size_t sites) {
    if (sites < 2 || sites > cluster.nodes.size()) {
        return std::unexpected{totem::text(
            "the number of sites must be from 2 to that of the nodes, {}", cluster.nodes.size())};
    }
    for (std::size_t node = 0; node < cluster.nodes.size(); ++node) {
        cluster.nodes[node].site = site_letter(node * sites / cluster.nodes.size());
    }
    return {};
}

totem::Result<void> assign_sites(Cluster& cluster, const std::string& text) {
    if (text.find_first_not_of("0123456789") == std::string::npos) {
        return spread_over_sites(cluster, totem::parse_number<std::size_t>(text).value_or(0));
    }
    std::vector<std::string> names;
    std::vector<std::string> groups;
    for (const std::string& site : pieces(text, '/')) {
        const std::vector<std::string> halves = pieces(site, '=');
        const std::string name = halves.size() > 1 ? halves.front() : site_letter(names.size());
        if (halves.size() > 2 || name.empty() || name.contains(',')) {
            return std::unexpected{"write it like east=1,2,3/west=4,5"};
        }
        if (std::ranges::contains(names, name) || find_nodes(cluster, name)) {
            return std::unexpected{"the name " + name +
                                   " is taken; give the site another, as in east=1,2,3"};
        }
        names.push_back(name);
        groups.push_back(halves.back());
    }
    const auto lists = parse_groups(cluster, groups);
    if (!lists) {
        return std::unexpected{lists.error()};
    }
    for (std::size_t site = 0; site < names.size(); ++site) {
        for (const std::uint32_t node : (*lists)[site]) {
            cluster.nodes[node].site = names[site];
        }
    }
    const auto without = std::ranges::find(cluster.nodes, std::string(), &ClusterNode::site);
    if (without != cluster.nodes.end()) {
        return std::unexpected{without->name + " is on no site"};
    }
    return names.size() < 2 ? std::unexpected{"name at least two sites"} : totem::Result<void>{};
}

totem::Result<Experiment> cluster_and_measured_links(const Setup& setup,
                                                     const std::string& config_text) {
    Experiment experiment;
    if (!setup.config.empty()) {
        auto cluster = parse_cluster(config_text, setup.config);
        if (!cluster) {
            return std::unexpected{cluster.error()};
        }
        experiment.cluster = std::move(*cluster);
    } else if (setup.nodes) {
        experiment.cluster = default_cluster(*setup.nodes);
        for (std::uint8_t link = 1; link < setup.networks.value_or(1); ++link) {
            experiment.cluster.networks.push_back(link);
        }
    } else if (setup.preflight.empty()) {
        return std::unexpected<std::string>{
            "name the cluster, with --config /etc/corosync/corosync.conf or --nodes 5"};
    }
    if (setup.preflight.empty()) {
        return experiment;
    }
    if (const auto used = use_preflight(setup.preflight, setup.config.empty(), experiment); !used) {
        return std::unexpected{used.error()};
    }
    return experiment;
}

// What is too long for corosync.conf stays too long, and check_experiment() refuses it.
void override_timer(std::uint32_t& timer, const std::optional<Duration>& given) {
    if (given) {
        timer = static_cast<std::uint32_t>(
            std::min<std::int64_t>(std::chrono::ceil<std::chrono::milliseconds>(*given).count(),
                                   std::numeric_limits<std::uint32_t>::max()));
    }
}

// cfsd knows such a node by what its package has diverted, but that need not be installed yet.
bool is_proxmox_node(const std::string& root) {
    std::error_code ignored;
    return std::filesystem::exists(root + "/usr/bin/pmxcfs.distrib", ignored) ||
           std::filesystem::exists(root + "/usr/bin/pveversion", ignored);
}

void add_link_rules(Experiment& experiment, const LinkQuality& quality) {
    const std::vector<NodeList> sites = sites_of(experiment.cluster);
    if (sites.empty()) {
        experiment.links.push_back({.quality = quality});
    }
    for (std::size_t one = 0; one < sites.size(); ++one) {
        for (std::size_t other = one + 1; other < sites.size(); ++other) {
            experiment.links.push_back(
                {.from = sites[one], .to = sites[other], .quality = quality});
        }
    }
}

bool covers(const NodeList& nodes, std::uint32_t node) {
    return nodes.empty() || std::ranges::binary_search(nodes, node);
}

}  // namespace

totem::Result<Experiment> make_experiment(const Setup& setup) {
    std::string config_text;
    if (!setup.config.empty()) {
        auto text = read_text_file(setup.config);
        if (!text) {
            return std::unexpected{text.error()};
        }
        config_text = std::move(*text);
    }
    auto experiment = cluster_and_measured_links(setup, config_text);
    if (!experiment) {
        return experiment;
    }
    Cluster& cluster = experiment->cluster;
    if (cluster.nodes.size() < 2) {
        return std::unexpected<std::string>{
            "the cluster has only one node, so it has no links and no failover"};
    }
    if (const auto assigned =
            setup.sites.empty() ? totem::Result<void>{} : assign_sites(cluster, setup.sites);
        !assigned) {
        return std::unexpected{"--sites " + setup.sites + ": " + assigned.error()};
    }
    if (const auto done =
            setup.device ? set_up_device(cluster, config_text) : totem::Result<void>{};
        !done) {
        return std::unexpected{"--device: " + done.error()};
    }
    override_timer(cluster.totem.timers.token, setup.token);
    override_timer(cluster.totem.timers.token_coefficient, setup.token_coefficient);
    override_timer(cluster.totem.timers.consensus, setup.consensus);
    cluster.totem.timers.fast_exclusion = setup.fast_exclusion.value_or(
        cluster.totem.timers.fast_exclusion &&
        !totem::config::prefers_tuned_timers(cluster.totem.timers, setup.consensus.has_value(),
                                             setup.token_coefficient.has_value()));
    if (setup.files_follow_quorum) {
        cluster.files_follow_quorum = setup.files_follow_quorum;
    } else if (!cluster.files_follow_quorum && !setup.config.empty() &&
               is_proxmox_node(setup.root)) {
        cluster.files_follow_quorum = true;
    }
    add_link_rules(*experiment, setup.link);
    experiment->hardware = setup.hardware;
    experiment->workload = setup.workload;
    experiment->seed = setup.seed;
    experiment->watchdog = setup.watchdog;
    experiment->compare = setup.compare;
    if (const auto checked = check_experiment(*experiment); !checked) {
        return std::unexpected{checked.error()};
    }
    return experiment;
}

totem::Result<std::vector<NodeList>> parse_sides(const Cluster& cluster, const std::string& text) {
    auto sides = parse_groups(cluster, pieces(text, '/'));
    if (!sides) {
        return sides;
    }
    NodeList named;
    for (const NodeList& side : *sides) {
        named.insert(named.end(), side.begin(), side.end());
    }
    if (NodeList rest = all_but(cluster, named); !rest.empty()) {
        sides->push_back(std::move(rest));
    }
    if (sides->size() < 2) {
        return std::unexpected<std::string>{
            "all nodes are on one side; put a / between the sides, as in 1,2/3,4,5"};
    }
    return sides;
}

totem::Result<Split> parse_split(const Cluster& cluster, const std::string& text) {
    const bool names_nodes = find_nodes(cluster, kDeviceWord).has_value();
    std::string rest;                       // the text without the word
    std::vector<std::size_t> device_sides;  // positions in `rest`; `text.size()`: a side of its own
    std::size_t side = 0;
    for (const std::string& group : pieces(text, '/')) {
        std::vector<std::string> words = pieces(group, ',');
        const std::size_t found = names_nodes ? 0 : std::erase(words, kDeviceWord);
        device_sides.insert(device_sides.end(), found, words.empty() ? text.size() : side);
        if (!words.empty()) {
            rest += (side++ == 0 ? "" : "/") + totem::joined(words, ",");
        }
    }
    if (!device_sides.empty() && cluster.quorum.device.model.empty()) {
        return std::unexpected<std::string>{"the cluster has no quorum device; add --device"};
    }
    if (device_sides.size() > 1) {
        return std::unexpected<std::string>{"the device is named twice"};
    }
    auto sides = parse_sides(cluster, rest);
    if (!sides) {
        return std::unexpected{sides.error()};
    }
    Split split{.sides = std::move(*sides)};
    for (const std::size_t at : device_sides) {
        split.without_device = all_but(cluster, at < side ? split.sides[at] : NodeList{});
    }
    return split;
}

std::vector<NodeList> sites_of(const Cluster& cluster) {
    std::vector<NodeList> sites;
    for (const std::uint32_t node : cluster.everybody()) {
        const std::string& name = cluster.nodes[node].site;
        const auto site = std::ranges::find_if(
            sites, [&](const NodeList& each) { return cluster.nodes[each.front()].site == name; });
        if (site != sites.end()) {
            site->push_back(node);
        } else if (!name.empty()) {
            sites.push_back({node});
        }
    }
    return sites;
}

NodeList all_but(const Cluster& cluster, const NodeList& some) {
    NodeList rest = cluster.everybody();
    std::erase_if(rest, [&](std::uint32_t node) { return std::ranges::contains(some, node); });
    return rest;
}

Path path_of(const Experiment& experiment, const Direction& direction) {
    Path path;
    for (const LinkRule& rule : experiment.links) {
        const bool there = covers(rule.from, direction.from) && covers(rule.to, direction.to);
        const bool back = covers(rule.from, direction.to) && covers(rule.to, direction.from);
        if (rule.network.value_or(direction.network) == direction.network &&
            (there || (back && rule.both_ways))) {
            path.latency = rule.quality.latency.value_or(path.latency);
            path.jitter = rule.quality.jitter.value_or(path.jitter);
            path.loss_ppm = rule.quality.loss_ppm.value_or(path.loss_ppm);
            path.bandwidth = rule.quality.bandwidth ? rule.quality.bandwidth : path.bandwidth;
        }
    }
    return path;
}

}  // namespace sim::ask
