// What a run's quorum options amount to under one version of corosync.conf, as
// docs/admin/quorum.md describes it.
#pragma once

#include <cstdint>
#include <string>

#include "sim/model/options.h"
#include "totem/core/result.h"

namespace sim {

[[nodiscard]] ClusterConfig first_config(const Options& options);
[[nodiscard]] bool waits_for_all(const Options& options);
// With allow_downscale these are the fewest votes that may be expected.
[[nodiscard]] std::uint32_t expected_by_file(const Options& options, const ClusterConfig& config);
// Whether auto_tie_breaker, or two_node, is in force.
[[nodiscard]] bool breaks_ties(const Options& options, const ClusterConfig& config);
[[nodiscard]] bool either_of_two(const Options& options, const ClusterConfig& config);
// The index of the node with which half of the votes may write files.
[[nodiscard]] std::uint32_t tie_break_node(const Options& options, const ClusterConfig& config);
// Two sides may be quorate at once.
[[nodiscard]] bool needs_fencing(const Options& options, const ClusterConfig& config);
// Fails if totemd would not start with these options.
[[nodiscard]] totem::Result<void> check_quorum_options(const Options& options);

}  // namespace sim
