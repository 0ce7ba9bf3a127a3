#include "votequorum/core/lease.h"

#include <algorithm>

namespace votequorum {

using totem::Instant;
using totem::link::Grant;

void Lease::set(std::span<const Grant> grants) {
    grants_.assign(grants.begin(), grants.end());
    std::ranges::sort(grants_, {}, &Grant::until);
}

// Beside a quorate member, no node outside the ring has quorum, whatever grant it holds. And the
// lease promises nothing for two_node, for an override, or for a quorum by the device's vote.
std::vector<totem::NodeId> Lease::awaited() const {
    if (ballot_->two_node() || ballot_->self().expected_votes < ballot_->all_votes()) {
        return {};
    }
    std::vector<totem::NodeId> nodes;
    Votes present = 0;
    Votes unbound = 0;
    for (const auto& [node, voter] : ballot_->voters()) {
        if (voter.state != VoterState::kMember || !ballot_->listed(node)) {
            continue;
        }
        const bool own = node == ballot_->options().self;
        if (own ? ballot_->quorate() : (voter.flags & kFlagQuorate) != 0) {
            return {};
        }
        present += voter.votes;
        if (own ? bound_ : (voter.flags & kFlagBound) != 0) {
            nodes.push_back(node);
        } else {
            unbound += voter.votes;
        }
    }
    const Votes needed = majority(std::max(ballot_->tally().highest_expected, present));
    return unbound < needed && needed <= present ? nodes : std::vector<totem::NodeId>{};
}

bool Lease::holds_at(Instant when, const Ballot& ballot) const {
    std::vector<totem::NodeId> nodes;
    for (const auto& [node, voter] : ballot.voters()) {
        const auto grant = std::ranges::find(grants_, node, &Grant::grantor);
        if (grant == grants_.end() || when < grant->until) {
            nodes.push_back(node);
        }
    }
    if (sync_records_ == nullptr) {
        return ballot.quorate_with(nodes);
    }
    Ballot overtaken = ballot;
    overtaken.assume_completed(sync_members_, *sync_records_);
    return overtaken.quorate_with(nodes);
}

bool Lease::covers(Instant now, Ballot::Gain gain) const {
    if (grants_.empty() || now < grants_.front().until) {
        return true;
    }
    Ballot decided = *ballot_;
    decided.decide(gain);
    return !decided.quorate() || holds_at(now, decided);
}

Instant Lease::end() const {
    if (!ballot_->quorate()) {
        return {};
    }
    const auto needed = std::ranges::partition_point(
        grants_, [this](const Grant& grant) { return holds_at(grant.until, *ballot_); });
    return needed != grants_.end() ? needed->until : Instant::max();
}

void Lease::check(Instant now) {
    if (ballot_->quorate() && supporters(now) <= grants_.size() && !holds_at(now, *ballot_)) {
        broken_.record("the node is quorate after its lease has ended",
                       {{"grants", grants_.size()},
                        {"valid", supporters(now) - 1},
                        {"votes", ballot_->tally().total},
                        {"expected", ballot_->tally().highest_expected}});
    }
}

std::size_t Lease::supporters(Instant now) const {
    const auto valid = std::ranges::upper_bound(grants_, now, {}, &Grant::until);
    return static_cast<std::size_t>(grants_.end() - valid) + 1;
}

bool Lease::quorate_alone() const {
    Ballot alone = *ballot_;
    alone.keep_only({});
    alone.decide(Ballot::Gain::kAllowed);
    // The votes of a reload count once the ring has delivered them, which the next ring may do.
    return alone.quorate() || ballot_->options().votes >= majority(ballot_->all_votes());
}

// Some of `nodes` may only be joining. One that has never been a member has the votes of the list.
totem::link::SideQuorum Lease::quorum_of(std::span<const totem::NodeId> nodes) const {
    using totem::link::SideQuorum;
    const auto& by_list = ballot_->options().listed_votes;
    Votes votes = 0;
    for (const totem::NodeId node : nodes) {
        const auto voter = ballot_->voters().find(node);
        const Votes listed = by_list.contains(node) ? by_list.at(node) : 1;
        const Votes own = voter != ballot_->voters().end() ? voter->second.votes : listed;
        votes += ballot_->listed(node) ? own : 0;
    }
    const Votes needed =
        majority(std::max<Votes>(ballot_->tally().highest_expected, ballot_->all_votes()));
    if (votes >= needed && !ballot_->waiting_for_all()) {
        return SideQuorum::kExclusive;
    }
    if (!ballot_->quorate_with(nodes)) {
        return SideQuorum::kNone;
    }
    // Once these nodes are a ring of their own, the device has chosen between them and the others.
    const bool chosen = std::ranges::all_of(ballot_->voters(), [&](const auto& entry) {
        return entry.second.state == VoterState::kDead ||
               std::ranges::binary_search(nodes, entry.first);
    });
    const bool contested = ballot_->two_node() || (ballot_->options().device && !chosen);
    return contested ? SideQuorum::kContested : SideQuorum::kExclusive;
}

}  // namespace votequorum
