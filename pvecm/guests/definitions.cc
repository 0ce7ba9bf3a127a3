#include "pvecm/guests/definitions.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <ranges>

namespace pvecm::guests {

namespace {

constexpr Kind kVnets{"sdn/vnets.cfg", "VNet"};
constexpr Kind kSubnets{"sdn/subnets.cfg", "subnet"};

// A key of an SDN object whose value names another object.
struct Reference {
    std::string_view key;
    Kind kind;
};
// An object refers only to kinds that come later in this list.
constexpr std::array kReferences{Reference{"zone", {"sdn/zones.cfg", "SDN zone"}},
                                 Reference{"ipam", {"sdn/ipams.cfg", "IPAM"}},
                                 Reference{"dns", {"sdn/dns.cfg", "DNS server"}},
                                 Reference{"reversedns", {"sdn/dns.cfg", "DNS server"}}};

// Together they make the node's routing. Many of their sections take effect although no zone names
// them, such as a node's entry in a fabric, or its BGP controller.
constexpr std::array kRouting{
    Kind{"sdn/controllers.cfg", "SDN controller"}, Kind{"sdn/fabrics.cfg", "SDN fabric"},
    Kind{"sdn/route-maps.cfg", "route map"}, Kind{"sdn/prefix-lists.cfg", "prefix list"}};

// What a section means on that node, whatever the order of its lines and options.
std::set<Lines> meaning_of(const Section& section, const std::string& node) {
    std::set<Lines> meaning{{section.type, section.applies_to(node) ? "here" : "elsewhere"}};
    for (const Property& property : section.properties) {
        Lines parts = split(property.value, ", ");
        if (is_one_of(property.key, "description alias nodes") ||
            (property.key == "map" && !std::ranges::contains(parts, "node=" + node))) {
            continue;
        }
        std::ranges::sort(parts);
        parts.push_back(property.key);
        meaning.insert(parts);
    }
    return meaning;
}

// Empty if the file is invalid, which definition_problem() reports.
Sections sdn_objects(const Files& files, const Kind& kind) {
    auto sections = parse_sections(text_of(files, kind.file), true);
    return sections ? std::move(*sections) : Sections{};
}

void check_routing(const Sides& sides, Lines& problems) {
    for (const Kind& kind : kRouting) {
        problems.push_back(definition_problem(kind, "", sides));  // if the file is invalid
        for (const auto& [name, section] : sdn_objects(sides.own, kind)) {
            problems.push_back(definition_problem(kind, name, sides));
        }
    }
}

void check_references(Section vnet, const Sides& sides, Lines& problems) {
    for (const auto& [key, kind] : kReferences) {
        if (const std::string name = vnet.value(key); !name.empty()) {
            problems.push_back(definition_problem(kind, name, sides));
            std::ranges::copy(sdn_objects(sides.own, kind)[name].properties,
                              std::back_inserter(vnet.properties));
        }
    }
    if (std::ranges::any_of(vnet.properties, [](const Property& property) {
            return is_one_of(property.key, "controller secondary-controllers fabric");
        })) {
        check_routing(sides, problems);
    }
}

void check_subnets(const std::string& vnet, const Sides& sides, Lines& problems) {
    const Sections own = sdn_objects(sides.own, kSubnets);
    problems.push_back(definition_problem(kSubnets, "", sides));  // if the file is invalid
    for (const auto& [name, subnet] : own) {
        problems.push_back(subnet.value("vnet") == vnet ? definition_problem(kSubnets, name, sides)
                                                        : "");
    }
    Lines further;
    for (const auto& [name, subnet] : sdn_objects(sides.cluster, kSubnets)) {
        if (subnet.value("vnet") == vnet &&
            (!own.contains(name) || own.at(name).value("vnet") != vnet)) {
            further.push_back(name);
        }
    }
    if (!further.empty()) {
        problems.push_back("uses the VNet '" + vnet + "', to which the cluster adds the subnet " +
                           joined(further) +
                           ". Define that alike in sdn/subnets.cfg on both sides");
    }
}

// The object at KIND.ids.NAME, without a type if there is none. A list such as `nodes` is an
// object.
Section applied_object(const nlohmann::json& running, const char* kind, const std::string& name) {
    const nlohmann::json* object = &running;
    for (const char* key : {kind, "ids", name.c_str()}) {
        if (!object->contains(key)) {
            return {};
        }
        object = &object->at(key);
    }
    Section section{kind};
    for (const auto& property : object->items()) {
        Lines words;
        for (const auto& part : property.value().items()) {
            const bool plain = part.key().empty() && part.value().is_primitive();
            words.push_back(plain ? joined(split(part.value().dump(), "\"")) : part.key());
        }
        section.properties.push_back(
            {property.key(), joined(words | std::views::drop_while(&std::string::empty), ",")});
    }
    return section;
}

// Bridges and IP sets are made from the objects as they were last applied. Empty if it is not.
std::vector<std::set<Lines>> applied_meaning(const std::string& name, const Files& files,
                                             const std::string& node) {
    const auto running =
        nlohmann::json::parse(text_of(files, "sdn/.running-config"), nullptr, false);
    const Section vnet = applied_object(running, "vnets", name);
    if (vnet.type.empty()) {
        return {};
    }
    return {meaning_of(vnet, node),
            meaning_of(applied_object(running, "zones", vnet.value("zone")), node)};
}

}  // namespace

std::string definition_problem(const Kind& kind, const std::string& name, const Sides& sides) {
    const std::string file(kind.file);
    const bool typed = !file.starts_with("mapping/");
    const auto own = parse_sections(text_of(sides.own, file), typed);
    if (own && !own->contains(name)) {
        return {};
    }
    const auto theirs = parse_sections(text_of(sides.cluster, file), typed);
    if (!own || !theirs) {
        return "depends on " + file + ", which is invalid " +
               (own ? "in the cluster: " + theirs.error() : "on this node: " + own.error());
    }
    const auto found = theirs->find(name);
    if (found != theirs->end() &&
        meaning_of(found->second, sides.node) == meaning_of(own->find(name)->second, sides.node)) {
        return {};
    }
    // Only the API enters a subnet in IPAM, without which no guest starts in a zone with DHCP.
    const std::string add = kind.file == kSubnets.file
                                ? "Create it there in the web interface, as it is in this node's "
                                : "Copy its lines to the cluster's ";
    return "uses the " + std::string(kind.name) + " '" + name + "', which the cluster " +
           (found == theirs->end() ? "lacks. " + add + file
                                   : "defines differently for this node. Define it alike in " +
                                         file + " on both sides");
}

Lines vnet_problems(const std::string& name, const Sides& sides) {
    Lines problems{definition_problem(kVnets, name, sides)};
    if (const Sections own = sdn_objects(sides.own, kVnets); own.contains(name)) {
        check_references(own.at(name), sides, problems);
        check_subnets(name, sides, problems);
        const auto applied = applied_meaning(name, sides.own, sides.node);
        if (!applied.empty() && applied != applied_meaning(name, sides.cluster, sides.node)) {
            problems.push_back("uses the VNet '" + name +
                               "', which is not applied alike in the cluster. Once it is defined "
                               "alike, run on both sides: pvesh set /cluster/sdn");
        }
    } else if (sdn_objects(sides.cluster, kVnets).contains(name)) {
        problems.push_back("uses the bridge '" + name +
                           "', which is a VNet in the cluster. Give the bridge another name, or "
                           "replace it with the same VNet on this node");
    }
    std::erase(problems, "");
    return problems;
}

Lines sdn_set_problems(std::string name, const Sides& sides) {
    name.erase(0, name.starts_with("sdn/") ? name.find('/') + 1 : 0);
    if (name.starts_with("guest-ipam-")) {
        return {"uses the IP set '" + name +
                "', which comes from this node's IPAM. That stays behind, so write the addresses "
                "into the rule"};
    }
    // Such as VNET-all and VNET-no-gateway.
    for (const auto& [vnet, section] : sdn_objects(sides.own, kVnets)) {
        if (name.starts_with(lowered(vnet) + '-')) {
            return vnet_problems(vnet, sides);
        }
    }
    return {};
}

}  // namespace pvecm::guests
