#include "reconfig/rejoin/reload_order.h"

#include <algorithm>

#include "totem/core/votes.h"

namespace reconfig::rejoin {

bool reload_waits(const Setup& running, const Setup& next, const RingState& ring) {
    // A quorum device may vote for this node and not for another member.
    totem::Votes announced{0, next.device_votes};
    std::uint64_t to_come = 0;
    for (const ListedNode& node : next.nodes) {
        announced.total += node.votes;
        const RingMember* member = ring.find(node.id);
        const auto before = std::ranges::find(running.nodes, node.id, &ListedNode::id);
        if (member == nullptr || before == running.nodes.end()) {
            continue;
        }
        const std::uint32_t gain = node.votes - std::min(node.votes, before->votes);
        // Two nodes that both gain must not wait for each other.
        if (gain != 0 && node.id == running.self) {
            return false;
        }
        // After an edit that did not reach every disk, two files can have one version.
        const bool runs_another =
            member->version == next.version && member->votes.value_or(node.votes) < node.votes;
        const std::uint32_t late = member->version < next.version || runs_another ? gain : 0;
        announced.held += node.votes - late;
        to_come += late;
    }
    const totem::Votes then{announced.held + to_come + (ring.device_votes ? next.device_votes : 0),
                            announced.total};
    return ring.quorum != Quorum::kNone && to_come != 0 &&
           !announced.is_majority(totem::Tie::kLoses) && then.is_majority(totem::Tie::kLoses);
}

}  // namespace reconfig::rejoin
