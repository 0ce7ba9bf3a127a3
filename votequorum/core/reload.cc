#include "votequorum/core/reload.h"

#include <algorithm>

namespace votequorum {

namespace {

bool keeps_list_and_own_votes(const Options& before, const Options& next) {
    const auto device_votes = [](const Options& of) { return of.device ? of.device->votes : 0; };
    return next.votes == before.votes && device_votes(next) == device_votes(before) &&
           std::ranges::is_permutation(next.listed, before.listed);
}

bool changes_only_absent_votes(const Ballot& ballot, const Options& next) {
    const auto is_absent_or_unchanged = [&ballot](const auto& listed) {
        const auto voter = ballot.voters().find(listed.first);
        return voter == ballot.voters().end() || voter->second.state != VoterState::kMember ||
               voter->second.votes == listed.second;
    };
    return next.listed_votes != ballot.options().listed_votes &&
           std::ranges::all_of(next.listed_votes, is_absent_or_unchanged);
}

}  // namespace

bool keeps_expected_votes(const Ballot& ballot, const Options& next) {
    const Options& before = ballot.options();
    const bool may_stay_lowered =
        ballot.self().expected_votes < ballot.all_votes() && keeps_list_and_own_votes(before, next);
    if (next.expected_votes == before.expected_votes) {
        return ballot.last_man_standing() || may_stay_lowered;
    }
    // An override says that the absent nodes are off, whatever votes they have. These two options
    // lower the expected votes without that promise.
    const bool overridden = may_stay_lowered && (ballot.quorate() || ballot.suspended()) &&
                            !before.last_man_standing && !before.allow_downscale;
    return overridden && changes_only_absent_votes(ballot, next) &&
           ballot.tally().total < majority(next.expected_votes);
}

}  // namespace votequorum
