// The splits and single failures that `totem-sim partition --all` tries.
#pragma once

#include <optional>
#include <vector>

#include "sim/experiment/experiment.h"

namespace sim::ask {

// Up to this size no split or failure is left out.
inline constexpr std::size_t kExhaustiveNodesMax = 7;

// Every split into two sides. In a larger cluster, one split stands for all that differ only in
// nodes of the same site, votes and role in a tie. Nothing if there are more than `most`.
[[nodiscard]] std::optional<std::vector<Incident>> all_splits(const Cluster& cluster,
                                                              std::size_t most);
// The loss of each node, site and network, and of the quorum device. With several networks, also
// that of each interface.
[[nodiscard]] std::vector<Incident> single_failures(const Cluster& cluster);
// With a quorum device, the loss of each network over which the nodes may also reach the device.
// The first incident of each has its name.
[[nodiscard]] std::vector<std::vector<Incident>> network_and_device_failures(
    const Cluster& cluster);
// With a quorum device, each node, site and half among `splits` that loses the other nodes and the
// device at once. The first incident of each has its name.
[[nodiscard]] std::vector<std::vector<Incident>> isolations(const Cluster& cluster,
                                                            const std::vector<Incident>& splits);

}  // namespace sim::ask
