#include "health/ssh_host.h"

#include "health/daemon_report.h"
#include "totem/core/text.h"

namespace health {

namespace {

// The number of the network on which this host's name has its address; empty if there is none.
std::string network_of_own_name(const Facts& facts, const Settings& ring) {
    const std::string prefix = address_setting(facts.self);
    for (const auto& [name, address] : ring) {
        if (name.starts_with(prefix) &&
            std::ranges::contains(facts.host.logins.own_addresses, address)) {
            return name.substr(prefix.size());
        }
    }
    return {};
}

std::string ssh_host(const Facts& facts, NodeId node, const Settings& ring) {
    const auto& targets = facts.host.logins.targets;
    if (const auto target = targets.find(node); target != targets.end()) {
        return target->second;
    }
    const std::string prefix = address_setting(node) + network_of_own_name(facts, ring);
    if (const auto first = ring.lower_bound(prefix);
        first != ring.end() && first->first.starts_with(prefix)) {
        return first->second;
    }
    // An outdated file may not list that node.
    const NodeFacts* listed = facts.find(node);
    return listed == nullptr ? totem::text("ADDRESS_OF_NODE_{}", raw(node)) : listed->address;
}

}  // namespace

std::string scp_path(const Facts& facts, NodeId node, const Settings& ring,
                     const std::string& path) {
    const std::string host = ssh_host(facts, node, ring);
    return "root@" + (host.contains(':') ? '[' + host + ']' : host) + ':' + path;
}

}  // namespace health
