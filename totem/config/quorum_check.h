// What votequorum refuses to start with.
//
// Source: config.md 6.
#pragma once

#include <cstdint>
#include <vector>

#include "totem/config/cluster_config.h"
#include "totem/config/problem.h"
#include "totem/core/types.h"

namespace totem::config {

// All of it at once; `local_listed`: this host is a node of the nodelist.
// The options that are not built yet are refused here with the line they stand in.
void check_quorum(const ClusterConfig& config, bool local_listed, Report& report);

// wait_for_all as it is in force: given, or following two_node.
[[nodiscard]] bool effective_wait_for_all(const QuorumConfig& quorum) noexcept;

// The votes of the quorum device, if there is one: given, or so many that it stands by any one
// node.
[[nodiscard]] std::uint32_t effective_device_votes(const ClusterConfig& config);

// auto_tie_breaker as it is in force: off where its node is no node, and with an odd number of
// votes unless wait_for_all is on, since the larger part could then start again without that node.
struct TieBreaker {
    enum class Kind : std::uint8_t { kNone = 0, kLowest = 1, kHighest = 2, kList = 3 };
    Kind kind = Kind::kNone;
    std::vector<NodeId> nodes{};  // of kList, the first choice first
};
[[nodiscard]] TieBreaker effective_tie_breaker(const ClusterConfig& config);
// The same, whatever the number of votes.
[[nodiscard]] TieBreaker requested_tie_breaker(const QuorumConfig& quorum);

}  // namespace totem::config
