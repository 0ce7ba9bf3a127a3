// What Proxmox VE does on this node or in the cluster that a rename would break: running guests,
// HA and Ceph. Each function returns a text that says what to do instead, or an empty one.
#pragma once

#include <string>

#include "pvecm/command.h"
#include "pvecm/rename/request.h"

namespace pvecm::renaming {

[[nodiscard]] std::string running_guests_refusal(const Context& context);
[[nodiscard]] std::string locked_guests_refusal(const Context& context, const Request& request);
[[nodiscard]] std::string ha_refusal(const Context& context);
[[nodiscard]] std::string maintenance_refusal(const Context& context, const Request& request);
[[nodiscard]] std::string ceph_refusal(const Context& context);

}  // namespace pvecm::renaming
