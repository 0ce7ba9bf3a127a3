#include "cfs/core/replica/catch_up.h"

#include <algorithm>
#include <utility>

#include "cfs/core/replica/codec/wire_fields.h"
#include "cfs/core/replica/histories/lost_changes.h"
#include "cfs/core/replica/histories/relations.h"
#include "cfs/core/tree/ha_status.h"
#include "totem/core/text.h"

namespace cfs::replication {

namespace {

bool has_cluster_writes(const Lineage& lineage) { return lineage.last_write().position.epoch != 0; }

bool has_unseen_override(const Lineage& kept, const Lineage& own) {
    return !kept.overrides.empty() &&
           !own.reaches({{}, kept.overrides.back().epoch, kept.overrides.back().last_write});
}

bool is_outvoted(const Lineage& own, const Epoch& epoch) {
    return std::ranges::contains(epoch.proposal().choice.dropped, own.last_write());
}

// No state of an epoch has operations of a later one, and before its first it is the parent.
bool plausible(const Propose& proposal, const TransferGoal& goal) {
    if (goal.turn == 0) {
        return Point{goal.position, goal.state} == proposal.parent;
    }
    return goal.position >= proposal.parent.position && goal.position.epoch <= proposal.epoch &&
           goal.position.index < wire::kNumberCeiling;
}

}  // namespace

std::optional<NodeId> CatchUp::donor() const {
    return transfer_ ? std::optional(transfer_->receiver().donor()) : std::nullopt;
}

// A new transfer knows little of what is missing until it has compared the trees.
CatchUp::Totals CatchUp::totals() const {
    if (!transfer_) {
        return earlier_;
    }
    const TransferProgress progress = transfer_->receiver().progress();
    const Fetched& before = earlier_.size;
    return {earlier_.entries + progress.entries,
            earlier_.blocks + progress.blocks,
            {before.bytes + transfer_->fetched_bytes(),
             std::max(before.total, before.bytes + transfer_->total_bytes())}};
}

Fetched CatchUp::fetched() const { return totals().size; }

std::string CatchUp::summary() const {
    const Totals all = totals();
    return totem::text("{} entries and {} blocks fetched, {} removed, {} bytes", all.entries,
                       all.blocks, transfer_->receiver().progress().gone, all.size.bytes);
}

// Before the epoch is open, only the proposer is known to have the parent. Afterwards the synced
// members have it, except those that yield.
std::optional<NodeId> CatchUp::next_donor(const Epoch& epoch) const {
    const auto usable = [&](NodeId node) {
        return node != context_->self() && !failed_donors_.contains(node);
    };
    if (usable(epoch.proposer()) &&
        (!epoch.is_open() || epoch.yields() || epoch.turns().synced(epoch.proposer()))) {
        return epoch.proposer();
    }
    const std::vector<NodeId> synced = epoch.turns().synced();
    const auto found = std::ranges::find_if(synced, usable);
    return epoch.is_open() && found != synced.end() ? std::optional(*found) : std::nullopt;
}

void CatchUp::step(Epoch& epoch) {
    if (transfer_ && !transfer_->receiver().done() && context_->now() >= donor_deadline(epoch)) {
        ++timeouts_;
        give_up_donor("no reply");
    }
    if (!transfer_ && !begin_transfer(epoch)) {
        return;
    }
    if (transfer_->receiver().done()) {
        adopt(epoch);
        return;
    }
    if (context_->now() >= context_->resend_time(asked_at_)) {
        send(transfer_->ask_again());
    }
    context_->waits_until(donor_deadline(epoch));
    context_->wake_at(context_->resend_time(asked_at_));
}

bool CatchUp::begin_transfer(const Epoch& epoch) {
    if (!next_donor(epoch) && epoch.is_open()) {
        failed_donors_.clear();  // each of them once more
        tried_all_ = true;
    }
    const auto donor = next_donor(epoch);
    if (!donor) {
        return false;
    }
    const TransferId id{context_->self(), context_->options().life, ++transfers_};
    const auto& records = storage_->state().history().records();
    transfer_.emplace(TransferReceiver(id, *donor, storage_->state().snapshot(),
                                       std::exchange(fetched_, {}),
                                       {records.begin(), records.end()}));
    lineage_.reset();
    donor_heard_ = context_->now();
    send(transfer_->ask(context_->now()));
    return true;
}

// The line may only be slow, so the wait doubles with each donor that has seemed silent. Before
// the epoch is open there is no other donor to ask.
Instant CatchUp::donor_deadline(const Epoch& epoch) const {
    constexpr std::uint32_t kDoublingsMax = 2;
    const totem::Duration least = context_->options().donor_wait;
    const std::uint32_t doublings =
        epoch.is_open() ? std::min(timeouts_, kDoublingsMax) : kDoublingsMax;
    return donor_heard_ + std::clamp<totem::Duration>(2 * transfer_->last_round_trip(),
                                                      least * (1U << doublings),
                                                      least * (1U << kDoublingsMax));
}

void CatchUp::send(const TransferPacer::Messages& requests) {
    asked_at_ = context_->now();
    for (const auto& request : requests) {
        context_->send(Transfer{request});
    }
}

void CatchUp::on_answer(NodeId sender, const TransferHead& head, const Transfer& transfer) {
    if (transfer_ && head.id != transfer_->receiver().id()) {
        transfer_->overheard(transfer.bytes.size());
    }
    if (!transfer_ || head.id != transfer_->receiver().id() ||
        sender != transfer_->receiver().donor()) {
        return;
    }
    const auto taken = transfer_->take(context_->now(), transfer.bytes);
    if (!taken) {
        give_up_donor(to_string(taken.error()));
    } else if (*taken == TransferReceiver::Taken::kTaken) {
        lineage_ = transfer.lineage ? transfer.lineage : lineage_;
        donor_heard_ = context_->now();
        send(transfer_->ask(context_->now()));
    }
}

void CatchUp::give_up_donor(const std::string& why) {
    const NodeId donor = transfer_->receiver().donor();
    context_->notify(Notice::Kind::kMemberSilent, donor, 0,
                     "state transfer from it failed: " + why);
    failed_donors_.insert(donor);
    drop_transfer();
    context_->wake_at(context_->now() + context_->options().repeat);
}

void CatchUp::drop_transfer() {
    if (transfer_) {
        earlier_ = totals();
        fetched_ = transfer_->receiver().take_cache();
        transfer_.reset();
    }
}

void CatchUp::end_epoch(bool synced) {
    drop_transfer();
    if (synced) {
        fetched_ = {};
        earlier_ = {};
    }
    failed_donors_.clear();
    timeouts_ = 0;
    tried_all_ = false;
}

std::optional<Aside> CatchUp::changes_to_save(const Adoption& next, const Epoch& epoch) const {
    const HistoryReport own = storage_->report();
    if (own.imported && has_cluster_writes(epoch.proposal().lineage)) {
        return std::nullopt;  // it counts as empty, and its files are still in config.db
    }
    const HistoryReport theirs{
        {next.state.position(), {}}, {}, epoch.origin(), false, next.lineage, {},
        next.state.tree().version()};
    const State& state = storage_->state();
    auto aside = lost_changes({&state, own, is_outvoted(own.lineage, epoch)}, {&next.state, theirs},
                              next.batch.changes);
    const bool went_on = epoch.yields() || (aside && aside->reason.empty() && !aside->tail.empty());
    if (went_on && !own.branch && related(own, theirs) &&
        has_unseen_override(next.lineage, own.lineage)) {
        add_removed_files(state, next.state.tree(), next.batch.changes, aside);
    }
    if (!aside) {
        return std::nullopt;
    }
    // An adopted history without operations has no time.
    const auto& adopted = next.state.history().records();
    aside->time = (adopted.empty() ? state.history().records() : adopted).back().time;
    if (aside->tail.empty() && aside->entries.empty()) {
        aside->reason = " after a long absence: the old database is in the backup directory";
    }
    aside->reason = totem::text("adopted the state of node {}{}",
                                raw(transfer_->receiver().donor()), aside->reason);
    return aside;
}

// A side that went on while this node was away is routine, unless this node loses writes by it.
void CatchUp::report_overridden(const Adoption& next) {
    if (!next.batch.aside || storage_->record().origin == EpochName{} ||
        !has_unseen_override(next.lineage, storage_->record().lineage)) {
        return;
    }
    std::uint64_t replaced = 0;
    std::uint64_t removed = 0;
    const TreeView& own = storage_->state().tree();
    for (const TreeChange& change : next.batch.changes) {
        if (!change.before || change.before->is_directory() ||
            is_ha_status(own.path_of(change.inode))) {
            continue;
        }
        const EntryRef after = next.state.tree().resolve(own.path_of(change.inode));
        removed += after ? 0 : 1;
        replaced += after && after->content.digest() != change.before->content.digest() ? 1 : 0;
    }
    if (replaced + removed != 0) {
        context_->notify(Notice::Kind::kOverridden, transfer_->receiver().donor(),
                         replaced + removed,
                         totem::text("{} replaced, {} removed", replaced, removed));
    }
}

// The old state stays until the store is free to take the new one in one transaction.
void CatchUp::adopt(Epoch& epoch) {
    const TransferGoal goal = *transfer_->receiver().goal();
    if (goal.turn < epoch.turns().forgotten() || goal.turn > epoch.turns().received()) {
        drop_transfer();  // too old: the operations after it were not kept
        context_->wake_at(context_->now() + context_->options().repeat);
        return;
    }
    if (!lineage_ || !plausible(epoch.proposal(), goal)) {
        give_up_donor("its state does not belong to the current epoch");
        return;
    }
    if (!storage_->idle()) {
        return;
    }
    auto state = storage_->state().adopt(transfer_->receiver().image());
    if (!state) {
        give_up_donor(to_string(state.error()));
        fetched_ = {};
        return;
    }
    Adoption next{std::move(*state), {}, *lineage_, summary()};
    next.batch = next.state.take_batch();
    next.batch.aside = changes_to_save(next, epoch);
    report_overridden(next);
    if (storage_->report().imported) {
        next.summary += next.batch.aside ? "; another node's files were taken instead of the "
                                           "imported ones, which are saved where they differ"
                                         : "; the cluster's files have replaced the imported ones";
    }
    if (const PromiseRecord& own = storage_->record();
        next.batch.aside && own.origin == epoch.origin() &&
        (is_outvoted(own.lineage, epoch) || own.lineage.ends_in_override() ||
         own.lineage.confirmed > next.state.tree().version())) {
        callers_->outvoted(storage_->state().tree().version());
    }
    epoch.state_adopted(goal.turn, goal.position);
    transfer_.reset();
    fetched_ = {};
    earlier_ = {};
    storage_->adopt(std::move(next));
    callers_->adopted(goal.turn);
}

}  // namespace cfs::replication
