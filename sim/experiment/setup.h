// An Experiment in the terms of the simulated world: options, paths and faults.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "sim/experiment/experiment.h"
#include "sim/model/options.h"
#include "sim/model/schedule.h"
#include "sim/network/link_model.h"

namespace sim {

[[nodiscard]] NodeMask mask_of_nodes(const NodeList& nodes);
// An empty list means all `count` nodes.
[[nodiscard]] NodeMask mask_or_all(const NodeList& nodes, std::size_t count);
[[nodiscard]] NodeList nodes_of_mask(NodeMask mask);

// The node at position i has the id i + 1 there, which keeps the order of the real ids.
[[nodiscard]] Options world_options(const Experiment& experiment);

[[nodiscard]] PerDirection<LinkModel::Path> paths_of(const Cluster& cluster,
                                                     const std::vector<LinkRule>& rules);

// Those that an incident of any kind but kDegrade consists of, with times as in the timeline.
// Those without an end last beyond `experiment.length`.
[[nodiscard]] Schedule faults_of(const Incident& incident, const Experiment& experiment);

// A command, which has no duration.
[[nodiscard]] constexpr bool is_command(Incident::Kind kind) noexcept {
    return kind >= Incident::Kind::kExpectedVotes;
}

}  // namespace sim
