#include "sim/experiment/cluster.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <string_view>

#include "sim/experiment/experiment.h"
#include "sim/experiment/omissions.h"
#include "sim/scenario/toml_table.h"
#include "totem/config/address.h"
#include "totem/config/load.h"
#include "totem/config/quorum_check.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace sim {

namespace {

namespace config = totem::config;

// As totemd derives it; 0 where that takes the resolver.
std::uint32_t id_in_config(const config::NodeConfig& node, const config::TotemConfig& totem) {
    if (node.nodeid != 0 || node.addresses.empty()) {
        return node.nodeid;
    }
    const auto address = config::IpAddress::parse(node.addresses.front().text);
    const std::uint32_t id = address && address->is_v4() ? address->v4_value() : 0;
    return totem.clear_node_high_bit ? id & 0x7FFFFFFFU : id;
}

void add_nodes(const config::ClusterConfig& file, Cluster& cluster) {
    for (const config::NodeConfig& node : file.nodes) {
        const std::string address = node.addresses.empty() ? "" : node.addresses.front().text;
        const bool by_address = node.nodeid == 0 || !config::IpAddress::parse(address);
        const std::string fallback =
            by_address && !address.empty() ? address : totem::text("node{}", node.nodeid);
        cluster.nodes.push_back({id_in_config(node, file.totem),
                                 node.name.empty() ? fallback : node.name, node.quorum_votes});
    }
    if (std::ranges::contains(cluster.nodes, 0U, &ClusterNode::id)) {
        cluster.notes.emplace_back(
            "Some nodes have no nodeid, so all are numbered from 1 in the order of the file.");
        for (std::uint32_t index = 0; index < cluster.nodes.size(); ++index) {
            cluster.nodes[index].id = index + 1;
        }
    }
    std::ranges::stable_sort(cluster.nodes, {}, &ClusterNode::id);
}

template <typename Matches>
NodeList nodes_where(const Cluster& cluster, const Matches& matches) {
    NodeList nodes = cluster.everybody();
    std::erase_if(nodes, [&](std::uint32_t node) { return !matches(cluster.nodes[node]); });
    return nodes;
}

// "3" or "3-5", where both ends are nodes.
NodeList nodes_by_id(const Cluster& cluster, std::string_view word) {
    const std::size_t dash = word.find('-');
    const auto first = totem::parse_number<std::uint32_t>(word.substr(0, dash));
    const auto last = dash == std::string_view::npos
                          ? first
                          : totem::parse_number<std::uint32_t>(word.substr(dash + 1));
    const auto exists = [&cluster](std::optional<std::uint32_t> id) {
        return id && std::ranges::contains(cluster.nodes, *id, &ClusterNode::id);
    };
    if (!exists(first) || !exists(last)) {
        return {};
    }
    return nodes_where(
        cluster, [&](const ClusterNode& node) { return node.id >= *first && node.id <= *last; });
}

std::string known_names(const Cluster& cluster) {
    constexpr std::size_t kNamedMax = 8;
    std::string nodes;
    std::vector<std::string> sites;
    for (std::size_t index = 0; index < cluster.nodes.size(); ++index) {
        const ClusterNode& node = cluster.nodes[index];
        if (index < kNamedMax) {
            nodes += totem::text("{}{} (id {})", index == 0 ? "" : ", ", node.name, node.id);
        }
        if (!node.site.empty() && !std::ranges::contains(sites, node.site)) {
            sites.push_back(node.site);
        }
    }
    nodes += cluster.nodes.size() > kNamedMax ? ", ..." : "";
    nodes += sites.empty() ? "" : "; the sites are " + totem::joined(sites);
    return "the nodes are " + nodes;
}

}  // namespace

NodeList Cluster::everybody() const {
    NodeList all(nodes.size());
    std::ranges::iota(all, 0U);
    return all;
}

config::ClusterConfig Cluster::as_config() const {
    config::ClusterConfig file;
    file.totem = totem;
    file.quorum = quorum;
    file.quorum.provider = "corosync_votequorum";
    file.networks = networks;
    file.nodes_are_members = old_member_list;
    for (const ClusterNode& node : nodes) {
        config::NodeConfig& listed = file.nodes.emplace_back();
        listed.nodeid = node.id;
        listed.name = node.name;
        listed.quorum_votes = node.votes;
    }
    return file;
}

std::uint32_t Cluster::device_votes() const {
    return quorum.device.model.empty() ? 0 : config::effective_device_votes(as_config());
}

config::EffectiveTimers Cluster::timers() const { return config::effective_timers(as_config()); }

std::string Cluster::describe(const NodeList& some) const {
    if (some.empty() || (some.size() == nodes.size() && nodes.size() > 1)) {
        return "all nodes";
    }
    const std::string& site = nodes[some.front()].site;
    if (!site.empty() && some.size() > 1 &&
        some ==
            nodes_where(*this, [&site](const ClusterNode& node) { return node.site == site; })) {
        return "site " + site;
    }
    // Four or more in a row are named by their ends.
    std::string text;
    for (std::size_t first = 0; first < some.size();) {
        std::size_t last = first;
        while (last + 1 < some.size() && some[last + 1] == some[last] + 1) {
            ++last;
        }
        last = last - first >= 3 ? last : first;
        text += (first == 0 ? "" : ", ") + nodes[some[first]].name;
        text += last == first ? "" : " to " + nodes[some[last]].name;
        first = last + 1;
    }
    return text;
}

Cluster default_cluster(std::uint32_t nodes) {
    Cluster cluster;
    for (std::uint32_t id = 1; id <= nodes; ++id) {
        cluster.nodes.push_back({id, totem::text("node{}", id)});
    }
    return cluster;
}

totem::Result<void> read_device_net(const config::ClusterConfig& file, DeviceNet& device) {
    if (const config::Key* const key = file.find("quorum.device.net.algorithm")) {
        if (key->text != "ffsplit" && key->text != "lms" && key->text != "2nodelms" &&
            key->text != "test") {
            return std::unexpected{totem::text("{}:{}: algorithm must be ffsplit, lms or 2nodelms",
                                               file.file, key->line)};
        }
        device.ffsplit = key->text == "ffsplit";
    }
    if (const config::Key* const key =
            file.find("quorum.device.net.keep_active_partition_tie_breaker")) {
        device.keeps_active =
            !device.ffsplit || (key->text != "off" && key->text != "no" && key->text != "0");
    }
    if (const config::Key* const key = file.find("quorum.device.net.tie_breaker")) {
        if (key->text != "lowest" && key->text != "highest" &&
            !totem::parse_number<std::uint32_t>(key->text)) {
            return std::unexpected{totem::text(
                "{}:{}: tie_breaker must be lowest, highest or a node id", file.file, key->line)};
        }
        device.tie_breaker = key->text;
    }
    return {};
}

totem::Result<Cluster> load_cluster(const std::string& path) {
    const auto text = read_text_file(path);
    return text ? parse_cluster(*text, path) : std::unexpected{text.error()};
}

totem::Result<Cluster> parse_cluster(const std::string& text, const std::string& path) {
    const config::LoadResult loaded = config::parse(text, path);
    if (!loaded.config) {
        return std::unexpected{config::to_string(loaded.problems.front())};
    }
    const config::ClusterConfig& file = *loaded.config;
    if (file.nodes.empty() || file.nodes.size() > kExperimentNodesMax) {
        return std::unexpected{
            totem::text("{}: the nodelist has {} nodes; the simulator needs 1 to {}", path,
                        file.nodes.size(), kExperimentNodesMax)};
    }
    config::Report report(path);
    config::check_quorum(file, true, report);
    if (!report.ok()) {
        return std::unexpected{config::to_string(report.problems().front())};
    }
    Cluster cluster{
        .totem = file.totem, .quorum = file.quorum, .old_member_list = file.nodes_are_members};
    cluster.networks = file.networks.empty() ? cluster.networks : file.networks;
    cluster.totem.key.clear();
    cluster.without_provider = file.quorum.provider.empty();
    add_nodes(file, cluster);
    if (const config::Key* const key = file.find("quorum.files_follow_quorum")) {
        cluster.files_follow_quorum = key->text == "yes";
    }
    if (const config::Key* const key = file.find("quorum.files_disk_wait")) {
        cluster.files_disk_wait = std::chrono::milliseconds{key->number};
    }
    if (const auto read = read_device_net(file, cluster.device); !read) {
        return std::unexpected{read.error()};
    }
    std::ranges::copy(omissions(loaded), std::back_inserter(cluster.notes));
    const auto twice = std::ranges::adjacent_find(cluster.nodes, {}, &ClusterNode::id);
    if (twice != cluster.nodes.end()) {
        return std::unexpected{totem::text("{}: two nodes have the id {}", path, twice->id)};
    }
    return cluster;
}

totem::Result<NodeList> find_nodes(const Cluster& cluster, const std::string& word) {
    for (const NodeList& nodes :
         {nodes_where(cluster, [&word](const ClusterNode& node) { return node.name == word; }),
          nodes_where(cluster, [&word](const ClusterNode& node) { return node.site == word; }),
          nodes_by_id(cluster, word), word == "all" ? cluster.everybody() : NodeList{}}) {
        if (!nodes.empty() && !word.empty()) {
            return nodes;
        }
    }
    return std::unexpected{"there is no node or site \"" + word + "\"; " + known_names(cluster)};
}

}  // namespace sim
