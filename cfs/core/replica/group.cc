#include "cfs/core/replica/group.h"

#include <algorithm>

#include "totem/core/hash.h"
#include "totem/core/votes.h"

namespace cfs::replication {

void Group::enter(const View& view, bool newcomer) {
    totem::Hasher name;
    name.add(view.ring);
    std::set<NodeId> on_ring(view.ring_nodes.begin(), view.ring_nodes.end());
    nodes_.clear();
    for (const Process& each : view.members) {
        name.add(each.node);
        name.add(std::uint64_t{each.pid});
        on_ring.insert(each.node);
        if (std::ranges::count(view.members, each.node, &Process::node) == 1) {
            nodes_.insert(each.node);
        }
    }
    std::erase_if(unmet_, [&](const auto& each) { return !on_ring.contains(each.first); });
    for (const NodeId node : on_ring) {
        if (!std::ranges::binary_search(ring_nodes_, node)) {
            unmet_.emplace(node, context_->now());
        }
    }
    if (ring_ != view.ring) {
        quorum_ = {false, quorum_.quorate || quorum_.pending};
    }
    ring_ = view.ring;
    ring_nodes_.assign(on_ring.begin(), on_ring.end());
    view_name_ = ViewName{name.value()};
    view_since_ = context_->now();
    newer_format_ = false;
    understood_.clear();
    newcomer_ = newcomer;
    voting_ = votes_in_force();
}

bool Group::set_voting(VotingIs input) {
    const std::pair options(two_node(), follows_quorum());
    configured_ = std::move(input);
    const Voting before = std::exchange(voting_, votes_in_force());
    return before != voting_ || options != std::pair(two_node(), follows_quorum());
}

// After the tie-break node has died, auto_tie_breaker passes its role on, and may keep a half
// quorate that is no replica quorum. That half writes under an override which needs all its votes.
// A newcomer would count in an override, so it does not agree to this one.
Voting Group::votes_in_force() const {
    Voting voting = configured_.voting;
    std::uint32_t present = 0;
    for (const Voter& each : voting.voters) {
        present += std::ranges::binary_search(ring_nodes_, each.node) ? each.votes : 0;
    }
    if (configured_.auto_tie_breaker && !voting.has_device() && !newcomer_ && present != 0 &&
        present == voting.expected / 2 && !voting.sufficient(ring_nodes_)) {
        voting.expected = static_cast<std::uint32_t>(totem::Votes::highest_total_for(present));
    }
    return voting;
}

void Group::leave() {
    ring_.reset();
    ring_nodes_.clear();
    nodes_.clear();
    unmet_.clear();
    older_.clear();
    quorum_ = {};
    kept_quorum_ = false;
    established_ = false;
}

void Group::on(const QuorumIs& input) {
    quorum_ = ring_ ? input : QuorumIs{};
    kept_quorum_ = kept_quorum_ && (quorum_.quorate || quorum_.pending);
}

void Group::on(ForeignAre& input) {
    if (foreign_ == input.nodes) {
        return;
    }
    foreign_ = std::move(input.nodes);
    for (const NodeId node : foreign_) {
        context_->notify(Notice::Kind::kForeign, node);
    }
}

void Group::shares_epoch(const Voting& votes, const std::vector<NodeId>& synced) {
    const bool alone = two_node() && votes.is_half(synced);
    kept_quorum_ = kept_quorum_ || (quorum_.quorate && !votes.lowered() && !alone);
    for (const NodeId node : synced) {
        unmet_.erase(node);
    }
}

bool Group::may_act_as_half() const {
    if (voting_.has_device()) {
        return voting_.is_half(ring_nodes_);
    }
    return two_node() && voting_.is_half(std::vector(nodes_.begin(), nodes_.end()));
}

bool Group::is_cut_off() const { return !voting_.sufficient(ring_nodes_) && !may_act_as_half(); }

}  // namespace cfs::replication
