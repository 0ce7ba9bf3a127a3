// Checks the copies of corosync.conf on this host, as `pvecm config check` does.
#pragma once

#include "totemctl/health/snapshot.h"

namespace totemctl::health {

// Checks the files that differ, or that a remedy in snapshot.health needs, and notes the results in
// snapshot.facts.config. Returns whether any has failed.
[[nodiscard]] bool probe_config_files(const Sources& sources, Snapshot& snapshot);

}  // namespace totemctl::health
