#include "pvecm/preflight/networks.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "pvecm/remote/message.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace pvecm::preflight {

namespace {

using totem::config::HostInterface;
using totem::config::IpAddress;

struct Subnet {
    IpAddress address;
    unsigned prefix = 0;
};

std::string subnet_name(Subnet subnet) {
    for (unsigned bit = subnet.prefix; bit < 128; ++bit) {
        subnet.address.bytes.at(bit / 8) &= static_cast<std::uint8_t>(~(0x80U >> (bit % 8)));
    }
    return totem::text("{}/{}", subnet.address.to_string(), subnet.prefix);
}

// Each machine's address is one of `listed`, or else its first in the subnet.
totem::Result<Network> network_in(std::span<const Machine> machines, const Subnet& subnet,
                                  const std::set<IpAddress>& listed = {}) {
    Network network{subnet_name(subnet)};
    const auto in_subnet = [&](const HostInterface& one) {
        return one.address.same_network(subnet.address, subnet.prefix);
    };
    for (const Machine& machine : machines) {
        auto found = std::ranges::find_if(machine.interfaces, [&](const HostInterface& one) {
            return listed.contains(one.address.without_scope());
        });
        if (found == machine.interfaces.end()) {
            found = std::ranges::find_if(machine.interfaces, in_subnet);
        }
        if (found == machine.interfaces.end()) {
            return std::unexpected{machine.name + " has no address in " + network.name +
                                   " on an interface that is up. Give it one, or choose the "
                                   "networks with -network"};
        }
        if (std::ranges::contains(network.addresses, found->address.without_scope())) {
            return std::unexpected{machine.name + " has the same address as another machine: " +
                                   found->address.to_string()};
        }
        network.addresses.push_back(found->address.without_scope());
    }
    return network;
}

// Whether `own` has a witness's address, which `link` only repeats. Of the links with that address,
// the witness is on the first where it shares a subnet with another node, or else on the first.
bool only_repeats(const HostInterface& own, const totem::config::ResolvedConfig& cluster,
                  std::size_t link) {
    const auto witness = std::ranges::find_if(cluster.nodes, [&](const auto& node) {
        return node.witness &&
               node.addresses.at(link).without_scope() == own.address.without_scope();
    });
    const auto rank = [&](std::size_t each) {
        const bool near = std::ranges::any_of(cluster.nodes, [&](const auto& node) {
            return !node.witness && node.addresses.at(each).same_network(own.address, own.prefix);
        });
        return std::pair{witness->addresses.at(each) != witness->addresses.at(link), !near};
    };
    return witness != cluster.nodes.end() &&
           std::ranges::min(std::views::iota(0UZ, cluster.links.size()), {}, rank) != link;
}

}  // namespace

Networks named_networks(std::span<const Machine> machines, std::string_view subnets) {
    std::vector<Network> networks;
    for (std::size_t start = 0; start <= subnets.size();) {
        const std::string_view text = subnets.substr(start, subnets.find(',', start) - start);
        start += text.size() + 1;
        const std::size_t slash = text.find('/');
        const auto address = IpAddress::parse(text.substr(0, slash));
        const auto prefix = totem::parse_number<std::uint64_t>(text.substr(slash + 1));
        if (!address || !prefix || *prefix > (address->is_v4() ? 32U : 128U)) {
            return std::unexpected{"network: '" + std::string(text) +
                                   "' is not a subnet such as 10.0.0.0/24"};
        }
        auto network = network_in(machines, {*address, static_cast<unsigned>(*prefix)});
        if (!network) {
            return std::unexpected{network.error()};
        }
        networks.push_back(std::move(*network));
    }
    return networks;
}

Networks cluster_networks(std::span<const Machine> machines,
                          const totem::config::ResolvedConfig& cluster) {
    std::vector<Network> networks;
    const auto& own = machines.front().interfaces;
    for (std::size_t i = 0; i < cluster.links.size(); ++i) {
        if (std::ranges::any_of(
                machines | std::views::transform(&Machine::interfaces) | std::views::join,
                [&](const HostInterface& one) { return only_repeats(one, cluster, i); })) {
            continue;
        }
        const totem::config::ResolvedLink& link = cluster.links[i];
        const auto local =
            std::ranges::find(own, link.local.without_scope(), &HostInterface::address);
        if (local == own.end()) {
            return std::unexpected{"no interface that is up has this node's address " +
                                   link.local.to_string()};
        }
        std::set<IpAddress> listed;
        for (const totem::config::ResolvedNode& node : cluster.nodes) {
            listed.insert(node.addresses.at(i).without_scope());
        }
        auto network = network_in(machines, {local->address, local->prefix}, listed);
        if (!network) {
            return std::unexpected{network.error()};
        }
        network->port = link.port;
        network->ttl = link.ttl;
        networks.push_back(std::move(*network));
    }
    return networks;
}

Networks shared_networks(std::span<const Machine> machines) {
    std::vector<Network> networks;
    std::set<std::string> used;
    for (const HostInterface& own : machines.front().interfaces) {
        if (own.address.is_loopback() || own.address.needs_scope() || used.contains(own.name)) {
            continue;
        }
        auto network = network_in(machines, {own.address, own.prefix});
        if (network && !std::ranges::contains(networks, network->name, &Network::name)) {
            used.insert(own.name);
            networks.push_back(std::move(*network));
        }
    }
    if (networks.empty()) {
        return std::unexpected<std::string>{
            "the machines have no subnet in common. If a router joins them, give -network a subnet "
            "that includes them all, such as 10.0.0.0/8"};
    }
    return networks;
}

}  // namespace pvecm::preflight
