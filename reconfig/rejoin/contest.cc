#include "reconfig/rejoin/contest.h"

#include "reconfig/rejoin/dropped_device.h"
#include "reconfig/rejoin/relation.h"

namespace reconfig::rejoin {

namespace {

// A node that is a majority alone by the older file may have written until it died. If it joined,
// its stale files could displace those of the nodes that have taken its votes away.
bool may_contest(const Standing& edited, const Standing& older) {
    return edited.contest > Contest::kExempt && older.contest == Contest::kOpen &&
           other_votes(edited, older) && lists_members(edited, older) &&
           lists_members(older, edited);
}

// No node can tell a majority that was off from one that has worked and rebooted since. Either
// makes the edit needless, and cfsd decides whose files stay.
//
// A successor loses even without quorum. Otherwise the first of its nodes to yield would leave the
// others behind, and one that has rebooted would stay out.
bool is_overruled(const Standing& edited, const Standing& older) {
    return may_contest(edited, older) && older.quorum == Quorum::kMajority &&
           !must_yield(older, edited, false) && relate(older, edited) == Relation::kLaterForced;
}

// Both rings together might lack quorum by the older file.
bool is_superseded(const Standing& older, const Standing& edited) {
    return may_contest(edited, older) && older.quorum == Quorum::kOverride &&
           edited.quorum != Quorum::kNone && relate(older, edited) == Relation::kLaterForced;
}

}  // namespace

bool has_later_votes(const Standing& theirs, const Standing& own) {
    return own.is_confirmed() && !is_forked_from(own, theirs) && !theirs.is_draft() &&
           theirs.file.version > own.file.version && other_votes(own, theirs) &&
           lists_members(theirs, own);
}

bool was_replaced(const Standing& own, const Standing& theirs) {
    return own.contest == Contest::kSoleSinceStart && has_later_votes(theirs, own);
}

bool loses_contest(const Standing& own, const Standing& theirs) {
    return is_overruled(own, theirs) || is_superseded(own, theirs);
}

}  // namespace reconfig::rejoin
