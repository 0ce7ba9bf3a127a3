// Gives totemctl/health, which makes the list of problems, the daemons and files of a Context.
#pragma once

#include "pvecm/command.h"
#include "totemctl/health/sources.h"

namespace pvecm {

// Only the paths, which is enough to ask cfsd.
[[nodiscard]] totemctl::health::Sources paths_of(const Context& context);
// `context` must outlive the result.
[[nodiscard]] totemctl::health::Sources sources_of(Context& context);

// Writes the error if this node has no corosync.conf.
[[nodiscard]] bool require_cluster(Context& context);

}  // namespace pvecm
