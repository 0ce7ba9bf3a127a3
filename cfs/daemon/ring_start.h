// What the start of cfsd needs to know about that of the ring daemon, which systemd orders after
// it.
#pragma once

#include "cfs/core/tree/tree_view.h"
#include "cfs/daemon/options.h"

namespace cfs {

[[nodiscard]] bool ring_daemon_runs(const CommandLine& line);

// Whether the host's corosync.conf is missing or invalid, and `tree` has one that may replace it
// (HostConfig::repair). A ring daemon that started before that would fail, and stay down.
[[nodiscard]] bool host_config_awaits_repair(const CommandLine& line, const TreeView& tree);

}  // namespace cfs
