#include "sim/checkers/quorum.h"

#include <algorithm>
#include <utility>

#include "totem/core/text.h"

namespace sim {

void Quorum::on(const Started& event) {
    nodes_[event.where.node] = {};
    in_majority_ &= ~mask_of(event.where.node);
    cancelled_ &= ~mask_of(event.where.node);
    device_votes_for_ &= ~mask_of(event.where.node);
}

void Quorum::on(const QuorumInput& event) {
    const NodeMask self = mask_of(event.where.node);
    votes_.on(event);
    if (event.kind == QuorumInput::Kind::kCancelWait) {
        cancelled_ |= nodes_[event.where.node].members;
        cancelled_in_.insert(nodes_[event.where.node].node_ring);
    } else if (event.kind == QuorumInput::Kind::kDeviceVote) {
        device_votes_for_ = event.value != 0 ? device_votes_for_ | self : device_votes_for_ & ~self;
    } else if (event.kind == QuorumInput::Kind::kOverride &&
               (options_.quorum.tracks_votes || options_.quorum.downscale_to != 0)) {
        tracked_ = std::max(tracked_, event.value);
    }
}

void Quorum::on(const QuorumView& event) {
    const QuorumView before = std::exchange(nodes_[event.where.node], event);
    const std::uint32_t node = event.where.node;
    if (!event.synchronising &&
        share(node, votes_.at_most(node, event.members), event.expected) == Share::kTooFew) {
        in_majority_ &= ~mask_of(node);
    }
    if (event.keeps_votes()) {
        check_quorate(event, before);
        check_waiting(event, before);
        in_majority_ |= mask_of(node);
    } else if (before.keeps_votes() && !cancelled_in_.contains(before.node_ring) &&
               !cancelled_in_.contains(event.node_ring)) {
        cancelled_ &= ~mask_of(event.where.node);
    }
}

Quorum::Share Quorum::share(std::uint32_t node, std::uint32_t node_votes,
                            std::uint32_t expected) const {
    const ClusterConfig& config = votes_.of(node);
    const bool device = (device_votes_for_ & mask_of(node)) != 0;
    const std::uint32_t votes = node_votes + (device ? config.device_votes : 0);
    if (votes * 2 > expected || (either_of_two(options_, config) && expected <= 2 && votes >= 1)) {
        return Share::kEnough;
    }
    return breaks_ties(options_, config) && votes == expected / 2 ? Share::kTie : Share::kTooFew;
}

bool Quorum::may_gain(const QuorumView& view) const {
    const std::uint32_t node = view.where.node;
    const ClusterConfig& config = votes_.of(node);
    const bool plain = !either_of_two(options_, config) && !breaks_ties(options_, config) &&
                       config.device_votes == 0 && options_.quorum.downscale_to == 0 &&
                       options_.quorum.last_man_standing.count() == 0;
    return !waits_for_all(options_) || (plain && (in_majority_ & mask_of(node)) != 0) ||
           (view.members & cancelled_) != 0 ||
           votes_.at_most(node, view.members) + votes_.of(node).device_votes >= view.expected ||
           quorate_in_.contains(view.node_ring);
}

bool Quorum::fixed_votes() const {
    const QuorumOptions& quorum = options_.quorum;
    return !votes_.edited() && quorum.device_votes == 0 && quorum.downscale_to == 0 &&
           quorum.last_man_standing.count() == 0 && !quorum.tie_breaker.on();
}

void Quorum::check_waiting(const QuorumView& event, const QuorumView& before) {
    // In one step the old ring's synchronisation may end and a new ring begin.
    const bool in_old_ring = event.synchronising && !(before.node_ring == event.node_ring);
    if (!before.keeps_votes() && !may_gain(in_old_ring ? before : event)) {
        violate(event.where, "Q10",
                "quorate with " + members_text(event.members) +
                    " while it has to wait for all, and nobody there was quorate before");
    }
    quorate_in_.insert(event.node_ring);
}

void Quorum::check_quorate(const QuorumView& event, const QuorumView& before) {
    // In one step the old ring's synchronisation may end and a new ring begin.
    const bool gained = event.quorate && !before.quorate && before.node_ring == event.node_ring;
    if (gained && event.synchronising) {
        violate(event.where, "Q16", "quorum gained during a synchronisation");
    }
    if (!event.synchronising && !(event.ring == event.node_ring)) {
        violate(event.where, "Q5",
                "quorate for ring " + text(event.ring) + " while messages are ordered in " +
                    text(event.node_ring));
    }
    const std::uint32_t node = event.where.node;
    const Share found = share(node, votes_.at_most(node, event.members), event.expected);
    const auto evidence = [&event] {
        return totem::text("quorate with {}, expecting {} votes", members_text(event.members),
                           event.expected);
    };
    if (found == Share::kTooFew) {
        // Between the configuration and the end of its synchronisation this is Q16, after it Q2.
        const char* const property = event.synchronising ? "Q16" : "Q2";
        violate(event.where, votes_.of(node).device_votes != 0 ? "Q14" : property, evidence());
    } else if (found == Share::kTie && !before.keeps_votes() && !event.synchronising) {
        violate(event.where, "Q12", "became " + evidence() + ": a half may only keep quorum");
    }
}

void Quorum::on(const SyncWaits& event) {
    if (event.waiting_for == 0 || !event.listed || (event.waiting_for & ~event.members) != 0) {
        violate(event.where, "L8",
                "waits for " + members_text(event.waiting_for) + " in a ring of " +
                    members_text(event.members));
    }
}

void Quorum::on(const Settled& event) {
    for (std::uint32_t node = 0; node < nodes_.size(); ++node) {
        if ((event.members & mask_of(node)) != 0 && nodes_[node].expected != 0) {
            check_settled(event, node);
        }
    }
}

// Long after a heal each node has the quorum that its ring's votes give, neither more nor less.
void Quorum::check_settled(const Settled& event, std::uint32_t node) {
    const QuorumView& view = nodes_[node];
    const ClusterConfig& config = votes_.of(node);
    const bool exact = !votes_.set_at_run_time();
    const std::uint32_t votes =
        exact ? config.votes_of(event.members) : votes_.at_least(node, event.members);
    // No node may want more votes than there ever were, or than an administrator made it track.
    const std::uint32_t expected = std::min(std::max(view.expected, view.highest_expected),
                                            std::max(votes_.highest_total(), tracked_));
    const bool waited_enough = !waits_for_all(options_) ||
                               votes + config.device_votes >= expected ||
                               (fixed_votes() && quorate_in_.contains(view.node_ring));
    bool must = share(node, votes, expected) == Share::kEnough && waited_enough;
    for (std::uint32_t other = 0; other < nodes_.size(); ++other) {
        must = must || ((event.members & mask_of(other)) != 0 && nodes_[other].quorate &&
                        share(other, votes, nodes_[other].expected) == Share::kEnough);
    }
    const std::uint32_t most = exact ? votes : votes_.at_most(node, event.members);
    const bool may = share(node, most, view.expected) != Share::kTooFew;
    if (applies("Q1") && (view.quorate ? !may : must)) {
        violate(event.where, "Q1",
                totem::text("node {}{} quorate in a ring of {} long after the heal", node + 1,
                            view.quorate ? " is" : " is not", members_text(event.members)));
    }
}

}  // namespace sim
