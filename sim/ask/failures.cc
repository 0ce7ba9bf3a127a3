#include "sim/ask/failures.h"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <string>
#include <utility>

#include "sim/ask/setup.h"
#include "sim/ask/words.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

// An arbiter, like auto_tie_breaker, may prefer the side with the lowest, the highest or a listed
// id.
bool breaks_ties(const Cluster& cluster, std::uint32_t node) {
    if (!cluster.quorum.auto_tie_breaker && cluster.quorum.device.model.empty()) {
        return false;
    }
    std::istringstream ids(cluster.quorum.auto_tie_breaker ? cluster.quorum.auto_tie_breaker_node
                                                           : cluster.device.tie_breaker);
    for (std::uint32_t id = 0; ids >> id;) {
        if (id == cluster.nodes[node].id) {
            return true;
        }
    }
    return node == 0 || node + 1 == cluster.nodes.size();
}

// Sets of nodes that quorum cannot tell apart.
std::vector<NodeList> interchangeable(const Cluster& cluster) {
    std::vector<NodeList> kinds;
    for (const std::uint32_t node : cluster.everybody()) {
        const auto kind = std::ranges::find_if(kinds, [&](const NodeList& each) {
            const ClusterNode& other = cluster.nodes[each.front()];
            return cluster.nodes.size() > kExhaustiveNodesMax &&
                   other.votes == cluster.nodes[node].votes &&
                   other.site == cluster.nodes[node].site && !breaks_ties(cluster, node) &&
                   !breaks_ties(cluster, each.front());
        });
        if (kind == kinds.end()) {
            kinds.push_back({node});
        } else {
            kind->push_back(node);
        }
    }
    return kinds;
}

// `number` has a digit for each kind: how many of its nodes are on the side.
NodeList numbered_side(const std::vector<NodeList>& kinds, std::size_t number) {
    NodeList side;
    for (const NodeList& kind : kinds) {
        const auto count = static_cast<std::ptrdiff_t>(number % (kind.size() + 1));
        side.insert(side.end(), kind.begin(), kind.begin() + count);
        number /= kind.size() + 1;
    }
    std::ranges::sort(side);
    return side;
}

std::uint64_t votes_of(const Cluster& cluster, const NodeList& nodes) {
    std::uint64_t votes = 0;
    for (const std::uint32_t node : nodes) {
        votes += cluster.nodes[node].votes;
    }
    return votes;
}

}  // namespace

std::optional<std::vector<Incident>> all_splits(const Cluster& cluster, std::size_t most) {
    const std::vector<NodeList> kinds = interchangeable(cluster);
    std::size_t sides = 1;
    for (const NodeList& kind : kinds) {
        sides *= kind.size() + 1;
        if (sides / 2 > most) {
            return std::nullopt;
        }
    }
    // Side N and side `sides - 1 - N` make the same split, and side 0 is empty.
    std::vector<Incident> splits;
    for (std::size_t number = 1; number <= (sides - 1) / 2; ++number) {
        std::vector<NodeList> both{numbered_side(kinds, number)};
        both.push_back(all_but(cluster, both.front()));
        std::ranges::sort(both);
        const std::string name =
            "split " + ids_of(cluster, both[0]) + '/' + ids_of(cluster, both[1]);
        splits.push_back(
            {.kind = Incident::Kind::kPartition, .name = name, .sides = std::move(both)});
    }
    return splits;
}

std::vector<Incident> single_failures(const Cluster& cluster) {
    using Kind = Incident::Kind;
    std::vector<Incident> failures;
    const std::vector<NodeList> kinds = interchangeable(cluster);
    for (const NodeList& kind : kinds) {
        const std::string name = cluster.nodes[kind.front()].name + " loses power";
        failures.push_back({.kind = Kind::kPowerOff, .name = name, .nodes = {kind.front()}});
    }
    for (const NodeList& site : sites_of(cluster)) {
        const std::string name = side_name(cluster, site) + " loses power";
        failures.push_back({.kind = Kind::kPowerOff, .name = name, .nodes = site});
    }
    for (std::uint32_t network = 0; network < cluster.networks.size(); ++network) {
        const std::string name = totem::text("network {}", cluster.networks[network]);
        failures.push_back(
            {.kind = Kind::kNetworkDown, .name = name + " fails", .network = network});
        for (std::size_t kind = 0; cluster.networks.size() > 1 && kind < kinds.size(); ++kind) {
            const std::uint32_t node = kinds[kind].front();
            failures.push_back({.kind = Kind::kInterfaceDown,
                                .name = cluster.nodes[node].name + " loses " + name,
                                .nodes = {node},
                                .network = network});
        }
    }
    if (!cluster.quorum.device.model.empty()) {
        failures.push_back({.kind = Kind::kDeviceDown, .name = "the quorum device fails"});
    }
    return failures;
}

// The file has no netmasks or routes, so it does not tell which network that is.
std::vector<std::vector<Incident>> network_and_device_failures(const Cluster& cluster) {
    if (cluster.quorum.device.model.empty()) {
        return {};
    }
    std::vector<std::vector<Incident>> all;
    for (std::uint32_t network = 0; network < cluster.networks.size(); ++network) {
        const std::string name =
            totem::text("network {} fails, and the device is on it", cluster.networks[network]);
        all.push_back({{.kind = Incident::Kind::kNetworkDown, .name = name, .network = network},
                       {.kind = Incident::Kind::kDeviceDown}});
    }
    return all;
}

std::vector<std::vector<Incident>> isolations(const Cluster& cluster,
                                              const std::vector<Incident>& splits) {
    if (cluster.quorum.device.model.empty()) {
        return {};
    }
    std::vector<NodeList> sides = sites_of(cluster);
    std::erase_if(sides, [](const NodeList& site) { return site.size() == 1; });
    for (const NodeList& kind : interchangeable(cluster)) {
        sides.push_back({kind.front()});
    }
    const auto is_new = [&sides](const NodeList& half) {
        return !std::ranges::contains(sides, half);
    };
    for (const Incident& split : splits) {
        if (votes_of(cluster, split.sides[0]) == votes_of(cluster, split.sides[1])) {
            std::ranges::copy_if(split.sides, std::back_inserter(sides), is_new);
        }
    }
    std::vector<std::vector<Incident>> all;
    for (const NodeList& side : sides) {
        if (side.size() < cluster.nodes.size()) {
            const std::string name = cluster.describe(side) + " loses the others and the device";
            all.push_back({{.kind = Incident::Kind::kPartition, .name = name, .sides = {side}},
                           {.kind = Incident::Kind::kDeviceCut, .nodes = side}});
        }
    }
    return all;
}

}  // namespace sim::ask
