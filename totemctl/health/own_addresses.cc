#include "totemctl/health/own_addresses.h"

#include <ifaddrs.h>
#include <map>
#include <net/if.h>
#include <set>
#include <system_error>

#include "health/daemon_report.h"
#include "totem/core/parse_number.h"
#include "totem/host/facts.h"
#include "totem/host/route.h"

namespace totemctl::health {

namespace {

struct HostAddress {
    bool has_carrier = false;
    std::set<std::string> interfaces;  // several in a routed mesh
    std::string netmask;
};
using HostAddresses = std::map<std::string, HostAddress>;

// Empty if the kernel does not tell.
HostAddresses host_addresses() {
    HostAddresses addresses;
    ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) {
        return addresses;
    }
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        if (const auto address = totem::host::to_address(entry->ifa_addr)) {
            HostAddress& known = addresses[address->to_string()];
            const std::string label = entry->ifa_name;  // such as eth0:1
            const auto netmask = totem::host::to_address(entry->ifa_netmask);
            known.has_carrier = known.has_carrier || (entry->ifa_flags & IFF_RUNNING) != 0;
            known.interfaces.insert(label.substr(0, label.find(':')));
            known.netmask = netmask ? netmask->to_string() : "";
        }
    }
    ::freeifaddrs(list);
    return addresses;
}

bool has_ring_address(const std::string& interface, const HostAddresses& addresses,
                      const ::health::Facts& facts) {
    return std::ranges::any_of(facts.host.running, [&](const auto& setting) {
        const auto found = addresses.find(setting.second);
        return found != addresses.end() && found->second.interfaces.contains(interface);
    });
}

// Frames may arrive through another interface although none leaves.
bool sends_in_vain(const std::vector<::health::Event>& events, std::int64_t network) {
    bool lost = false;
    for (const ::health::Event& event : events) {
        const auto* path = event.as<::health::Path>();
        if (path == nullptr || path->network != network) {
            continue;
        }
        if (path->state == ::health::PathState::kUp ||
            path->state == ::health::PathState::kDegraded) {
            return false;
        }
        lost = lost || path->out == ::health::Fault::kDead;
    }
    return lost;
}

// `own` is this node's address on the network.
void check_routes_from(const std::string& own, std::int64_t network, const HostAddresses& addresses,
                       ::health::Facts& facts) {
    ::health::HostFacts& host = facts.host;
    for (const ::health::NodeFacts& node : facts.nodes) {
        const auto peer =
            host.running.find(::health::address_setting(node.id) + std::to_string(network));
        if (node.id == facts.self || peer == host.running.end()) {
            continue;
        }
        const auto route = totem::host::route_between(own, peer->second);
        const std::string ends = "From " + own + " to " + peer->second + ": ";
        ::health::RouteFacts found{node.id, network, route.interface};
        if (route.refusal != 0) {
            found.fault = ends + std::generic_category().message(route.refusal) + '.';
        } else if (!route.interface.empty() && addresses.at(own).has_carrier &&
                   !has_ring_address(route.interface, addresses, facts) &&
                   totem::host::same_subnet(own, peer->second, addresses.at(own).netmask)) {
            found.diverted = true;
            found.fault = ends + "through " + route.interface + " instead of " +
                          host.interfaces.at(network) + '.';
        }
        host.routes.push_back(std::move(found));
    }
}

}  // namespace

void check_own_addresses(::health::Facts& facts) {
    using ::health::Event;
    using ::health::Interface;
    using ::health::InterfaceState;
    const auto addresses = host_addresses();
    const std::string prefix = ::health::address_setting(facts.self);
    std::vector<Event>& events = facts.present.events;
    for (const auto& [name, address] : facts.host.running) {
        // The loopback interface answers for addresses that it does not list.
        if (!name.starts_with(prefix) || address.starts_with("127.") || addresses.empty() ||
            events.empty()) {
            continue;
        }
        const auto network =
            totem::leading_number<std::int64_t>(name.substr(prefix.size())).value_or(0);
        const auto found = addresses.find(address);
        const auto known = std::ranges::find_if(events, [network](const Event& event) {
            return event.is<Interface>() && event.network() == network;
        });
        // A route may reach an address whose own interface has no carrier.
        const bool works = known != events.end() &&
                           known->as<Interface>()->state == InterfaceState::kUp &&
                           !sends_in_vain(events, network);
        const bool up = found != addresses.end() && (found->second.has_carrier || works);
        const Event seen(Interface{.state = up ? InterfaceState::kUp : InterfaceState::kDown,
                                   .lost_address = found == addresses.end() ? address : "",
                                   .network = network},
                         {.node = facts.self, .time = events.front().stamp().time});
        if (known == events.end()) {
            events.push_back(seen);
        } else if (!up) {
            *known = seen;
        }
        if (found != addresses.end()) {
            facts.host.interfaces[network] = *found->second.interfaces.begin();
        }
        if (up) {
            check_routes_from(address, network, addresses, facts);
        }
    }
}

}  // namespace totemctl::health
