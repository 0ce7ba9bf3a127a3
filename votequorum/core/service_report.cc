// VoteQuorum: what an administrator is told who asks why there is no quorum, once for each ring or
// each reason.
#include <algorithm>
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

void VoteQuorum::tell_of_adrift(Outbox& out) const {
    if (ballot_.quorate()) {
        Notice notice;
        notice.kind = Notice::Kind::kAdrift;
        notice.ring = ring_;
        out.notice(std::move(notice));
    }
}

void VoteQuorum::tell_of_waiting(Outbox& out) const {
    if (ballot_.waiting_for_all()) {
        Notice notice;
        notice.kind = Notice::Kind::kWaitingForAll;
        notice.a = ballot_.tally().total;
        notice.b = ballot_.tally().highest_expected;
        out.notice(std::move(notice));
    } else if (auto nodes = lease_.awaited(); !nodes.empty()) {
        Notice notice;
        notice.kind = Notice::Kind::kVotesBound;
        notice.nodes = std::move(nodes);
        out.notice(std::move(notice));
    }
}

void VoteQuorum::malformed(totem::NodeId sender, Function function, std::string_view what,
                           Outbox& out) const {
    Notice notice;
    notice.kind = Notice::Kind::kMalformedMessage;
    notice.node = sender;
    notice.a = static_cast<std::uint64_t>(id());
    notice.b = static_cast<std::uint64_t>(function);
    notice.text = std::string(what);
    out.notice(std::move(notice));
}

RuntimeKeys VoteQuorum::runtime_keys() const {
    RuntimeKeys keys;
    keys.this_node_id = ballot_.options().self;
    keys.lowest_node_id = keys.highest_node_id = keys.this_node_id;
    for (const auto& [node, voter] : ballot_.voters()) {
        if (voter.state == VoterState::kMember) {
            keys.lowest_node_id = std::min(keys.lowest_node_id, node);
            keys.highest_node_id = std::max(keys.highest_node_id, node);
        }
    }
    keys.ev_barrier = told_expected_;
    keys.ev_tracking_barrier = ballot_.most_expected();
    keys.two_node = ballot_.two_node();
    keys.atb_type = ballot_.options().tie_breaker.kind;
    if (ballot_.options().waits_for_all()) {
        keys.wait_for_all_status = ballot_.waiting_for_all();
    }
    keys.qdevice_can_operate = ballot_.options().device.has_value();
    keys.qdevice_master_wins = device_.master_wins();
    return keys;
}

}  // namespace votequorum
