// VoteQuorum: what an administrator is told who asks why there is no quorum, once for each ring or
// each reason.
#include <utility>

#include "votequorum/core/service.h"

namespace votequorum {

using totem::group::Notice;
using totem::group::Outbox;

// One node with an old file, or votes changed at run time, and all expect what that one does, also
// when it is gone. To be called before that is decided: then nobody knows any more who it was.
void VoteQuorum::tell_of_more_votes(Outbox& out) {
    const Votes highest = ballot_.tally().highest_expected;
    if (highest <= ballot_.all_votes()) {
        more_told_ = 0;
        return;
    }
    if (std::exchange(more_told_, highest) == highest) {
        return;
    }
    Notice notice;
    notice.kind = Notice::Kind::kMoreExpected;
    notice.a = highest;
    notice.b = ballot_.options().expected_votes;
    for (const totem::NodeId node : members_) {
        const auto voter = ballot_.voters().find(node);
        if (node != ballot_.options().self && voter != ballot_.voters().end() &&
            voter->second.expected_votes == highest) {
            notice.nodes.push_back(node);
        }
    }
    out.notice(std::move(notice));
}

void VoteQuorum::tell_of_fewer_votes(std::string_view option, std::uint32_t before,
                                     Outbox& out) const {
    Notice notice;
    notice.kind = Notice::Kind::kExpectedFollowed;
    notice.a = ballot_.self().expected_votes;
    notice.b = before;
    notice.text = option;
    out.notice(std::move(notice));
}

void VoteQuorum::tell_of_waiting(Outbox& out) const {
    if (ballot_.waiting_for_all()) {
        Notice notice;
        notice.kind = Notice::Kind::kWaitingForAll;
        notice.a = ballot_.tally().total;
        notice.b = ballot_.tally().highest_expected;
        out.notice(std::move(notice));
    }
}

}  // namespace votequorum
