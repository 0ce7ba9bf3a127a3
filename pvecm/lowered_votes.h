// Expected votes below what the configuration says, while nodes are missing: somebody overrode the
// cluster's arithmetic, and until those nodes return two sides may both believe in their quorum.
//
// Nothing remembers that. It is read off what is in force against what is configured, so every node
// shows it, also after a restart of the tool, and it ends by itself when the nodes return.
//
// Source: pvecm.md 4 (expected), properties.md Q9.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "pvecm/cluster.h"
#include "totemctl/engine/quorum_text.h"

namespace pvecm {

// Nodes of the configuration that are not members, in its order.
[[nodiscard]] std::vector<ListedNode> missing_nodes(const View& view);

// "pve2 (node 2, 1 vote), pve3 (node 3, 1 vote)"
[[nodiscard]] std::string to_string(const std::vector<ListedNode>& nodes);

using totemctl::votes_text;

// The block that status shows below all else; empty when nothing is lowered.
[[nodiscard]] std::string lowered_votes_text(const View& view);

// Fails if these expected votes are refused, or would leave the cluster without the quorum that
// lowering them is for. No fewer may be expected than are present, the quorum device's included,
// and more than half of them must be present, unless they are raised where there is no quorum
// anyway.
[[nodiscard]] totem::Result<void> check_expected_votes(const View& view, std::uint32_t votes);

}  // namespace pvecm
