#include "sim/checkers/two_sides.h"

#include <string>

#include "totem/core/text.h"

namespace sim {

void TwoSides::on(const Started& event) {
    overridden_.on(event);
    nodes_[event.where.node] = {};
    vote_expired_ &= ~mask_of(event.where.node);
}

void TwoSides::on(const ConfigLoaded& event) {
    votes_.on(event);
    known_.on(event);
    returned_.on(event);
    needs_fencing_ = needs_fencing_ || needs_fencing(options_, event.config);
}

void TwoSides::on(const QuorumInput& event) {
    using Kind = QuorumInput::Kind;
    const std::uint32_t node = event.where.node;
    votes_.on(event);
    known_.on(event);
    overridden_.on(event);
    if (event.kind == Kind::kVoteExpired) {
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
    return view.members != 0 && !view.synchronising;
}

bool TwoSides::has_missed_device_removal(std::uint32_t node, std::uint32_t other) const {
    const ClusterConfig& own = votes_.of(node);
    const ClusterConfig& theirs = votes_.of(other);
    const NodeMask members = nodes_[node].members;
    return own.device_votes != 0 && 2 * own.votes_of(members) == own.node_votes() &&
           theirs.version > own.version && theirs.device_votes == 0 &&
           2 * theirs.votes_of(members) < theirs.node_votes();
}

const char* TwoSides::excuse(std::uint32_t node, std::uint32_t other) const {
    if (!needs_fencing_ && returned_.all_beside(nodes_[node].members, other)) {
        return nullptr;
    }
    const bool lowered = votes_.lowered(nodes_[node], other) || votes_.lowered(nodes_[other], node);
    // A half keeps a quorum that it once had, if it wins the tie.
    if (lowered || options_.quorum.tie_breaker.on()) {
        if (needs_fencing_) {
            return "an option that needs fencing";
        }
        if (overridden_.any_of(nodes_[node].members | nodes_[other].members)) {
            return "an override";
        }
    }
    if ((vote_expired_ & (mask_of(node) | mask_of(other))) != 0) {
        return "a pause beyond the arbiter's timeout";
    }
    if (known_.falls_short(node) || known_.falls_short(other)) {
        return "votes that a node does not know of";
    }
    // NOLINTNEXTLINE(readability-suspicious-call-argument): either ring may be that half
    if (has_missed_device_removal(node, other) || has_missed_device_removal(other, node)) {
        return "a half that has missed the removal of the device";
    }
    const bool other_votes =
        votes_.allow_two_sides(nodes_[node], other) || votes_.allow_two_sides(nodes_[other], node);
    return other_votes ? "files with other votes" : nullptr;
}

void TwoSides::check_known_votes(const QuorumView& view) {
    const std::uint32_t node = view.where.node;
    const ClusterConfig& file = votes_.of(node);
    const std::uint32_t known = known_.least(node);
    const std::uint32_t votes = votes_.at_most(node, view.members) + file.device_votes;
    const bool half_suffices =
        breaks_ties(options_, file) || (either_of_two(options_, file) && known <= 2);
    if (applies("Q2") && votes < known / 2 + (half_suffices ? 0 : 1)) {
        violate(view.where, "Q2",
                totem::text("quorate with {}, although it has known of {} votes, and no command "
                            "has lowered them",
                            members_text(view.members), known));
    }
}

void TwoSides::on(const QuorumView& event) {
    const std::uint32_t node = event.where.node;
    nodes_[node] = event;
    returned_.on(event);
    overridden_.on(event, votes_.of(node).listed);
    known_.on(event);
    if (event.quorate && !event.synchronising && known_.in_use()) {
        check_known_votes(event);
    }
    if (!event.quorate || !counts(node)) {
        return;
    }
    for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
        if (nodes_[other].node_ring != event.node_ring && counts(other) &&
            applies("Q15", excuse(node, other)) && nodes_[other].quorate) {
            violate(event.where, "Q15",
                    "the rings of " + members_text(event.members) + " and of " +
                        members_text(nodes_[other].members) + " are both quorate");
        }
    }
}

}  // namespace sim
