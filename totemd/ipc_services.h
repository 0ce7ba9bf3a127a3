// totemd's table of IPC services: name, lane and special handling of each.
#pragma once

#include <span>

#include "totem/group/service.h"
#include "totem/ipc/service_table.h"

namespace totem::daemon {

// The entries of these services, in the same order. Only root may connect at first.
[[nodiscard]] ipc::ServiceTable ipc_services(std::span<const group::ServiceId> ids);

}  // namespace totem::daemon
