// What a new configuration may change in a node that runs.
//
// A reload is refused as a whole or done. Entries that cannot change at run time are put back to
// what they were, each with a notice; everything else takes effect. Networks may be added or
// removed and addresses moved while every two nodes keep one network unchanged.
//
// Source: config.md 13; samples of a reload (texts, order).
#pragma once

#include <span>
#include <string>
#include <vector>

#include "totem/config/cluster_config.h"
#include "totem/config/resolve.h"

namespace totem::config {

struct RunningConfig {
    ClusterConfig cluster;
    ResolvedConfig resolved;
};

struct ReloadPlan {
    // Not empty: refused, with these lines for the log; nothing else below is meant.
    std::vector<std::string> errors;
    // "Modified entry 'K' in corosync.conf cannot be changed at run-time"
    std::vector<std::string> notices;
    RunningConfig next;
};

// `wanted` has passed examine() on this host with the same facts and options.
[[nodiscard]] ReloadPlan plan_reload(const RunningConfig& running, const ClusterConfig& wanted,
                                     const HostFacts& facts, const ResolveOptions& options);

// A node cannot change its id while it runs: a line for each of `members`, the ring, that `next`
// gives another at its address. To go on with such a list would be to hear that node no more.
[[nodiscard]] std::vector<std::string> renumbered_members(const ResolvedConfig& running,
                                                          const ResolvedConfig& next,
                                                          std::span<const NodeId> members);

}  // namespace totem::config
