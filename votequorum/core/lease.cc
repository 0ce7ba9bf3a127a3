#include "votequorum/core/lease.h"

#include <algorithm>

#include "totem/core/mutant.h"

namespace votequorum {

using totem::Instant;
using totem::link::Grant;

void Lease::set(std::span<const Grant> grants) {
    grants_.assign(grants.begin(), grants.end());
    std::ranges::sort(grants_, {}, &Grant::until);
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
    if (grants_.empty() || now < grants_.front().until || TOTEM_MUTANT(loser_keeps_quorum)) {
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

std::size_t Lease::supporters(Instant now) const {
    const auto valid = std::ranges::upper_bound(grants_, now, {}, &Grant::until);
    return static_cast<std::size_t>(grants_.end() - valid) + 1;
}

bool Lease::quorate_alone() const {
    Ballot alone = *ballot_;
    alone.keep_only({});
    alone.decide(Ballot::Gain::kAllowed);
    return alone.quorate();
}

}  // namespace votequorum
