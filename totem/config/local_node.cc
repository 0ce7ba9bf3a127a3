#include "totem/config/local_node.h"

#include <algorithm>
#include <string>

#include "totem/config/networks.h"
#include "totem/core/text.h"

namespace totem::config {

namespace {

using Indices = std::vector<std::size_t>;

// What a node is called: its name or, when it has none, its address as written.
const std::string& called(const ResolvedNode& node) {
    return node.name.empty() ? node.address_text : node.name;
}

template <typename Matches>
Indices matching(const std::vector<ResolvedNode>& nodes, Matches matches) {
    Indices found;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        if (matches(nodes[i])) {
            found.push_back(i);
        }
    }
    return found;
}

std::string_view short_name(std::string_view name) { return name.substr(0, name.find('.')); }

// The first of corosync's rules that finds somebody: the whole host name, the host name cut at its
// last dot again and again, the short name of both.
Indices by_name(const std::vector<ResolvedNode>& nodes, std::string_view hostname) {
    if (hostname.empty()) {
        return {};
    }
    for (auto name = hostname;; name = name.substr(0, name.rfind('.'))) {
        auto found = matching(nodes, [&](const auto& node) { return called(node) == name; });
        if (!found.empty()) {
            return found;
        }
        if (name.find('.') == std::string_view::npos) {
            break;
        }
    }
    return matching(nodes, [&](const auto& node) {
        return !node.name.empty() && short_name(node.name) == short_name(hostname);
    });
}

// The nodes whose address on config.networks[network] this host has. Link-local addresses repeat
// on other links, so among several nodes a zone decides.
Indices by_address(const ClusterConfig& config, const std::vector<ResolvedNode>& nodes,
                   const HostFacts& facts, std::size_t network) {
    const auto found = matching(
        nodes, [&](const auto& node) { return is_local_address(facts, node.addresses[network]); });
    const auto in_zone = matching(nodes, [&](const ResolvedNode& node) {
        const auto* given = find_address(config.nodes[node.pos], config.networks[network]);
        return given != nullptr && std::ranges::any_of(facts.interfaces, [&](const auto& one) {
                   return one.address == node.addresses[network] &&
                          one.name == zone_of(given->text);
               });
    });
    return in_zone.empty() ? found : in_zone;
}

std::string describe(const ResolvedNode& node) {
    return called(node) + " (" + node.address.to_string() + ')';
}

class Search {
  public:
    Search(const ClusterConfig& config, const std::vector<ResolvedNode>& nodes, Report& report)
        : config_(config), nodes_(nodes), report_(report) {}

    LocalNode decide(const Indices& addressed, const Indices& named);

  private:
    std::optional<std::size_t> only(const Indices& found, const Indices& named);
    void warn(std::size_t index, std::string text) {
        report_.warning(config_.nodes[nodes_[index].pos].line, std::move(text));
    }

    const ClusterConfig& config_;
    const std::vector<ResolvedNode>& nodes_;
    Report& report_;
};

LocalNode Search::decide(const Indices& addressed, const Indices& named) {
    if (addressed.empty() && named.empty()) {
        report_.problem(Stage::kTotem, 0, "No valid name found for local host");
        return {std::nullopt, true};
    }
    if (addressed.empty()) {
        const auto index = only(named, named);
        if (index) {
            warn(*index, "this host is node " + describe(nodes_[*index]) +
                             " by its name, but no interface has that address");
        }
        return {index, false};
    }
    const auto index = only(addressed, named);
    const bool disagree =
        index && !named.empty() && std::find(named.begin(), named.end(), *index) == named.end();
    if (disagree) {
        warn(*index, "this host is node " + describe(nodes_[*index]) +
                         " by its address, but its name is that of node " +
                         describe(nodes_[named.front()]));
    }
    return {index, false};
}

// Of several that match, the one that the name or totem.nodeid points to as well.
std::optional<std::size_t> Search::only(const Indices& found, const Indices& named) {
    if (found.size() == 1) {
        return found.front();
    }
    Indices both;
    std::set_intersection(found.begin(), found.end(), named.begin(), named.end(),
                          std::back_inserter(both));
    if (both.size() == 1) {
        return both.front();
    }
    for (const auto index : found) {
        if (config_.totem.nodeid != 0 && raw(nodes_[index].id) == config_.totem.nodeid) {
            return index;
        }
    }
    report_.problem(Stage::kTotem, config_.nodes[nodes_[found[1]].pos].line,
                    "this host is node " + describe(nodes_[found[0]]) + " and node " +
                        describe(nodes_[found[1]]) +
                        " of the nodelist. Give the right one this host's name, or start totemd "
                        "with --node ID");
    return std::nullopt;
}

}  // namespace

bool is_local_address(const HostFacts& facts, const IpAddress& address) {
    return std::any_of(facts.interfaces.begin(), facts.interfaces.end(), [&](const auto& one) {
        return one.address == address ||
               (one.address.is_loopback_v4() && address.is_loopback_v4() &&
                one.address.same_network(address, one.prefix));
    });
}

std::optional<IpAddress> local_address_in(const HostFacts& facts, const IpAddress& subnet) {
    if (is_local_address(facts, subnet) && !subnet.is_loopback_v4()) {
        return subnet;
    }
    const auto found = std::ranges::find_if(facts.interfaces, [&](const HostInterface& one) {
        return one.address.same_network(subnet, one.prefix);
    });
    return found == facts.interfaces.end() ? std::nullopt : std::optional{found->address};
}

std::vector<std::string> nodelist_to_add(const ClusterConfig& config, const HostFacts& facts) {
    std::vector<std::string> lines{"nodelist {", "    node {"};
    if (!facts.hostname.empty()) {
        lines.push_back("        name: " + std::string{short_name(facts.hostname)});
    }
    const auto interfaces =
        config.totem.interfaces.empty() ? std::vector<InterfaceConfig>(1) : config.totem.interfaces;
    for (const auto& interface : interfaces) {
        const auto subnet = IpAddress::parse(interface.bindnetaddr);
        const auto address = subnet ? local_address_in(facts, *subnet) : std::nullopt;
        lines.push_back(totem::text("        ring{}_addr: {}", interface.number,
                                    address ? address->to_string() : "ADDRESS"));
    }
    // Without a nodeid line the node keeps the id that corosync derived from its address.
    if (config.totem.nodeid != 0) {
        lines.push_back(totem::text("        nodeid: {}", config.totem.nodeid));
    }
    lines.insert(lines.end(), {"    }", "}"});
    return lines;
}

LocalNode find_local_node(const ClusterConfig& config, const std::vector<ResolvedNode>& nodes,
                          const HostFacts& facts, const ResolveOptions& options, Report& report) {
    if (options.local_node != kNoNode) {
        const auto found =
            matching(nodes, [&](const auto& node) { return node.id == options.local_node; });
        if (found.empty()) {
            report.problem(Stage::kTotem, 0,
                           totem::text("node {}, given with --node, is not in the nodelist",
                                       raw(options.local_node)));
            return {std::nullopt, true};
        }
        return {found.front(), false};
    }
    // The first network that has one of this host's addresses decides: the others may be down.
    Indices addressed;
    for (std::size_t i = 0; i < config.networks.size() && addressed.empty(); ++i) {
        addressed = by_address(config, nodes, facts, i);
    }
    Search search{config, nodes, report};
    return search.decide(addressed, by_name(nodes, facts.hostname));
}

}  // namespace totem::config
