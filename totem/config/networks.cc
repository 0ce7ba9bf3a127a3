#include "totem/config/networks.h"

#include <algorithm>
#include <set>
#include <string>

#include "totem/config/schema.h"
#include "totem/core/text.h"

namespace totem::config {

namespace {

std::string address_key(std::uint8_t network) { return totem::text("ring{}_addr", network); }

// The networks that have addresses in the nodelist.
std::set<std::uint8_t> listed_networks(const ClusterConfig& config) {
    std::set<std::uint8_t> numbers;
    for (const auto& node : config.nodes) {
        for (const auto& address : node.addresses) {
            numbers.insert(address.link);
        }
    }
    numbers.erase(numbers.upper_bound(kLinkMax), numbers.end());  // check_node() reports those
    return numbers;
}

std::set<std::uint8_t> defined_networks(const ClusterConfig& config) {
    auto numbers = listed_networks(config);
    for (const auto& interface : config.totem.interfaces) {
        if (config.totem.transport == Transport::kUdp && !interface.bindnetaddr.empty() &&
            interface.number <= kLinkMax) {
            numbers.insert(interface.number);
        }
    }
    return numbers;
}

// knet ignores rrp_mode, and uses all links.
const Key* rrp_mode(const ClusterConfig& config) {
    return config.totem.transport == Transport::kKnet ? nullptr : config.find("totem.rrp_mode");
}

void check_node(const ClusterConfig& config, const NodeConfig& node,
                const std::set<std::uint8_t>& listed, Report& report) {
    for (const auto& address : node.addresses) {
        if (address.link > kLinkMax) {
            report.problem(Stage::kTotem, address.line,
                           totem::text("interface ring number {} is bigger than allowed maximum {}",
                                       address.link, kLinkMax));
        }
    }
    const std::uint8_t first = config.networks.empty() ? 0 : config.networks.front();
    if (find_address(node, first) == nullptr) {
        report.problem(Stage::kTotem, node.line,
                       "No " + address_key(first) + " specified for node");
    }
    for (const auto network : config.networks) {
        if (network != first && listed.contains(network) &&
            find_address(node, network) == nullptr) {
            report.problem(Stage::kTotem, node.line,
                           "Not all nodes have the same number of links: this node has no " +
                               (config.nodes_are_members
                                    ? totem::text("member section in interface {}", network)
                                    : address_key(network)));
        }
    }
}

void check_mode(const ClusterConfig& config, std::size_t defined, Report& report) {
    const auto* mode = config.find("totem.rrp_mode");
    if (mode != nullptr && !is_word("none|active|passive", mode->text)) {
        const std::string text = "The RRP mode \"" + mode->text +
                                 "\" specified is invalid.  It must be none, active, or passive.";
        // corosync 3 ignores the line. It cannot run a file in which the line matters.
        if (rrp_mode(config) != nullptr && defined > 1) {
            report.problem(Stage::kTotem, mode->line, text);
        } else {
            report.warning(mode->line, text + " The line has no effect in this file");
        }
    }
    if (mode == nullptr || rrp_mode(config) == nullptr) {
        return;
    }
    if (mode->text == "none" && defined > 1) {
        report.warning(mode->line,
                       totem::text("rrp_mode is none, so only network {} of the {} networks is "
                                   "used. Write 'rrp_mode: passive' to use all",
                                   config.networks.front(), defined));
    } else if (mode->text == "active" && defined > 1) {
        report.problem(Stage::kTotem, mode->line,
                       "rrp_mode active is not supported: totemd sends each frame on one working "
                       "network, not on all of them. Write 'rrp_mode: passive', which also "
                       "survives the failure of a network");
    }
}

// Only for a file that corosync 3 could run otherwise.
void check_priority(const ClusterConfig& config, const InterfaceConfig& interface, Report& report) {
    if (interface.knet.priority != KnetLinkConfig{}.priority && config.networks.size() == 1 &&
        config.totem.transport != Transport::kKnet && !config.totem.secauth) {
        report.warning(
            config.line_of(totem::text("totem.interface.{}.knet_link_priority", interface.number)),
            "knet_link_priority has no effect with one network, and corosync refuses it "
            "with this transport");
    }
}

}  // namespace

std::vector<std::uint8_t> networks_in_use(const ClusterConfig& config) {
    const auto defined = defined_networks(config);
    std::vector<std::uint8_t> numbers(defined.begin(), defined.end());
    const auto* mode = rrp_mode(config);
    if (mode != nullptr && mode->text == "none" && !numbers.empty()) {
        numbers.resize(1);
    }
    return numbers;
}

void check_networks(const ClusterConfig& config, Report& report) {
    const auto listed = listed_networks(config);
    const auto defined = defined_networks(config);
    for (const auto& node : config.nodes) {
        check_node(config, node, listed, report);
    }
    check_mode(config, defined.size(), report);
    for (const auto& interface : config.totem.interfaces) {
        check_priority(config, interface, report);
        if (!listed.empty() && interface.number <= kLinkMax &&
            !defined.contains(interface.number)) {
            report.warning(interface.line,
                           totem::text("interface {} is not used: no node has a {}",
                                       interface.number, address_key(interface.number)));
        }
    }
}

const RingAddress* find_address(const NodeConfig& node, std::uint8_t network) {
    const auto found = std::ranges::find(node.addresses, network, &RingAddress::link);
    return found == node.addresses.end() ? nullptr : &*found;
}

const InterfaceConfig* find_interface(const ClusterConfig& config, std::uint8_t network) {
    const auto& interfaces = config.totem.interfaces;
    const auto found = std::ranges::find(interfaces, network, &InterfaceConfig::number);
    return found == interfaces.end() ? nullptr : &*found;
}

}  // namespace totem::config
