// Turns the daemons' answers, and what this host's files and disks show, into ::health::Facts.
#pragma once

#include "totemctl/health/snapshot.h"

namespace totemctl::health {

// Needs `ring`, `files` and `member_files` of the snapshot. Fills in `facts`, `names` and
// `records_problem`.
void read_facts(const Sources& sources, Snapshot& snapshot);

// From the host's corosync.conf, since totemd may be down. Empty if there is none.
[[nodiscard]] std::string read_cluster_name();

}  // namespace totemctl::health
