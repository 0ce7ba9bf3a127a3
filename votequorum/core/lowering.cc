#include "votequorum/core/lowering.h"

#include <algorithm>

#include "votequorum/core/ballot.h"

namespace votequorum {

bool has_all_listed_votes(const Ballot& ballot) {
    const auto& list = ballot.options().listed_votes;
    return !list.empty() && std::ranges::all_of(list, [&ballot](const auto& listed) {
        const auto voter = ballot.voters().find(listed.first);
        return voter != ballot.voters().end() && voter->second.state == VoterState::kMember &&
               voter->second.votes == listed.second;
    });
}

void LoweringCheck::on_request(const Ballot& ballot, const Lowering& lowering) {
    const Options& options = ballot.options();
    const Reason reason = lowering.reason;
    const bool quorate = ballot.quorate() || ballot.suspended();
    const bool shrinks = options.last_man_standing || options.allow_downscale;
    const bool automatic = reason == Reason::kAllPresent || reason == Reason::kSmallerFile ||
                           reason == Reason::kReturnedVotes;
    const auto wrong = totem::first_broken({
        {reason != Reason::kOption || (shrinks && quorate),
         "an option lowers the expected votes although it is off, or there is no quorum"},
        {reason != Reason::kJoin || !quorate, "a quorate node adopts lower expected votes"},
        {reason != Reason::kAllPresent || has_all_listed_votes(ballot),
         "the expected votes are reset while a listed node is absent or has other votes"},
        {!automatic || lowering.to >= options.listed_total(),
         "the expected votes fall below the listed votes without a command"},
    });
    if (wrong) {
        broken_.record(*wrong, {{"reason", static_cast<std::uint64_t>(reason)},
                                {"from", ballot.self().expected_votes},
                                {"to", lowering.to},
                                {"listed", options.listed_total()}});
    }
}

void LoweringCheck::on_lowering(const Ballot& ballot, const Lowering& lowering) {
    on_request(ballot, lowering);
    least_ = std::min(least_, lowering.to);
}

void LoweringCheck::on_decision(const Ballot& ballot) {
    const std::uint32_t expected = ballot.self().expected_votes;
    if (expected < least_) {
        broken_.record("the expected votes have fallen without a reason",
                       {{"from", least_}, {"to", expected}});
    }
    least_ = expected;
}

}  // namespace votequorum
