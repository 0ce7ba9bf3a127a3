#include "pvecm/guests/definitions.h"

#include <algorithm>
#include <array>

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
                                 Reference{"controller", {"sdn/controllers.cfg", "SDN controller"}},
                                 Reference{"fabric", {"sdn/fabrics.cfg", "SDN fabric"}},
                                 Reference{"ipam", {"sdn/ipams.cfg", "IPAM"}},
                                 Reference{"dns", {"sdn/dns.cfg", "DNS server"}},
                                 Reference{"reversedns", {"sdn/dns.cfg", "DNS server"}}};

// What a section means on that node, whatever the order of its lines and options.
std::set<Lines> meaning_of(const Section& section, const std::string& node) {
    std::set<Lines> meaning{{section.type, section.applies_to(node) ? "here" : "elsewhere"}};
    for (const Property& property : section.properties) {
        Lines parts = split(property.value, ", ");
        if (is_one_of(property.key, "description alias nodes") ||
            (property.key == "map" && std::ranges::count(parts, "node=" + node) == 0)) {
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

void check_references(Section vnet, const Sides& sides, Lines& problems) {
    for (const auto& [key, kind] : kReferences) {
        if (const std::string name = vnet.value(key); !name.empty()) {
            problems.push_back(definition_problem(kind, name, sides));
            std::ranges::copy(sdn_objects(sides.own, kind)[name].properties,
                              std::back_inserter(vnet.properties));
        }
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

// Bridges and IP sets are made from this file, which is JSON with the names as keys.
bool is_applied(const std::string& vnet, const Files& files) {
    return text_of(files, "sdn/.running-config").find('"' + vnet + "\":") != std::string_view::npos;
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
    return "uses the " + std::string(kind.name) + " '" + name + "', which the cluster " +
           (found == theirs->end() ? "lacks. Copy its lines to the cluster's " + file
                                   : "defines differently for this node. Define it alike in " +
                                         file + " on both sides");
}

Lines vnet_problems(const std::string& name, const Sides& sides) {
    Lines problems{definition_problem(kVnets, name, sides)};
    if (const Sections own = sdn_objects(sides.own, kVnets); own.contains(name)) {
        check_references(own.at(name), sides, problems);
        check_subnets(name, sides, problems);
        if (is_applied(name, sides.own) && !is_applied(name, sides.cluster)) {
            problems.push_back("uses the VNet '" + name +
                               "', which is not applied in the cluster. Once it is defined there, "
                               "run there: pvesh set /cluster/sdn");
        }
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
