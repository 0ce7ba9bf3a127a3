#include "reconfig/rejoin/ring_state.h"

#include <string>

#include "reconfig/rejoin/reconciler.h"
#include "totem/core/text.h"
#include "totem/core/votes.h"
#include "votequorum/core/vote_reset.h"

namespace reconfig::rejoin {

namespace {

QuorumFacts votes_by_ballot(const Setup& setup, const votequorum::Ballot& ballot) {
    const votequorum::Tally tally = ballot.tally();
    QuorumFacts votes{.quorate = ballot.quorate(),
                      .two_node = ballot.two_node(),
                      .present = tally.total,
                      .expected = tally.highest_expected,
                      .configured = ballot.options().expected_votes};
    // Without a nodelist, each node has the votes of its own file.
    if (ballot.options().listed.empty()) {
        return votes;
    }
    for (const ListedNode& node : setup.nodes) {
        const auto voter = ballot.voters().find(node.id);
        if (voter != ballot.voters().end() &&
            voter->second.state == votequorum::VoterState::kMember) {
            votes.raised = votes.raised || voter->second.votes > node.votes;
            votes.by_file += node.votes;
        }
    }
    return votes;
}

// Clients see every such ring as quorate. A file still needs a majority behind it.
QuorumFacts votes_without_provider(const Setup& setup, const RingState& ring) {
    QuorumFacts votes;
    for (const ListedNode& node : setup.nodes) {
        votes.configured += node.votes;
        votes.present += ring.find(node.id) != nullptr ? node.votes : 0;
    }
    votes.quorate = totem::Votes{votes.present, votes.configured}.is_majority(totem::Tie::kLoses);
    return votes;
}

}  // namespace

RingState ring_state_of(const Setup& setup, const RingServices& services) {
    RingState ring;
    const votequorum::Ballot* ballot = services.ballot;
    for (const NodeId node : services.members) {
        const std::string key = totem::text("runtime.members.{}.config_version", raw(node));
        ring.members.push_back({node, services.map.find_u64(key).value_or(0)});
        if (ballot != nullptr && ballot->voters().contains(node)) {
            ring.members.back().votes = ballot->voters().at(node).votes;
        }
    }
    ring.quorum = quorum_of(ballot != nullptr ? votes_by_ballot(setup, *ballot)
                                              : votes_without_provider(setup, ring));
    ring.expects_more = ballot != nullptr && votequorum::expects_unlisted_votes(*ballot);
    ring.suspended = ballot != nullptr && ballot->suspended();
    ring.device_votes =
        ballot != nullptr && (ballot->device_flags(setup.self) & votequorum::kFlagDeviceVotes) != 0;
    return ring;
}

bool changes_ring_state(const totem::group::Notice& notice) {
    using Kind = totem::group::Notice::Kind;
    return notice.kind == Kind::kMembershipFormed || notice.kind == Kind::kSyncCompleted ||
           notice.kind == Kind::kQuorumGained || notice.kind == Kind::kQuorumLost;
}

std::optional<votequorum::Removal> removal_of(const Reconciler& core) {
    const auto problem = core.problem();
    if (!problem || problem->kind != Notice::Kind::kRemoved) {
        return std::nullopt;
    }
    const auto peer = core.peers().find(problem->node);
    if (peer == core.peers().end() || !peer->second.standing) {
        return std::nullopt;
    }
    const Standing& theirs = *peer->second.standing;
    return votequorum::Removal{theirs.is_confirmed(), !theirs.forks.empty(), theirs.has_device()};
}

}  // namespace reconfig::rejoin
