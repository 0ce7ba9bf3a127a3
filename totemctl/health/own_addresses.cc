#include "totemctl/health/own_addresses.h"

#include <cerrno>
#include <charconv>
#include <ifaddrs.h>
#include <map>
#include <net/if.h>
#include <netdb.h>
#include <system_error>
#include <unistd.h>

#include "health/daemon_report.h"
#include "totem/host/facts.h"

namespace totemctl::health {

namespace {

// Whether each has a carrier. Empty if the kernel does not tell.
std::map<std::string, bool> host_addresses() {
    std::map<std::string, bool> addresses;
    ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) {
        return addresses;
    }
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        if (const auto address = totem::host::to_address(entry->ifa_addr)) {
            bool& running = addresses[address->to_string()];
            running = running || (entry->ifa_flags & IFF_RUNNING) != 0;
        }
    }
    ::freeifaddrs(list);
    return addresses;
}

// Calls bind() or connect(), and returns its errno or 0.
int with_address(int socket, const std::string& address, decltype(&::connect) call) {
    addrinfo hints{};
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* found = nullptr;
    if (::getaddrinfo(address.c_str(), "0", &hints, &found) != 0) {
        return EAFNOSUPPORT;
    }
    const int error = call(socket, found->ai_addr, found->ai_addrlen) == 0 ? 0 : errno;
    ::freeaddrinfo(found);
    return error;
}

// Connecting a UDP socket looks the route up, and sends nothing. Returns an errno, or 0.
int route_error(const std::string& own, const std::string& peer) {
    const int family = own.find(':') == std::string::npos ? AF_INET : AF_INET6;
    const int socket = ::socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool bound = with_address(socket, own, ::bind) == 0;
    const int error = bound ? with_address(socket, peer, ::connect) : 0;
    ::close(socket);
    // The last two come from routes of the types prohibit and blackhole.
    const bool refused =
        error == ENETUNREACH || error == EHOSTUNREACH || error == EACCES || error == EINVAL;
    return refused ? error : 0;
}

// `own` is this node's address on the network.
void check_routes_from(const std::string& own, const std::string& network, ::health::Facts& facts) {
    for (const ::health::NodeFacts& node : facts.nodes) {
        const auto peer = facts.host.running.find(::health::address_setting(node.id) + network);
        if (node.id == facts.self || peer == facts.host.running.end()) {
            continue;
        }
        if (const int error = route_error(own, peer->second)) {
            facts.host.no_routes.push_back({node.id, network,
                                            "From " + own + " to " + peer->second + ": " +
                                                std::generic_category().message(error) + '.'});
        }
    }
}

}  // namespace

void check_own_addresses(::health::Facts& facts) {
    using ::health::Event;
    const auto addresses = host_addresses();
    const std::string prefix = ::health::address_setting(facts.self);
    std::vector<Event>& events = facts.present.events;
    std::ptrdiff_t working = 0;  // networks
    for (const auto& [name, address] : facts.host.running) {
        // The loopback interface answers for addresses that it does not list.
        if (!name.starts_with(prefix) || address.starts_with("127.") || addresses.empty() ||
            events.empty()) {
            continue;
        }
        std::int64_t network = 0;
        std::from_chars(name.data() + prefix.size(), name.data() + name.size(), network);
        const auto found = addresses.find(address);
        // A route may reach an address whose own interface has no carrier.
        const bool works = std::ranges::any_of(events, [network](const Event& event) {
            return event.kind == ::health::Kind::kInterface && event.network == network &&
                   event.what == "up";
        });
        const Event seen{
            .kind = ::health::Kind::kInterface,
            .node = facts.self,
            .time = events.front().time,
            .what = found != addresses.end() && (found->second || works) ? "up" : "down",
            .text = found == addresses.end() ? address : "",
            .network = network};
        const auto known = std::ranges::find_if(events, [&seen](const Event& event) {
            return event.kind == seen.kind && event.network == seen.network;
        });
        if (known == events.end()) {
            events.push_back(seen);
        } else if (seen.what == "down") {
            *known = seen;
        }
        if (seen.what == "up") {
            ++working;
            check_routes_from(address, std::to_string(network), facts);
        }
    }
    auto& routes = facts.host.no_routes;
    for (::health::RouteFacts& route : routes) {
        route.on_all_networks =
            std::ranges::count(routes, route.peer, &::health::RouteFacts::peer) == working;
    }
}

}  // namespace totemctl::health
