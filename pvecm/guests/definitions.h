// Whether the cluster defines a mapping, a CPU model or a VNet as the joining node does.
// Each problem continues "guest 100 ". What the node does not define has none.
#pragma once

#include <string>
#include <string_view>

#include "pvecm/guests/guest.h"

namespace pvecm::guests {

struct Kind {
    std::string_view file;  // has a section for each definition
    std::string_view name;
};

// Empty if there is none.
[[nodiscard]] std::string definition_problem(const Kind& kind, const std::string& name,
                                             const Sides& sides);

// With its subnets, its zone, and what the zone refers to. A plain bridge must not become a VNet.
[[nodiscard]] Lines vnet_problems(const std::string& name, const Sides& sides);
// For an IP set that SDN may generate, such as "sdn/office-all", in lower case.
[[nodiscard]] Lines sdn_set_problems(std::string name, const Sides& sides);

}  // namespace pvecm::guests
