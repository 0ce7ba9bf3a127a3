#include "totem/config/reload.h"

#include <algorithm>
#include <array>
#include <bitset>
#include <iterator>
#include <span>
#include <string_view>
#include <utility>

#include "totem/config/networks.h"
#include "totem/core/text.h"

namespace totem::config {

namespace {

// In the order in which corosync names them; behind those what without kronosnet cannot change
// either.
constexpr auto kFixed = std::to_array<std::string_view>({
    "totem.version",
    "totem.threads",
    "totem.ip_dscp",
    "totem.netmtu",
    "totem.transport",
    "totem.cluster_name",
    "quorum.provider",
    "system.move_to_root_cgroup",
    "system.allow_knet_handle_fallback",
    "system.sched_rr",
    "system.priority",
    "system.qb_ipc_type",
    "system.state_dir",
    "totem.nodeid",
    "totem.clear_node_high_bit",
    "quorum.wait_for_all",
    "quorum.auto_tie_breaker",
    "quorum.auto_tie_breaker_node",
    "quorum.last_man_standing",
    "quorum.last_man_standing_window",
    "quorum.allow_downscale",
    "quorum.expected_votes_tracking",
});

// Of a network that stays in use.
constexpr auto kFixedOfNetwork =
    std::to_array<std::string_view>({"mcastaddr", "mcastport", "ttl", "broadcast"});

// Put back only where they would switch sealing on or off; how strong a ring is sealed does not
// depend on them. On knet they can change.
constexpr std::array<std::string_view, 3> kSealing{
    "totem.secauth",
    "totem.crypto_cipher",
    "totem.crypto_hash",
};

std::string notice(std::string_view key) {
    return "Modified entry '" + std::string{key} +
           "' in corosync.conf cannot be changed at run-time";
}

bool same_value(const Key* a, const Key* b) {
    if (a == nullptr || b == nullptr) {
        return a == b;
    }
    return a->type == b->type && a->number == b->number &&
           (a->type != KeyType::kString || a->text == b->text);
}

void put_back_key(const ClusterConfig& running, std::string_view name, ClusterConfig& next) {
    std::erase_if(next.keys, [&](const Key& key) { return key.name == name; });
    if (const auto* old = running.find(name)) {
        const auto at = std::lower_bound(
            next.keys.begin(), next.keys.end(), name,
            [](const Key& key, std::string_view wanted) { return key.name < wanted; });
        next.keys.insert(at, *old);
    }
}

bool both_knet(const ClusterConfig& running, const ClusterConfig& wanted) {
    return running.totem.transport == Transport::kKnet &&
           wanted.totem.transport == Transport::kKnet;
}

// The same for the values that the keys stand for.
void put_back_values(const ClusterConfig& running, ClusterConfig& next) {
    auto& totem = next.totem;
    const auto& old = running.totem;
    if (!both_knet(running, next)) {
        totem.secauth = old.secauth;
        totem.knet = old.knet;
    }
    totem.knet.allow_handle_fallback = old.knet.allow_handle_fallback;
    totem.version = old.version;
    totem.cluster_name = old.cluster_name;
    totem.dialect = old.dialect;
    totem.assumption = old.assumption;
    totem.choice = old.choice;
    totem.transport = old.transport;
    totem.nodeid = old.nodeid;
    totem.clear_node_high_bit = old.clear_node_high_bit;
    totem.netmtu = old.netmtu;
    next.quorum.provider = running.quorum.provider;
    next.quorum.wait_for_all = running.quorum.wait_for_all;
    next.quorum.auto_tie_breaker = running.quorum.auto_tie_breaker;
    next.quorum.auto_tie_breaker_node = running.quorum.auto_tie_breaker_node;
    next.quorum.last_man_standing = running.quorum.last_man_standing;
    next.quorum.last_man_standing_window = running.quorum.last_man_standing_window;
    next.quorum.allow_downscale = running.quorum.allow_downscale;
    next.quorum.expected_votes_tracking = running.quorum.expected_votes_tracking;
    next.system = running.system;
}

// The interface section of a network that stays in use keeps its group, port and ttl.
void put_back_interface(const ClusterConfig& running, std::uint8_t number, ClusterConfig& next) {
    const auto* old = find_interface(running, number);
    InterfaceConfig kept = old != nullptr ? *old : InterfaceConfig{};
    kept.number = number;
    const auto* bind = next.find(totem::text("totem.interface.{}.bindnetaddr", number));
    kept.bindnetaddr = bind != nullptr ? bind->text : "";
    const auto* wanted = find_interface(next, number);
    kept.knet = wanted != nullptr ? wanted->knet : KnetLinkConfig{};
    auto& interfaces = next.totem.interfaces;
    std::erase_if(interfaces, [&](const auto& one) { return one.number == number; });
    interfaces.insert(std::ranges::lower_bound(interfaces, number, {}, &InterfaceConfig::number),
                      std::move(kept));
}

ClusterConfig put_back(const ClusterConfig& running, const ClusterConfig& wanted,
                       std::vector<std::string>& notices) {
    auto next = wanted;
    const auto fix = [&](std::string_view name) {
        // `pvecm add` writes down the transport that a knet file has left out.
        const bool only_spelt_out = name == "totem.transport" && both_knet(running, wanted);
        if (!only_spelt_out && !same_value(running.find(name), wanted.find(name))) {
            notices.push_back(notice(name));
            put_back_key(running, name, next);
        }
    };
    put_back_values(running, next);
    next.networks = networks_in_use(next);  // they depend on the transport
    // A new network may need another address family.
    if (running.networks == next.networks && running.networks.size() == 1) {
        fix("totem.ip_version");
        next.totem.ip_version = running.totem.ip_version;
    }
    std::ranges::for_each(kFixed, fix);
    for (const auto number : running.networks) {
        if (std::ranges::find(next.networks, number) == next.networks.end()) {
            continue;
        }
        const auto path = totem::text("totem.interface.{}.", number);
        if (running.networks.size() == 1 && next.networks.size() == 1) {
            fix(path + "bindnetaddr");
        }
        for (const auto name : kFixedOfNetwork) {
            fix(path + std::string{name});
        }
        put_back_interface(running, number, next);
    }
    if (next.totem.secauth != wanted.totem.secauth) {
        const auto before = notices.size();
        std::ranges::for_each(kSealing, fix);
        if (notices.size() == before) {  // no line changed, but what is assumed for a missing one
            notices.push_back(notice("totem.secauth"));
        }
    }
    return next;
}

// A node that both configurations list.
struct StayingNode {
    NodeId id = kNoNode;
    std::bitset<kLinkMax + 1> unchanged;  // networks on which it keeps its address, by number
    std::vector<std::string> moves;       // corosync's line for each address that changes
};

StayingNode compare(const ResolvedConfig& running, const ResolvedNode& old,
                    const ResolvedConfig& next, const ResolvedNode& now) {
    StayingNode node{old.id, {}, {}};
    for (std::size_t i = 0; i < running.links.size(); ++i) {
        const auto link =
            std::ranges::find(next.links, running.links[i].number, &ResolvedLink::number);
        if (link == next.links.end()) {
            continue;
        }
        const auto number = static_cast<std::size_t>(link->number);
        const auto& from = old.addresses[i];
        const auto& to = now.addresses[static_cast<std::size_t>(link - next.links.begin())];
        if (from.without_scope() == to.without_scope()) {
            node.unchanged.set(number);
        } else {
            node.moves.push_back(
                totem::text("new config has different address for link {} (addr changed from {} to "
                            "{}). Internal value was NOT changed.",
                            number, from.to_string(), to.to_string()));
        }
    }
    return node;
}

std::vector<StayingNode> staying_nodes(const ResolvedConfig& running, const ResolvedConfig& next) {
    std::vector<StayingNode> nodes;
    for (const auto& old : running.nodes) {
        const auto now = std::ranges::find(next.nodes, old.id, &ResolvedNode::id);
        if (now != next.nodes.end()) {
            nodes.push_back(compare(running, old, next, *now));
        }
    }
    return nodes;
}

// Nodes apply a reload at different moments, so every two of them need a network that is the same
// before and after. Returns the lines of the refusal, or nothing.
std::vector<std::string> lost_connection(const std::vector<StayingNode>& nodes) {
    const auto name = [](const StayingNode& node) { return std::to_string(raw(node.id)); };
    std::string cause;
    std::vector<std::string> errors;
    for (const auto& one : nodes) {
        std::ranges::copy(one.moves, std::back_inserter(errors));
        const auto other = std::ranges::find_if(
            nodes, [&](const auto& node) { return (node.unchanged & one.unchanged).none(); });
        if (!cause.empty() || other == nodes.end()) {
            continue;
        }
        if (one.unchanged.none() || other->unchanged.none()) {
            cause = "node " + name(one.unchanged.none() ? one : *other) +
                    " would keep none of its addresses";
        } else {
            cause = "nodes " + name(one) + " and " + name(*other) +
                    " would have no unchanged network in common";
        }
    }
    if (cause.empty()) {
        return {};
    }
    errors.push_back("Cannot configure new interface definitions: " + cause +
                     ". Use two reloads: first add or change one network while another stays as it "
                     "is, then change or remove the other");
    return errors;
}

// Whether `now` has an address that `old` had on the same network.
bool share_address(const ResolvedConfig& running, const ResolvedNode& old,
                   const ResolvedConfig& next, const ResolvedNode& now) {
    const auto unchanged = compare(running, old, next, now).unchanged;
    for (std::size_t i = 0; i < running.links.size(); ++i) {
        if (unchanged[static_cast<std::size_t>(running.links[i].number)] &&
            !old.addresses[i].is_unspecified()) {
            return true;
        }
    }
    return false;
}

// Nodes may come and go; those that stay remain connected, and this node keeps its id.
std::vector<std::string> address_errors(const ResolvedConfig& running, const ResolvedConfig& next) {
    auto errors = lost_connection(staying_nodes(running, next));
    if (running.self != next.self) {
        errors.push_back(
            totem::text("the id of this node cannot be changed at run-time (from {} to {})",
                        raw(running.self), raw(next.self)));
    }
    return errors;
}

}  // namespace

ReloadPlan plan_reload(const RunningConfig& running, const ClusterConfig& wanted,
                       const HostFacts& facts, const ResolveOptions& options) {
    ReloadPlan plan;
    plan.next.cluster = put_back(running.cluster, wanted, plan.notices);
    auto resolved = resolve(plan.next.cluster, facts, options);
    for (const auto& problem : resolved.problems) {
        plan.errors.push_back(to_string(problem));
    }
    if (!resolved.config) {
        return plan;
    }
    plan.next.resolved = std::move(*resolved.config);
    plan.errors = address_errors(running.resolved, plan.next.resolved);
    return plan;
}

std::vector<std::string> renumbered_members(const ResolvedConfig& running,
                                            const ResolvedConfig& next,
                                            std::span<const NodeId> members) {
    std::vector<std::string> errors;
    for (const ResolvedNode& old : running.nodes) {
        const auto now = std::ranges::find_if(
            next.nodes, [&](const auto& node) { return share_address(running, old, next, node); });
        const bool runs = std::ranges::find(members, old.id) != members.end();
        if (now != next.nodes.end() && now->id != old.id && runs) {
            errors.push_back(totem::text(
                "the id of node {} ({}) cannot be changed to {} while that node is running",
                raw(old.id), old.address.to_string(), raw(now->id)));
        }
    }
    return errors;
}

}  // namespace totem::config
