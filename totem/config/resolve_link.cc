#include "totem/config/resolve_link.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>

#include "totem/config/knet.h"
#include "totem/config/local_node.h"
#include "totem/config/networks.h"
#include "totem/config/schema.h"
#include "totem/core/text.h"

namespace totem::config {

namespace {

constexpr std::uint16_t kDefaultPort = 5405;

// Resolves the network at `index` of ClusterConfig::networks.
class LinkResolver {
  public:
    LinkResolver(const ClusterConfig& config, const HostFacts& facts, ResolvedConfig& resolved,
                 std::size_t index, Report& report)
        : config_(config),
          facts_(facts),
          resolved_(resolved),
          report_(report),
          index_(index),
          number_(config.networks[index]),
          listed_(find_address(config.nodes[resolved.nodes[resolved.local_index].pos], number_)) {
        if (const auto* section = find_interface(config, number_)) {
            interface_ = *section;
        }
    }

    [[nodiscard]] ResolvedLink run();

  private:
    [[nodiscard]] std::optional<IpAddress> bind_address() const;
    void local_from_bindnetaddr();
    void check_listed_address();
    void multicast();
    [[nodiscard]] std::uint32_t interface_index();
    [[nodiscard]] std::uint32_t index_of_zone(std::string_view zone);
    void set_scopes();

    [[nodiscard]] std::string name() const { return totem::text("interface {}", number_); }
    [[nodiscard]] std::uint32_t line_of(const std::string& key) const {
        return config_.line_of(totem::text("totem.interface.{}.{}", number_, key));
    }
    [[nodiscard]] std::uint32_t local_line() const {
        return listed_ != nullptr ? listed_->line : line_of("bindnetaddr");
    }
    [[nodiscard]] const std::string& local_text() const {
        return listed_ != nullptr ? listed_->text : interface_.bindnetaddr;
    }
    void wrong(std::uint32_t line, std::string text) {
        report_.problem(Stage::kTotem, line, std::move(text));
    }

    const ClusterConfig& config_;
    const HostFacts& facts_;
    ResolvedConfig& resolved_;
    Report& report_;
    std::size_t index_;
    std::uint8_t number_;
    const RingAddress* listed_;  // this node's ringN_addr; nullptr when it has none
    InterfaceConfig interface_;  // defaults when the file has no section for this network
    ResolvedLink link_;
};

std::optional<IpAddress> LinkResolver::bind_address() const {
    if (const auto numeric = IpAddress::parse(interface_.bindnetaddr)) {
        return numeric;
    }
    const auto found = facts_.resolved.find(interface_.bindnetaddr);
    return found == facts_.resolved.end() ? std::nullopt
                                          : choose_address(found->second, config_.totem.ip_version);
}

void LinkResolver::local_from_bindnetaddr() {
    const auto bind = bind_address();
    if (!bind) {
        wrong(local_line(), "failed to parse bindnet address '" + interface_.bindnetaddr + '\'');
        return;
    }
    link_.local = *bind;
    if (const auto found = local_address_in(facts_, *bind)) {
        link_.local = *found;
    } else if (bind->is_host()) {
        report_.warning(local_line(),
                        totem::text("this host has no address in the subnet of {}, so network {} "
                                    "stays down. Add the address, then reload",
                                    interface_.bindnetaddr, number_));
    } else {
        wrong(local_line(), "bindnetaddr " + interface_.bindnetaddr + " names no subnet");
    }
}

void LinkResolver::check_listed_address() {
    // find_local_node() warns when the host has none of the node's addresses.
    const auto is_local = [&](const IpAddress& one) { return is_local_address(facts_, one); };
    if (!is_local(link_.local) &&
        std::ranges::any_of(resolved_.nodes[resolved_.local_index].addresses, is_local)) {
        report_.warning(local_line(), totem::text("no interface of this host has the address {}, "
                                                  "so network {} is down until it appears",
                                                  link_.local.to_string(), number_));
    }
    if (interface_.bindnetaddr.empty() || config_.nodes_are_members) {
        return;
    }
    // bindnetaddr is worth a warning only where it would select another address.
    const auto bind = bind_address();
    const auto of_node = [&](const ResolvedNode& node) { return node.addresses[index_] == *bind; };
    const auto of_subnet = [&](const HostInterface& one) {
        return one.address == link_.local && one.address.same_network(*bind, one.prefix);
    };
    if (!bind || (std::ranges::none_of(resolved_.nodes, of_node) &&
                  std::ranges::none_of(facts_.interfaces, of_subnet))) {
        report_.warning(line_of("bindnetaddr"),
                        "interface section bindnetaddr is used together with nodelist. Nodelist "
                        "one is going to be used. Please migrate config file to nodelist.");
    }
}

void LinkResolver::multicast() {
    if (interface_.broadcast) {
        link_.broadcast = true;
        if (!link_.local.is_v4()) {
            wrong(line_of("broadcast"), "broadcast needs IPv4 addresses for " + name());
        }
        return;
    }
    if (interface_.mcastaddr.empty()) {
        if (config_.totem.cluster_name.empty()) {
            wrong(0, "No multicast address specified for " + name());
            return;
        }
        link_.multicast =
            multicast_address(config_.totem.cluster_name, link_.number, link_.local.family);
        return;
    }
    link_.multicast = IpAddress::parse(interface_.mcastaddr);
    const auto line = line_of("mcastaddr");
    if (!link_.multicast || !choose_address({*link_.multicast}, config_.totem.ip_version)) {
        wrong(line, "failed to parse mcast address '" + interface_.mcastaddr + '\'');
    } else if (!link_.multicast->is_multicast()) {
        wrong(line, "mcastaddr is not a correct multicast address for " + name());
    } else if (link_.multicast->family != link_.local.family) {
        wrong(line, "Multicast address family does not match bind address family for " + name());
    }
}

// A zone is an interface's name or its index.
std::uint32_t LinkResolver::index_of_zone(std::string_view zone) {
    const auto number = parse_number(zone, KeyType::kU32);
    const auto found = std::ranges::find_if(facts_.interface_indexes, [&](const auto& entry) {
        return entry.first == zone || entry.second == number;
    });
    const std::uint32_t index = found != facts_.interface_indexes.end() ? found->second : 0;
    const auto has_address = [&](const HostInterface& one) { return one.address == link_.local; };
    const auto other = std::ranges::find_if(facts_.interfaces, has_address);
    const bool right = std::ranges::any_of(facts_.interfaces, [&](const HostInterface& one) {
        return has_address(one) && one.index == index;
    });
    if (!right && other != facts_.interfaces.end()) {
        wrong(local_line(), "'" + local_text() + "' names interface " + std::string{zone} +
                                ", but this host has that address on " + other->name);
    }
    return index;
}

// The interface of the local address; 0 while this host does not have it.
std::uint32_t LinkResolver::interface_index() {
    if (const auto zone = zone_of(local_text()); !zone.empty()) {
        return index_of_zone(zone);
    }
    const auto& all = facts_.interfaces;
    const auto first = std::ranges::find(all, link_.local, &HostInterface::address);
    if (first == all.end()) {
        return 0;
    }
    const auto second = std::find_if(first, all.end(), [&](const HostInterface& one) {
        return one.address == link_.local && one.index != first->index;
    });
    if (second != all.end() && link_.local.needs_scope()) {
        const auto address = link_.local.to_string();
        wrong(local_line(), "this host has the link-local address " + address + " on " +
                                first->name + " and on " + second->name +
                                ". Name the interface, as in " + address + '%' + first->name);
    }
    return first->index;
}

// Every link-local address of a network is reached through the interface of the local address.
void LinkResolver::set_scopes() {
    const std::uint32_t scope = interface_index();
    const auto set = [scope](IpAddress& address) {
        address.scope = address.needs_scope() ? scope : 0;
    };
    set(link_.local);
    if (link_.multicast) {
        set(*link_.multicast);
    }
    for (auto& node : resolved_.nodes) {
        set(node.addresses[index_]);
        node.address = node.addresses.front();
    }
}

ResolvedLink LinkResolver::run() {
    auto& own = resolved_.nodes[resolved_.local_index].addresses[index_];
    const bool udp = config_.totem.transport == Transport::kUdp;
    link_.number = LinkId{number_};
    link_.local = own;
    if (listed_ != nullptr) {
        check_listed_address();
    } else if (!interface_.bindnetaddr.empty()) {
        local_from_bindnetaddr();
        own = link_.local;
    }
    // Broadcast networks share one destination address, so only the port tells them apart.
    const int offset = udp && interface_.broadcast ? 2 * number_ : 0;
    link_.port = interface_.mcastport.value_or(static_cast<std::uint16_t>(kDefaultPort + offset));
    link_.ttl = interface_.ttl.value_or(1);
    const bool knet = config_.totem.transport == Transport::kKnet;
    link_.knet = effective_knet_link(knet ? interface_.knet : KnetLinkConfig{},
                                     effective_timers(config_).token);
    link_.knet.priority = interface_.knet.priority;
    if (knet) {
        link_.port = interface_.mcastport.value_or(default_knet_port(config_.totem, number_));
    }
    if (udp) {
        multicast();
    }
    set_scopes();
    return link_;
}

// Two networks must not share a socket address. With udp a network also uses the port below its
// own.
void check_distinct(const ClusterConfig& config, const ResolvedLink& a, const ResolvedLink& b,
                    Report& report) {
    const int reach = config.totem.transport == Transport::kUdp ? 1 : 0;
    if (std::abs(a.port - b.port) > reach) {
        return;
    }
    const auto* section = find_interface(config, static_cast<std::uint8_t>(b.number));
    const std::uint32_t line = section != nullptr ? section->line : 0;
    const auto both = totem::text("networks {} and {}", static_cast<unsigned>(a.number),
                                  static_cast<unsigned>(b.number));
    if ((a.multicast && a.multicast == b.multicast) || (a.broadcast && b.broadcast)) {
        report.problem(Stage::kTotem, line,
                       "Interfaces multicast address/port pair must differ: give " + both +
                           " different mcastaddr values, or mcastport values at least 2 apart");
    } else if (a.local == b.local && !a.local.is_unspecified()) {
        report.problem(Stage::kTotem, line,
                       both + " both use the address " + a.local.to_string() +
                           ": give them different addresses, or mcastport values at least 2 apart");
    }
}

}  // namespace

void resolve_links(const ClusterConfig& config, const HostFacts& facts, ResolvedConfig& resolved,
                   Report& report) {
    if (const Key* dscp = config.find("totem.ip_dscp")) {
        resolved.dscp = static_cast<std::uint8_t>(dscp->number);
    }
    for (std::size_t index = 0; index < config.networks.size(); ++index) {
        const auto link = LinkResolver{config, facts, resolved, index, report}.run();
        for (const auto& earlier : resolved.links) {
            check_distinct(config, earlier, link, report);
        }
        resolved.links.push_back(link);
    }
}

}  // namespace totem::config
