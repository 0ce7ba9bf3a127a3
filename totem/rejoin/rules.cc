#include "totem/rejoin/rules.h"

#include <algorithm>
#include <tuple>

#include "totem/core/mutant.h"

namespace totem::rejoin {

namespace {

bool lists_members(const Standing& one, const Standing& other) {
    return std::ranges::all_of(other.members, [&one](NodeId node) { return one.lists(node); });
}

bool other_votes(const Standing& one, const Standing& other) {
    return one.votes_digest != other.votes_digest && one.votes_digest != 0 &&
           other.votes_digest != 0 && one.file.version != 0 && other.file.version != 0;
}

// Release 94bb336 tells the digest only to a node with an older file.
bool same_file(const Standing& one, const Standing& other) {
    return one.file.version == other.file.version &&
           (one.file.digest == other.file.digest || one.file.digest == 0 || other.file.digest == 0);
}

// Whether the node with `own` replaces its file by the confirmed one of `theirs`.
bool takes_confirmed(const Standing& own, const Standing& theirs, bool member) {
    if (!theirs.is_confirmed() || theirs.file.version <= own.floor() || own.file.version == 0) {
        return false;
    }
    // Nothing outside changes a ring with a majority, and only a majority ends an override.
    const bool yields = own.quorum == Quorum::kNone ||
                        (own.quorum == Quorum::kOverride && theirs.quorum == Quorum::kMajority);
    if (!member && !yields) {
        return false;
    }
    if (own.file.version < theirs.file.version) {
        return true;
    }
    // A member with a higher version may only be ahead; its cfsd settles that.
    return own.managed && (!member || own.file.version == theirs.file.version) &&
           !TOTEM_MUTANT(rival_file_kept);
}

}  // namespace

Rules::Rules(Instant now, const Setup& setup, const Standing& own, const Peers& peers)
    : now_(now),
      setup_(&setup),
      own_(&own),
      peers_(&peers),
      in_use_(own.quorum == Quorum::kMajority ||
              std::ranges::any_of(peers, [&](const Peers::value_type& entry) {
                  const Peer& peer = entry.second;
                  return peer.fresh(now) && peer.standing && peer.listing == Listing::kListed &&
                         peer.standing->quorum == Quorum::kMajority &&
                         same_file(*peer.standing, own);
              })) {}

bool Rules::may_merge(NodeId node, const Peer& peer) const {
    if (!peer.standing || TOTEM_MUTANT(any_ring_admitted)) {
        return true;
    }
    const Standing& theirs = *peer.standing;
    const auto lacks_it = [node](const Peers::value_type& entry) {
        const Peer& member = entry.second;
        return member.current() && member.standing && !member.standing->lists(node);
    };
    if (peer.listing != Listing::kListed || !lists_members(theirs, *own_) ||
        !lists_members(*own_, theirs) || std::ranges::any_of(*peers_, lacks_it)) {
        return false;
    }
    const bool edited =
        (own_->managed && own_->is_edited()) || (theirs.managed && theirs.is_edited());
    const bool rivals = own_->quorum == Quorum::kMajority && theirs.quorum == Quorum::kMajority &&
                        !theirs.has_member(setup_->self);
    return !other_votes(*own_, theirs) || !(edited || rivals);
}

// This holds while the peer is away, so that removed nodes do not form a ring of their own then.
bool Rules::removes_us(const Peer& peer) const {
    return peer.answered && peer.standing && peer.listing != Listing::kListed &&
           (peer.standing->is_confirmed() || peer.standing->quorum == Quorum::kMajority) &&
           peer.standing->file.version > own_->file.version && !in_use_;
}

bool Rules::offers_file(const Peer& peer) const {
    if (!peer.standing || peer.listing != Listing::kListed ||
        !(peer.fresh(now_) || peer.current())) {
        return false;
    }
    const Standing& theirs = *peer.standing;
    if (same_file(theirs, *own_) || (peer.membership && TOTEM_MUTANT(members_leave_file_to_cfsd))) {
        return false;
    }
    // An edit that leaves nodes and votes alone needs no confirmation, unless it has a rival.
    const bool harmless = theirs.file.version > own_->file.version && !own_->is_edited() &&
                          theirs.votes_digest == own_->votes_digest && !in_use_;
    return harmless || takes_confirmed(*own_, theirs, peer.membership.has_value());
}

std::optional<Notice> Rules::newer_file(const std::optional<Endpoint>& avoid) const {
    using Rank = std::tuple<bool, bool, std::uint64_t, bool, bool>;
    std::optional<Notice> best;
    Rank best_rank;
    for (const auto& [node, peer] : *peers_) {
        const bool offers = offers_file(peer);
        if (own_->file.version == 0 || !peer.standing || (!offers && !removes_us(peer))) {
            continue;
        }
        const Standing& theirs = *peer.standing;
        const Rank rank{theirs.is_confirmed(), theirs.quorum == Quorum::kMajority,
                        theirs.file.version, offers, peer.endpoint != avoid};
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

// Between rings the file of a majority is kept, and otherwise the higher version.
Remedy Rules::remedy(NodeId node, const Standing& theirs, bool member) const {
    const auto rank = [member](const Standing& side, NodeId id) {
        const bool majority = !member && side.quorum == Quorum::kMajority;
        return std::tuple(majority, side.file.version, side.is_confirmed(), side.file.digest, id);
    };
    const bool keep_own = rank(*own_, setup_->self) > rank(theirs, node);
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
    const bool follows = member || (setup_->sealed && other.quorum != Quorum::kMajority &&
                                    asks_keepers && other.floor() <= kept.file.version);
    if (kept.managed && other.managed && kept.quorum == Quorum::kMajority && follows) {
        return {Remedy::Action::kApply, keeper, keeper};
    }
    return {Remedy::Action::kCopy, loser, keeper};
}

std::optional<Notice> Rules::difference() const {
    std::optional<Notice> found;
    for (const auto& [node, peer] : *peers_) {
        const bool member = peer.membership.has_value();
        if (!peer.standing || !(member ? peer.current() : peer.fresh(now_))) {
            continue;
        }
        const Standing& theirs = *peer.standing;
        // The other node reports what it can fetch and does not.
        if (same_file(theirs, *own_) || takes_confirmed(theirs, *own_, member)) {
            continue;
        }
        const bool same_version = theirs.file.version == own_->file.version;
        // Without cfsd, hosts may have their own variants of one version.
        if (member ? same_version && !(own_->managed && theirs.managed)
                   : may_merge(node, peer) && !theirs.refuses) {
            continue;
        }
        if (!found || (!member && theirs.quorum == Quorum::kMajority)) {
            Notice notice{member ? Notice::Kind::kDiffers : Notice::Kind::kRival,
                          node,
                          peer.endpoint,
                          theirs.file.version,
                          peer.listing,
                          remedy(node, theirs, member)};
            if (peer.listing != Listing::kListed && notice.remedy.from == node) {
                notice.remedy.action = Remedy::Action::kLeave;
            }
            found = notice;
        }
    }
    return found;
}

}  // namespace totem::rejoin
