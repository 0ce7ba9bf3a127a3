#include "cfs/core/replica/acceptor.h"

#include <algorithm>

#include "totem/core/mutant.h"

namespace cfs::replication {

namespace {

HistoryReport parent_of(const Epoch& epoch) {
    return {epoch.proposal.parent, {}, epoch.origin, false, epoch.proposal.lineage};
}

// Whether the history of an open epoch wins against `own`, which its proposer did not consider.
bool wins_against(const Epoch& epoch, NodeId self, const HistoryReport& own) {
    HistoryReport theirs = parent_of(epoch);
    theirs.last.position = {epoch.proposal.epoch, theirs.last.position.index + 1};
    theirs.lineage.add(epoch.terms, theirs.last.position, false);
    const ResolutionRules rules{epoch.proposal.voting, epoch.proposal.choice};
    return resolve({{self, own}, {epoch.proposer, theirs}}, rules).winner == epoch.proposer;
}

}  // namespace

void Acceptor::step(Epoch& epoch) {
    if (!group_->may_act()) {
        return;
    }
    if (epoch.promise_given) {
        follow_up(epoch);
    } else if (!accepts_votes(epoch)) {
        return;
    } else if (epoch.following) {
        storage_->follow(epoch.proposal.lineage);
        epoch.promise_wanted = true;
    } else {
        join_with_other_state(epoch);
    }
}

bool Acceptor::accepts_votes(const Epoch& epoch) {
    const Propose& proposal = epoch.proposal;
    const NodeId self = context_->self();
    const bool half_allowed = group_->is_device_half() && exchange_->may_use_device();
    if (proposal.voting != group_->voting() || !group_->listed(self) ||
        (proposal.device_half && !half_allowed)) {
        return false;
    }
    if (proposal.epoch <= storage_->promised()) {
        exchange_->want_next_round();
        return false;
    }
    if (epoch.open || waives_earlier_votes(proposal.voting) ||
        votes_after(proposal).covers(storage_->record().earlier) ||
        !related(storage_->report(), parent_of(epoch))) {
        return true;
    }
    // The proposer missed this Hello. Or it left this member out, which then joins later.
    if (!exchange_->facts().heard.contains(self) ||
        std::ranges::count(exchange_->election().voters(), self) != 0) {
        exchange_->want_next_round();
    }
    return false;
}

// Every replica quorum has a member that knows each acknowledged write. So a quorum in which no
// member is ahead of the parent proves that the parent has them all. A member that is ahead waits
// for that proof, unless the proposer has seen its history and decided against it.
void Acceptor::join_with_other_state(Epoch& epoch) {
    const HistoryReport own = storage_->report();
    const bool contradicted = exchange_->facts().contradicting.contains(context_->self());
    const bool behind =
        !own.branch && (supersedes(parent_of(epoch), own) || TOTEM_MUTANT(promise_above_parent));
    if (epoch.yields && !epoch.open) {
        epoch.promise_wanted = true;
    } else if (epoch.yields || (!contradicted && behind) ||
               (!contradicted && epoch.open && wins_against(epoch, context_->self(), own))) {
        catch_up_->step(epoch);
    } else if (contradicted || epoch.open) {
        exchange_->want_next_round();
    }
}

void Acceptor::follow_up(Epoch& epoch) {
    const bool durable = epoch.promise_stored || TOTEM_MUTANT(promise_before_stored);
    if (durable && context_->due(epoch.promised)) {
        const bool newcomer =
            storage_->record().newcomer || !related(storage_->report(), parent_of(epoch));
        context_->send(Promised{epoch.terms.name, newcomer});
    }
    if (!epoch.following && (epoch.open || !epoch.yields)) {
        catch_up_->step(epoch);
        // The epoch may have opened with no other holder of its parent than a silent one.
        if (epoch.yields && catch_up_->has_tried_all_donors()) {
            exchange_->want_next_round();
        }
    }
    if (epoch.open && epoch.following && epoch.turns.synced(context_->self()) &&
        (!group_->kept_quorum() || !group_->unmet().empty())) {
        group_->shares_epoch(epoch.proposal.voting, epoch.turns.synced());
    }
}

bool Acceptor::on(NodeId sender, const Promised& promised, Epoch& epoch) {
    if (promised.epoch != epoch.terms.name || !epoch.proposal.voting.listed(sender)) {
        return false;
    }
    epoch.promised.back = epoch.promised.back || sender == context_->self();
    if (!epoch.turns.synced(sender)) {
        epoch.turns.add_synced(sender);
        epoch.active = context_->now();
        if (promised.newcomer) {
            epoch.newcomers.push_back(sender);
        }
    }
    if (epoch.open || !opens(epoch.proposal, epoch.turns.synced(), epoch.newcomers)) {
        return false;
    }
    epoch.open = true;
    const char* const kind = epoch.proposal.device_half        ? "with the quorum device"
                             : epoch.proposal.voting.lowered() ? "override"
                                                               : "";
    context_->notify(Notice::Kind::kEpochOpened, epoch.proposer, epoch.proposal.epoch, kind);
    return true;
}

}  // namespace cfs::replication
