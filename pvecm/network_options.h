// The networks that the options -ringN_addr, -bindnetN_addr, -linkN and -rrp_mode describe.
#pragma once

#include <iosfwd>
#include <string>
#include <vector>

#include "pvecm/host.h"
#include "pvecm/new_cluster.h"
#include "pvecm/parameters.h"
#include "totem/core/result.h"

namespace pvecm {

// Network 0 defaults to the address of `node_name`, unless only -linkN options name the networks.
// An option that is ignored gets a line in `notes`. The error is a text for the user.
[[nodiscard]] totem::Result<std::vector<NewNetwork>, std::string> networks_of(
    Host& host, const std::string& node_name, const Values& values, std::ostream& notes);

}  // namespace pvecm
