#include "sim/checkers/two_sides.h"

#include <utility>

namespace sim {

void TwoSides::forget(std::uint32_t node) {
    nodes_[node] = {};
    commanded_ &= ~mask_of(node);
    vote_expired_ &= ~mask_of(node);
}

void TwoSides::on(const ConfigLoaded& event) {
    votes_.on(event);
    needs_fencing_ = needs_fencing_ || needs_fencing(options_, event.config);
}

void TwoSides::on(const QuorumInput& event) {
    using Kind = QuorumInput::Kind;
    const std::uint32_t node = event.where.node;
    if (event.kind == Kind::kOverride || event.kind == Kind::kCancelWait) {
        commanded_ |= nodes_[node].members;
        commanded_in_.insert(nodes_[node].node_ring);
    } else if (event.kind == Kind::kVoteExpired) {
        vote_expired_ |= mask_of(node);
    } else if (event.kind == Kind::kDeviceVote) {
        vote_expired_ &= ~mask_of(node);
    }
}

bool TwoSides::counts(std::uint32_t node) const {
    const QuorumView& view = nodes_[node];
    for (std::uint32_t member = 0; member < nodes_.size(); ++member) {
        if ((view.members & mask_of(member)) != 0 && nodes_[member].node_ring != view.node_ring) {
            return false;
        }
    }
    return view.quorate && !view.synchronising && (view.members & commanded_) == 0 &&
           (vote_expired_ & mask_of(node)) == 0;
}

void TwoSides::on(const QuorumView& event) {
    const std::uint32_t node = event.where.node;
    const QuorumView before = std::exchange(nodes_[node], event);
    if (before.node_ring != event.node_ring && (event.members & commanded_) != 0) {
        commanded_ |= mask_of(node);
    }
    const bool whole = (votes_.of(node).listed & ~event.members) == 0;
    if (whole && !event.synchronising && !commanded_in_.contains(event.node_ring)) {
        commanded_ &= ~mask_of(node);
    }
    if (needs_fencing_ || !counts(node)) {
        return;
    }
    for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
        if (nodes_[other].node_ring != event.node_ring && counts(other)) {
            violate(event.where, "Q15",
                    "the rings of " + members_text(event.members) + " and of " +
                        members_text(nodes_[other].members) + " are both quorate");
        }
    }
}

}  // namespace sim
