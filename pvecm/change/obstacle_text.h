// Says why a change is refused or stuck: which nodes are the cause, and what to do about it.
#pragma once

#include <map>
#include <string>

#include "pvecm/command.h"
#include "reconfig/change/change.h"

namespace pvecm {

using NodeNames = std::map<totem::NodeId, std::string>;

// "pve2, pve3"
[[nodiscard]] std::string names_text(const totem::change::Nodes& nodes, const NodeNames& names);

// For stderr, without the last line end.
[[nodiscard]] std::string obstacle_text(const Context& context,
                                        const totem::change::Obstacle& obstacle,
                                        const totem::change::Request& request,
                                        const NodeNames& names);

}  // namespace pvecm
