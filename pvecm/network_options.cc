#include "pvecm/network_options.h"

#include <algorithm>
#include <map>
#include <ostream>

#include "totem/core/text.h"

namespace pvecm {

namespace {

using totem::Result;
using totem::config::IpAddress;

using Texts = std::map<unsigned, std::string>;  // addresses by network

std::string option(const char* head, unsigned number, const char* tail = "_addr") {
    return totem::text("{}{}{}", head, number, tail);
}

Result<Texts> addresses(Host& host, const std::string& node_name, const Values& values) {
    auto texts = given_addresses(values);
    if (!texts || texts->contains(0)) {
        return texts;
    }
    if (texts->empty() || values.find("ring1_addr") != nullptr ||
        values.find("bindnet0_addr") != nullptr) {
        const auto own = resolve_address(host, node_name);
        if (!own) {
            return std::unexpected{own.error() +
                                   "\nEnter the address of this node in /etc/hosts, or give it: "
                                   "-ring0_addr ADDRESS"};
        }
        texts->emplace(0, own->to_string());
    }
    return texts;
}

// totemd binds to the nodelist's address, and warns of a bindnetaddr that points elsewhere.
Result<IpAddress> bind_address(Host& host, unsigned number, const IpAddress& address,
                               const Values& values, std::ostream& notes) {
    const auto* given = values.find(option("bindnet", number));
    if (given == nullptr) {
        return address;
    }
    if (const auto* transport = values.find("transport");
        transport != nullptr && *transport == "knet") {
        notes << "ignoring -" << option("bindnet", number) << ": knet does not use it\n";
        return address;
    }
    auto subnet = resolve_address(host, *given);
    if (!subnet) {
        return subnet;
    }
    if (subnet->family != address.family) {
        return std::unexpected{option("ring ", number, " addresses must be from same IP family!")};
    }
    if (std::ranges::any_of(host.facts_for({}).interfaces, [&](const auto& one) {
            return one.address == address && address.same_network(*subnet, one.prefix);
        })) {
        return subnet;
    }
    notes << "ignoring -" << option("bindnet", number) << ' ' << *given << ": "
          << address.to_string() << " is not this node's address in that subnet. -"
          << option("ring", number) << " selects the address\n";
    return address;
}

}  // namespace

Result<IpAddress> resolve_address(Host& host, const std::string& text) {
    if (const auto numeric = IpAddress::parse(text)) {
        return *numeric;
    }
    const auto found = host.look_up(text);
    const auto usable =
        std::ranges::find_if(found, [](const IpAddress& one) { return !one.is_loopback(); });
    if (usable != found.end()) {
        return *usable;
    }
    return std::unexpected{"hostname lookup '" + text + "' failed - " +
                           (found.empty()
                                ? std::string{"the name has no address"}
                                : "got local IP address '" + found.front().to_string() + '\'')};
}

Result<Texts> given_addresses(const Values& values) {
    Texts texts;
    for (unsigned number = 0; number <= totem::config::kLinkMax; ++number) {
        const auto* ring = values.find(option("ring", number));
        const auto* link = values.find(option("link", number, ""));
        if (ring != nullptr && link != nullptr) {
            return std::unexpected{option("ring", number) + " and " + option("link", number, "") +
                                   " mean the same: give one of them"};
        }
        if (ring != nullptr || link != nullptr) {
            texts[number] = ring != nullptr ? *ring : parse_link(*link).address;
        }
    }
    if (values.find("bindnet1_addr") != nullptr && !texts.contains(1)) {
        return std::unexpected<std::string>{
            "Param bindnet1_addr set but ring1_addr not specified!"};
    }
    return texts;
}

std::map<unsigned, std::uint8_t> given_priorities(const Values& values) {
    std::map<unsigned, std::uint8_t> priorities;
    for (unsigned number = 0; number <= totem::config::kLinkMax; ++number) {
        const auto* link = values.find(option("link", number, ""));
        if (const auto priority = link != nullptr ? parse_link(*link).priority : std::nullopt) {
            priorities[number] = *priority;
        }
    }
    return priorities;
}

std::string shared_address_error(unsigned one, unsigned other, const std::string& address) {
    return totem::text(
        "networks {} and {} both use the address {}, and would fail together. Give each its own",
        one, other, address);
}

Result<std::vector<NewNetwork>> networks_of(Host& host, const std::string& node_name,
                                            const Values& values, std::ostream& notes) {
    const auto texts = addresses(host, node_name, values);
    if (!texts) {
        return std::unexpected{texts.error()};
    }
    const auto* mode = values.find("rrp_mode");
    if (texts->size() > 1 && mode != nullptr && *mode != "passive") {
        return std::unexpected{
            std::string{*mode == "none"
                            ? "rrp_mode none would use only the first network"
                            : "rrp_mode active is not supported: totemd sends each frame on one "
                              "working network, not on all of them"} +
            ". Give -rrp_mode passive"};
    }
    auto priorities = given_priorities(values);
    std::vector<NewNetwork> networks;
    std::vector<IpAddress> resolved;
    for (const auto& [number, text] : *texts) {
        const auto address = resolve_address(host, text);
        const auto bind = address ? bind_address(host, number, *address, values, notes) : address;
        if (!bind) {
            return std::unexpected{bind.error()};
        }
        if (const auto same = std::ranges::find(resolved, *address); same != resolved.end()) {
            const NewNetwork& first =
                networks.at(static_cast<std::size_t>(same - resolved.begin()));
            return std::unexpected{
                shared_address_error(first.number, number, address->to_string())};
        }
        networks.push_back({number, text, bind->to_string(), address->is_v4(), priorities[number]});
        resolved.push_back(*address);
    }
    // One ip_version cannot pick the right family for names on both kinds of network.
    const auto on_v4 = std::ranges::count(networks, true, &NewNetwork::v4);
    const bool mixed = on_v4 != 0 && on_v4 != std::ssize(networks);
    for (std::size_t i = 0; mixed && i < networks.size(); ++i) {
        if (!IpAddress::parse(networks[i].address)) {
            networks[i].address = resolved[i].to_string();
        }
    }
    return networks;
}

}  // namespace pvecm
