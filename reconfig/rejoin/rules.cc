#include "reconfig/rejoin/rules.h"

#include <algorithm>
#include <tuple>

#include "reconfig/rejoin/confirmation.h"
#include "reconfig/rejoin/relation.h"
#include "totem/core/mutant.h"
#include "totem/core/votes.h"

namespace reconfig::rejoin {

namespace {

bool lists_members(const Standing& one, const Standing& other) {
    return one.listed.empty() || std::ranges::includes(one.listed, other.members);
}

bool other_votes(const Standing& one, const Standing& other) {
    return one.votes_digest != other.votes_digest && one.votes_digest != 0 &&
           other.votes_digest != 0 && one.file.version != 0 && other.file.version != 0;
}

// Whether the files of two members differ in a way that must end. Without cfsd, hosts may have
// their own variants of each version, and confirm none.
bool are_at_odds(const Standing& one, const Standing& other) {
    return relate(one, other) != Relation::kSame &&
           (one.file.version != other.file.version || one.managed || other_votes(one, other) ||
            one.confirmed.version != 0 || other.confirmed.version != 0);
}

// Whether a ring with at least that quorum runs this node's file.
bool is_run_with(Quorum quorum, const Standing& own, const Peers& peers, Instant now) {
    return own.quorum >= quorum || std::ranges::any_of(peers, [&](const Peers::value_type& entry) {
               const Peer& peer = entry.second;
               return peer.fresh(now) && peer.standing && peer.listing == Listing::kListed &&
                      peer.standing->quorum >= quorum &&
                      relate(own, *peer.standing) == Relation::kSame;
           });
}

// Whether the node with `own` replaces its file by the confirmed one of `theirs`.
bool takes_confirmed(const Standing& own, const Standing& theirs, bool member) {
    if (relate(own, theirs) != Relation::kLater) {
        return false;
    }
    // Nothing outside changes a ring with a majority, and only a majority ends an override.
    const bool yields = own.quorum == Quorum::kNone ||
                        (own.quorum == Quorum::kOverride && theirs.quorum == Quorum::kMajority);
    if (!member && !yields) {
        return false;
    }
    return own.file.version < theirs.file.version ||
           (own.managed && !TOTEM_MUTANT(rival_file_kept));
}

}  // namespace

Rules::Rules(Instant now, const Setup& setup, const OwnFile& file, const Peers& peers)
    : now_(now),
      setup_(&setup),
      own_(&file.standing()),
      origin_(&file.origin()),
      peers_(&peers),
      in_use_(is_run_with(Quorum::kMajority, *own_, peers, now)) {
    std::vector<const Standing*> other_lists;  // of members
    for (const auto& [node, peer] : peers) {
        if (peer.current() && peer.standing && peer.standing->listed != own_->listed) {
            other_lists.push_back(&*peer.standing);
        }
    }
    for (const auto& [node, peer] : peers) {
        if (peer.membership || !peer.standing) {
            continue;
        }
        const Standing& theirs = *peer.standing;
        const auto lists_them = [&theirs](const Standing* member) {
            return lists_members(*member, theirs);
        };
        if (peer.listing != Listing::kListed || !std::ranges::all_of(other_lists, lists_them) ||
            !fits(theirs)) {
            unfit_.push_back({node, &theirs});
        }
        if (theirs.refusal == Refusal::kOwn) {
            refusing_.push_back({node, &theirs});
        }
    }
    keep_outsiders_apart();
}

// A node that admitted two rings which refuse each other would never stop gathering. It refuses
// the one whose file leaves the other out.
void Rules::keep_outsiders_apart() {
    std::vector<Outsider> admitted;
    for (const auto& [node, peer] : *peers_) {
        if (!peer.membership && peer.standing && peer.fresh(now_) &&
            refusal(peer) == Refusal::kNone) {
            admitted.push_back({node, &*peer.standing});
        }
    }
    for (const Outsider& one : admitted) {
        const auto left_out = [&one](const Outsider& other) {
            return !lists_members(*one.standing, *other.standing);
        };
        if (one.standing->listed != own_->listed && std::ranges::any_of(admitted, left_out)) {
            unfit_.push_back(one);
        }
    }
}

Refusal Rules::refusal(const Peer& peer) const {
    // A member that cannot fetch this node's file must not keep it from the nodes that have it.
    if (peer.membership) {
        const auto is_left_out = [&](const Outsider& other) {
            return peer.standing && other.standing->file == own_->file &&
                   peers_->at(other.node).fresh(now_) &&
                   !lists_members(*peer.standing, *other.standing) &&
                   relate(*peer.standing, *own_) == Relation::kLater;
        };
        const bool stuck = !setup_->sealed && own_->quorum == Quorum::kNone && peer.current();
        return stuck && std::ranges::any_of(unfit_, is_left_out) ? Refusal::kOwn : Refusal::kNone;
    }
    if (in_ring_of(peer, unfit_) && !TOTEM_MUTANT(any_ring_admitted)) {
        return Refusal::kOwn;
    }
    return in_ring_of(peer, refusing_) ? Refusal::kInReturn : Refusal::kNone;
}

// The other members count only while they say that they are in that ring.
bool Rules::in_ring_of(const Peer& peer, const std::vector<Outsider>& some) {
    const Standing* ring = peer.standing ? &*peer.standing : nullptr;
    return ring != nullptr && std::ranges::any_of(some, [ring](const Outsider& one) {
               return one.standing == ring ||
                      (ring->has_member(one.node) && one.standing->members == ring->members);
           });
}

bool Rules::fits(const Standing& theirs) const {
    if (!lists_members(theirs, *own_) || !lists_members(*own_, theirs)) {
        return false;
    }
    // A draft can hide forced votes, which the tree behind it still has.
    const auto hides_fork = [](const Standing& side, const Standing& other) {
        return side.is_draft() && is_forked_from(side, other) && side.file != other.file;
    };
    if (hides_fork(*own_, theirs) || hides_fork(theirs, *own_)) {
        return theirs.has_member(setup_->self);
    }
    // A ring in which both kinds of file meet already must answer as one.
    if (!other_votes(*own_, theirs) || has_member_like(*own_, theirs) ||
        has_member_like(theirs, *own_) || theirs.has_member(setup_->self)) {
        return true;
    }
    // With a quorum device, two halves can each have confirmed a file of one version.
    const bool twins =
        own_->is_confirmed() && theirs.is_confirmed() && own_->file.version == theirs.file.version;
    if (twins || (own_->quorum == Quorum::kMajority && theirs.quorum == Quorum::kMajority)) {
        return false;
    }
    const auto barred = [this](const Standing& side, const Standing& other) {
        // A node without a record has an edit of its own if it is not behind a confirmed file.
        const bool own_work = side.managed && !side.is_confirmed() && other.is_confirmed() &&
                              side.file.version >= other.file.version;
        return is_forked_from(side, other) ||
               ((side.is_edited() || own_work) && !is_rolling(side, other));
    };
    return !barred(*own_, theirs) && !barred(theirs, *own_);
}

// Without cfsd, a new file is also rolled out by restarting one node after the other, and pmxcfs
// passes it on only within a ring. So the side with that file joins a ring which has quorum, or
// needs it for a majority.
bool Rules::is_rolling(const Standing& side, const Standing& other) const {
    if (side.managed) {
        return false;
    }
    if (side.quorum != Quorum::kNone) {
        return side.quorum == Quorum::kMajority && other.quorum == Quorum::kNone &&
               !other.is_edited() && origin_->confirmed &&
               share_of(side.members, *origin_->confirmed).is_majority(totem::Tie::kWins);
    }
    // Each of the two counts by its own file.
    totem::Votes together;
    for (const ListedNode& node : setup_->nodes) {
        together.held += side.has_member(node.id) || other.has_member(node.id) ? node.votes : 0;
        together.total += node.votes;
    }
    return other.quorum != Quorum::kNone || together.is_majority(totem::Tie::kLoses);
}

bool Rules::has_member_like(const Standing& ring, const Standing& other) const {
    return std::ranges::any_of(ring.members, [&](NodeId member) {
        const auto found = peers_->find(member);
        return found != peers_->end() && !other.has_member(member) && found->second.standing &&
               found->second.standing->votes_digest == other.votes_digest;
    });
}

bool Rules::is_mixed(const Standing& ring) const {
    return std::ranges::any_of(ring.members, [&](NodeId member) {
        const auto found = peers_->find(member);
        return found != peers_->end() && found->second.standing &&
               are_at_odds(*found->second.standing, ring);
    });
}

// Whether this node follows a forced successor of its file.
bool Rules::yields_to(const Peer& peer, const Standing& theirs) const {
    if (relate(*own_, theirs) != Relation::kLaterForced || in_use_ ||
        own_->outvotes(theirs.members)) {
        return false;
    }
    // An edit that leaves nodes and votes alone changes no quorum.
    if (theirs.votes_digest == own_->votes_digest && peer.listing == Listing::kListed) {
        return !own_->is_edited() || !own_->forks.empty();
    }
    const auto was_seen = [this](NodeId node) { return is_among(origin_->seen, node); };
    return !theirs.forks.empty() && theirs.quorum != Quorum::kNone &&
           (peer.membership || (own_->quorum == Quorum::kNone && peer.fresh(now_) &&
                                std::ranges::any_of(theirs.members, was_seen)));
}

// Whether the peer is in a quorate ring across a fork, beside which this node must form no other.
bool Rules::waits_for(const Peer& peer) const {
    if (own_->quorum != Quorum::kNone || peer.membership || !peer.fresh(now_) || !peer.standing ||
        refusal(peer) == Refusal::kNone) {
        return false;
    }
    const Standing& theirs = *peer.standing;
    if (theirs.quorum == Quorum::kNone || theirs.is_draft() || own_->outvotes(theirs.members)) {
        return false;
    }
    return (!theirs.forks.empty() || !own_->forks.empty()) &&
           relate(theirs, *own_) != Relation::kLater &&
           !is_run_with(Quorum::kOverride, *own_, *peers_, now_);
}

// A node with an outdated file admits nobody, so that such nodes form no ring of their own. If it
// cannot fetch the file, it may still join where cfsd will install it, or where it has been before.
bool Rules::stays_out(const std::optional<Notice>& newer, bool met_others) const {
    return (newer && (newer->kind == Notice::Kind::kFetching ||
                      newer->kind == Notice::Kind::kRemoved || (!met_others && !own_->managed))) ||
           std::ranges::any_of(*peers_,
                               [this](const auto& entry) { return waits_for(entry.second); });
}

// A confirmed removal holds while the peer is away, so that removed nodes form no ring of their own
// then. Release 78ee305 also calls a file confirmed that lists only the nodes which forced it.
bool Rules::removes_us(const Peer& peer) const {
    if (!peer.answered || !peer.standing || peer.listing == Listing::kListed) {
        return false;
    }
    const Standing& theirs = *peer.standing;
    return yields_to(peer, theirs) ||
           (relate(*own_, theirs) == Relation::kLater && theirs.file.version > own_->file.version &&
            !in_use_ && !own_->outvotes(theirs.listed));
}

bool Rules::offers_file(const Peer& peer) const {
    if (!peer.standing || peer.listing != Listing::kListed ||
        !(peer.fresh(now_) || peer.current())) {
        return false;
    }
    const Standing& theirs = *peer.standing;
    if (theirs.file.digest == 0 || (peer.membership && TOTEM_MUTANT(members_leave_file_to_cfsd))) {
        return false;
    }
    // A higher version that another member has too is a change under way, and no rival.
    const auto runs_ours = [this](const Peers::value_type& entry) {
        const Peer& member = entry.second;
        return member.current() && member.standing && member.standing->file == own_->file;
    };
    if (peer.membership && own_->file.version > theirs.file.version &&
        std::ranges::any_of(*peers_, runs_ours)) {
        return false;
    }
    // A forced majority keeps its file too, when one of its nodes restarts.
    if (!peer.membership && in_use_ && is_forked_from(*own_, theirs)) {
        return false;
    }
    // A change that was interrupted goes on, since cfsd may open no epoch while votes differ.
    if (is_committed_after(theirs, *own_) && setup_->sealed && other_votes(*own_, theirs)) {
        return peer.membership || (own_->quorum == Quorum::kNone && !in_use_);
    }
    return yields_to(peer, theirs) || takes_confirmed(*own_, theirs, peer.membership.has_value());
}

std::optional<Notice> Rules::newer_file(const std::optional<Endpoint>& avoid) const {
    using Rank = std::tuple<bool, bool, std::uint64_t, bool, bool>;
    std::optional<Notice> best;
    Rank best_rank;
    for (const auto& [node, peer] : *peers_) {
        const bool offers = offers_file(peer);
        if (!peer.standing || (!offers && !removes_us(peer))) {
            continue;
        }
        const Standing& theirs = *peer.standing;
        const Rank rank{relate(*own_, theirs) == Relation::kLater,
                        theirs.quorum == Quorum::kMajority, theirs.file.version, offers,
                        peer.endpoint != avoid};
        if (!best || rank > best_rank) {
            best_rank = rank;
            best = Notice{
                offers ? Notice::Kind::kFetching : Notice::Kind::kRemoved,
                node,
                peer.endpoint,
                theirs.file.version,
                peer.listing,
                {offers ? Remedy::Action::kCopy : Remedy::Action::kLeave, setup_->self, node}};
        }
    }
    return best;
}

std::optional<Notice> Rules::newer_in_old_release() const {
    for (const auto& [node, peer] : *peers_) {
        if (own_->file.version != 0 && !in_use_ && peer.fresh(now_) && peer.standing &&
            peer.standing->votes_digest == 0 && peer.standing->file.version > own_->file.version) {
            return Notice{Notice::Kind::kNoDonor, node,
                          peer.endpoint,          peer.standing->file.version,
                          peer.listing,           {Remedy::Action::kCopy, setup_->self, node}};
        }
    }
    return std::nullopt;
}

// Between rings the file of a majority is kept, and else the one that builds on the later confirmed
// file. An edit that gave a side a majority of its own comes after a confirmed one, as its history
// does in cfsd. Between members it is the higher version, unless that has other votes than a
// confirmed file. Such a draft loses between rings too, or the commands would undo each other.
Remedy Rules::remedy(NodeId node, const Standing& theirs, bool member) const {
    const bool votes_differ = other_votes(*own_, theirs);
    const auto rank = [=](const Standing& side, const Standing& rival, NodeId id) {
        const bool serves =
            side.quorum == Quorum::kMajority ||
            (side.outvotes(rival.members) && relate(side, rival) != Relation::kLater &&
             side.is_confirmed() && !is_forked_from(side, rival));
        const bool first = member ? votes_differ && side.is_confirmed() : serves;
        return std::tuple(member && takes_confirmed(rival, side, true), first,
                          first && side.is_confirmed() && !is_forked_from(side, rival),
                          member ? 0 : side.confirmed.version,
                          votes_differ && side.is_confirmed() && rival.is_draft(),
                          side.file.version, side.is_confirmed(), side.file.digest, id);
    };
    const bool keep_own = rank(*own_, theirs, setup_->self) > rank(theirs, *own_, node);
    const Standing& kept = keep_own ? *own_ : theirs;
    const Standing& other = keep_own ? theirs : *own_;
    const NodeId keeper = keep_own ? setup_->self : node;
    const NodeId loser = keep_own ? node : setup_->self;
    if (!kept.lists(loser)) {
        return {Remedy::Action::kLeave, loser, keeper};
    }
    // A copy alone would not last: cfsd would bring the other file back from the tree.
    const bool asks_keepers =
        std::ranges::any_of(kept.members, [&other](NodeId id) { return other.lists(id); });
    // Members with other votes may be unable to write.
    const bool follows = member ? !votes_differ
                                : setup_->sealed && kept.is_confirmed() && asks_keepers &&
                                      other.quorum != Quorum::kMajority &&
                                      other.floor() <= kept.file.version &&
                                      !is_forked_from(kept, other);
    if (kept.managed && other.managed && kept.quorum == Quorum::kMajority && follows) {
        return {Remedy::Action::kApply, keeper, keeper};
    }
    return {Remedy::Action::kCopy, loser, keeper};
}

bool Rules::differs(const Peer& peer) const {
    const bool member = peer.membership.has_value();
    if (!peer.standing || !(member ? peer.current() : peer.fresh(now_))) {
        return false;
    }
    const Standing& theirs = *peer.standing;
    // The other node reports what it can fetch and does not.
    if (relate(*own_, theirs) == Relation::kSame ||
        (theirs.lists(setup_->self) && theirs.file.version < own_->file.version &&
         takes_confirmed(theirs, *own_, member))) {
        return false;
    }
    if (member) {
        return are_at_odds(*own_, theirs);
    }
    // A ring with two kinds of file has to settle that first.
    return (refusal(peer) == Refusal::kOwn || theirs.refusal != Refusal::kNone) &&
           (!is_mixed(theirs) ||
            (peer.listing != Listing::kListed && theirs.lists(setup_->self))) &&
           !is_mixed(*own_);
}

std::optional<Notice> Rules::difference() const {
    std::optional<Notice> found;
    for (const auto& [node, peer] : *peers_) {
        const bool member = peer.membership.has_value();
        if (!peer.standing || !differs(peer) ||
            (found && (member || peer.standing->quorum != Quorum::kMajority))) {
            continue;
        }
        Remedy way = remedy(node, *peer.standing, member);
        if (peer.listing != Listing::kListed && way.from == node) {
            // A draft removes no node from a cluster that runs the node's file.
            way = in_use_ && peer.standing->is_draft()
                      ? Remedy{Remedy::Action::kCopy, node, setup_->self}
                      : Remedy{Remedy::Action::kLeave, setup_->self, node};
        }
        found = Notice{
            member ? Notice::Kind::kDiffers : Notice::Kind::kRival,
            node,
            peer.endpoint,
            peer.standing->file.version,
            peer.listing,
            way,
            !member && own_->quorum != Quorum::kNone && peer.standing->quorum != Quorum::kNone,
            waits_for(peer)};
    }
    return found;
}

}  // namespace reconfig::rejoin
