// Says why a change is refused or stuck: which nodes are the cause, and what to do about it.
#pragma once

#include <map>
#include <string>

#include "pvecm/command.h"
#include "reconfig/change/change.h"

namespace pvecm {

using NodeNames = std::map<totem::NodeId, std::string>;

// "pve2, pve3"
[[nodiscard]] std::string names_text(const reconfig::change::Nodes& nodes, const NodeNames& names);

// For stderr, without the last line end.
[[nodiscard]] std::string obstacle_text(const Context& context,
                                        const reconfig::change::Obstacle& obstacle,
                                        const reconfig::change::Request& request,
                                        const NodeNames& names);

}  // namespace pvecm
