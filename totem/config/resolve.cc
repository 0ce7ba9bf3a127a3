#include "totem/config/resolve.h"

#include <algorithm>
#include <array>
#include <functional>
#include <iterator>
#include <set>
#include <utility>

#include "totem/config/knet.h"
#include "totem/config/local_node.h"
#include "totem/config/networks.h"
#include "totem/config/resolve_link.h"
#include "totem/config/runtime_keys.h"
#include "totem/config/schema.h"
#include "totem/core/text.h"

namespace totem::config {

namespace {

constexpr std::size_t kHeadersV4 = 28;  // IP and UDP
constexpr std::size_t kHeadersV6 = 48;
constexpr std::size_t kTwoDataHeaders = 90;  // a recovery frame carries a second one
constexpr std::size_t kFrameDataMin = 256;
// What a datagram, and a receiver of corosync 3.1, takes.
constexpr std::uint32_t kNetmtuMax = 65000;

class Resolver {
  public:
    Resolver(const ClusterConfig& config, const HostFacts& facts, const ResolveOptions& options)
        : config_(config), facts_(facts), options_(options), report_(config.file) {}

    [[nodiscard]] ResolveResult run();

  private:
    void nodes();
    void node(const NodeConfig& given);
    void families(std::size_t network);
    void reachable(std::size_t network);
    void unique_addresses(std::size_t network);
    void ids();
    void frame_size();
    void users();

    [[nodiscard]] std::optional<IpAddress> address_of(const std::string& text) const;
    [[nodiscard]] std::string why_no_address(const std::string& text) const;
    // The nodelist line of a node for config_.networks[network].
    [[nodiscard]] const RingAddress& line_of(const ResolvedNode& node, std::size_t network) const {
        return *find_address(config_.nodes[node.pos], config_.networks[network]);
    }
    [[nodiscard]] NodeId id_of(const NodeConfig& given, const IpAddress& address);
    void wrong(std::uint32_t line, std::string text) {
        report_.problem(Stage::kTotem, line, std::move(text));
    }

    const ClusterConfig& config_;
    const HostFacts& facts_;
    const ResolveOptions& options_;
    Report report_;
    ResolvedConfig out_;
    std::vector<Key> uidgid_;
};

std::optional<IpAddress> Resolver::address_of(const std::string& text) const {
    if (const auto numeric = IpAddress::parse(text)) {
        return choose_address({*numeric}, config_.totem.ip_version);
    }
    const auto found = facts_.resolved.find(text);
    if (found == facts_.resolved.end()) {
        return std::nullopt;
    }
    // Debian gives a host's own name the address 127.0.1.1, be there another one or not.
    auto addresses = found->second;
    if (!std::all_of(addresses.begin(), addresses.end(), std::mem_fn(&IpAddress::is_loopback))) {
        std::erase_if(addresses, std::mem_fn(&IpAddress::is_loopback));
    }
    return choose_address(addresses, config_.totem.ip_version);
}

NodeId Resolver::id_of(const NodeConfig& given, const IpAddress& address) {
    if (given.nodeid != 0) {
        return NodeId{given.nodeid};
    }
    if (!address.is_v4()) {
        wrong(given.line, "An IPV6 network requires that a node ID be specified for address '" +
                              address.to_string() + "'.");
        return kNoNode;
    }
    constexpr std::uint32_t kAllButHighBit = 0x7FFFFFFFU;
    const auto value = address.v4_value();
    const auto id = NodeId{config_.totem.clear_node_high_bit ? value & kAllButHighBit : value};
    if (id == kNoNode) {
        wrong(given.line,
              "the node id derived from " + address.to_string() + " is 0: add a nodeid");
    }
    return id;
}

std::string Resolver::why_no_address(const std::string& text) const {
    const auto found = facts_.resolved.find(text);
    const bool known =
        IpAddress::parse(text) || (found != facts_.resolved.end() && !found->second.empty());
    if (!known) {
        return "it is not an IP address, and this host cannot resolve it as a name";
    }
    return address_of(text) ? "it is not the address of a single host"
                            : "totem.ip_version excludes its address family";
}

void Resolver::node(const NodeConfig& given) {
    ResolvedNode node;
    for (const auto number : config_.networks) {
        const auto* line = find_address(given, number);
        const auto address = line != nullptr ? address_of(line->text) : IpAddress{};
        if (line != nullptr && (!address || !address->is_host())) {
            wrong(line->line, "failed to parse node address '" + line->text +
                                  "': " + why_no_address(line->text));
            return;
        }
        node.addresses.push_back(address.value_or(IpAddress{}));
    }
    // check_networks() has reported a node without an address on the first network.
    if (node.addresses.empty() || node.addresses.front().is_unspecified()) {
        return;
    }
    node.address = node.addresses.front();
    node.id = id_of(given, node.address);
    node.name = given.name;
    node.votes = given.quorum_votes;
    node.pos = given.pos;
    node.witness = given.witness;
    node.address_text = line_of(node, 0).text;
    out_.nodes.push_back(std::move(node));
}

void Resolver::nodes() {
    if (config_.nodes.empty()) {
        const std::string text = config_.totem.interfaces.empty()
                                     ? "No interfaces defined"
                                     : "No valid name found for local host";
        report_.problem(Problem{
            Stage::kTotem, config_.file, 0,
            text + ": the file has no nodelist. Add this one, with a node section for every node",
            nodelist_to_add(config_, facts_)});
        return;
    }
    if (config_.nodes_are_members && config_.totem.nodeid != 0) {
        wrong(config_.line_of("totem.nodeid"),
              "nodeid without a nodelist is not supported: the ids of the other nodes would be "
              "unknown. Replace the member sections with a nodelist");
    }
    for (const auto& given : config_.nodes) {
        node(given);
    }
}

void Resolver::families(std::size_t network) {
    const auto& first = out_.nodes.front().addresses[network];
    for (const auto& one : out_.nodes) {
        const auto& address = one.addresses[network];
        if (address.family != first.family) {
            wrong(config_.nodes[one.pos].line,
                  totem::text("Nodes for link {} have different IP families (compared {} with {})",
                              config_.networks[network], address.to_string(), first.to_string()));
            return;
        }
    }
}

// Nodes of one host may have addresses of its loopback, if all do: others reach none of them.
void Resolver::reachable(std::size_t network) {
    const auto looped = [&](const ResolvedNode& one) {
        return one.addresses[network].is_loopback();
    };
    if (std::all_of(out_.nodes.begin(), out_.nodes.end(), looped)) {
        return;
    }
    for (const auto& one : out_.nodes) {
        if (looped(one)) {
            const auto address = one.addresses[network].to_string();
            const auto& given = line_of(one, network);
            wrong(given.line,
                  "no other node reaches " + address +
                      (given.text == address
                           ? ""
                           : ", which '" + given.text + "' means on this host (/etc/hosts)") +
                      ": give the address of a network interface");
        }
    }
}

// Two names may resolve to one address.
void Resolver::unique_addresses(std::size_t network) {
    std::map<IpAddress, const RingAddress*> seen;
    for (const auto& one : out_.nodes) {
        const auto& given = line_of(one, network);
        const auto [before, fresh] = seen.emplace(one.addresses[network], &given);
        if (!fresh) {
            wrong(given.line, "address " + one.addresses[network].to_string() +
                                  " appears twice in the nodelist (" + before->second->text +
                                  " and " + given.text + ')');
        }
    }
}

// Automatic ids are known only now. A repeated address has its own error.
void Resolver::ids() {
    std::set<NodeId> ids;
    std::set<IpAddress> addresses;
    for (const auto& one : out_.nodes) {
        const auto id_line = config_.line_of(totem::text("nodelist.node.{}.nodeid", one.pos));
        if (addresses.insert(one.address).second && one.id != kNoNode &&
            !ids.insert(one.id).second) {
            wrong(id_line != 0 ? id_line : config_.nodes[one.pos].line,
                  totem::text("Nodeid {} appears twice in corosync.conf", raw(one.id)));
        }
    }
}

// A frame must fit every network. With knet, netmtu limits the frame alone: knet fragments it.
void Resolver::frame_size() {
    const bool v4 =
        std::ranges::all_of(out_.links, [](const auto& link) { return link.local.is_v4(); });
    const bool knet = config_.totem.transport == Transport::kKnet;
    const std::size_t around =
        (v4 ? kHeadersV4 : kHeadersV6) + (config_.totem.secauth ? options_.seal_bytes : 0);
    const std::size_t spent = (knet ? 0 : around) + kTwoDataHeaders;
    const std::size_t most = knet ? kKnetFrameMax : kNetmtuMax;
    const std::size_t netmtu = config_.totem.netmtu;
    if (netmtu < spent + kFrameDataMin || netmtu > most) {
        wrong(config_.line_of("totem.netmtu"), totem::text("netmtu {} is not between {} and {}",
                                                           netmtu, spent + kFrameDataMin, most));
        return;
    }
    const std::size_t frame =
        knet ? knet_frame_max(netmtu, effective_timers(config_).detection) : netmtu;
    out_.ring.frame_data_max = std::max(frame, spent + kFrameDataMin) - spent;
}

void Resolver::users() {
    for (const auto& entry : config_.uidgid) {
        const auto& known = entry.group ? facts_.groups : facts_.users;
        const auto found = known.find(entry.text);
        auto id = parse_number(entry.text, KeyType::kU32);
        if (!id && found != known.end()) {
            id = found->second;
        }
        if (!id) {
            const auto* what = entry.group ? "group is not found in /etc/group"
                                           : "user is not found in /etc/passwd";
            report_.problem(
                Problem{Stage::kParser, entry.file, entry.line,
                        "The '" + entry.text + "' " + what + ", please read the documentation."});
            continue;
        }
        uidgid_.push_back({totem::text("uidgid.config.{}{}", entry.group ? "gid." : "uid.", *id),
                           KeyType::kU8, 1, "1", entry.line});
    }
}

ResolveResult Resolver::run() {
    users();
    nodes();
    for (std::size_t network = 0; network < config_.networks.size(); ++network) {
        const bool listed = std::ranges::none_of(
            out_.nodes, [&](const auto& one) { return one.addresses[network].is_unspecified(); });
        if (listed && !out_.nodes.empty()) {
            families(network);
            reachable(network);
            unique_addresses(network);
        }
    }
    ids();
    LocalNode local{std::nullopt, true};
    if (!out_.nodes.empty()) {
        local = find_local_node(config_, out_.nodes, facts_, options_, report_);
    }
    if (local.index) {
        out_.local_index = *local.index;
        out_.self = out_.ring.self = out_.nodes[*local.index].id;
        out_.transport = config_.totem.transport;
        resolve_links(config_, facts_, out_, report_);
        frame_size();
        out_.secauth = config_.totem.secauth;
        out_.block_unlisted_ips = config_.totem.block_unlisted_ips;
        out_.timers = effective_timers(config_);
        apply_timers(out_.timers, out_.ring);
        out_.keys = runtime_keys(config_, out_);
        out_.keys.insert(out_.keys.end(), uidgid_.begin(), uidgid_.end());
    }
    report_.sort();
    ResolveResult result{std::nullopt, report_.problems(), report_.warnings(), local.absent};
    if (report_.ok()) {
        result.config = std::move(out_);
    }
    return result;
}

void add_once(std::vector<std::string>& list, const std::string& text) {
    if (std::find(list.begin(), list.end(), text) == list.end()) {
        list.push_back(text);
    }
}

void add_host_name(const std::string& text, Lookups& wanted) {
    if (!text.empty() && !IpAddress::parse(text)) {
        add_once(wanted.names, text);
    }
}

}  // namespace

Lookups lookups(const ClusterConfig& config) {
    Lookups wanted;
    for (const auto& node : config.nodes) {
        for (const auto& address : node.addresses) {
            add_host_name(address.text, wanted);
        }
    }
    for (const auto& interface : config.totem.interfaces) {
        add_host_name(interface.bindnetaddr, wanted);
    }
    for (const auto& entry : config.uidgid) {
        if (!parse_number(entry.text, KeyType::kU32)) {
            add_once(entry.group ? wanted.groups : wanted.users, entry.text);
        }
    }
    return wanted;
}

ResolveResult resolve(const ClusterConfig& config, const HostFacts& facts,
                      const ResolveOptions& options) {
    return Resolver{config, facts, options}.run();
}

std::vector<Key> merged_keys(const ClusterConfig& config, const ResolvedConfig& resolved) {
    std::map<std::string, Key> keys;
    for (const auto* list : {&config.keys, &resolved.keys}) {
        for (const auto& key : *list) {
            keys.insert_or_assign(key.name, key);
        }
    }
    std::vector<Key> merged;
    std::transform(keys.begin(), keys.end(), std::back_inserter(merged),
                   [](const auto& entry) { return entry.second; });
    return merged;
}

IpAddress multicast_address(const std::string& cluster_name, LinkId link,
                            IpAddress::Family family) {
    // As corosync counts: characters are signed, the sum wraps at 32 bits, 16 of them are kept.
    std::uint32_t sum = 0;
    for (const char c : cluster_name) {
        sum = 2 * sum + static_cast<std::uint32_t>(static_cast<signed char>(c));
    }
    const std::uint32_t id = (sum + static_cast<std::uint32_t>(link)) & 0xFFFFU;
    if (family == IpAddress::Family::kV4) {
        // Modulo 255, not 256: that is what every node of a cluster computes.
        return IpAddress::v4((239U << 24U) | (192U << 16U) | ((id >> 8U) << 8U) | (id % 255U));
    }
    IpAddress address{IpAddress::Family::kV6, {0xFF, 0x15}};
    address.bytes[14] = static_cast<std::uint8_t>(id >> 8U);
    address.bytes[15] = static_cast<std::uint8_t>(id & 0xFFU);
    return address;
}

std::optional<IpAddress> choose_address(const std::vector<IpAddress>& addresses,
                                        IpVersion version) {
    const auto first_of = [&](bool v4) -> std::optional<IpAddress> {
        const auto found = std::find_if(addresses.begin(), addresses.end(),
                                        [&](const auto& one) { return one.is_v4() == v4; });
        return found == addresses.end() ? std::nullopt : std::optional{*found};
    };
    switch (version) {
        case IpVersion::kV4:
            return first_of(true);
        case IpVersion::kV6:
            return first_of(false);
        case IpVersion::kV4ThenV6:
        case IpVersion::kV6ThenV4:
            break;
    }
    const bool v4_first = version == IpVersion::kV4ThenV6;
    const auto first = first_of(v4_first);
    return first ? first : first_of(!v4_first);
}

}  // namespace totem::config
