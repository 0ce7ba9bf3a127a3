#include "sim/checkers/safe_writes.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "cfs/core/replica/ha_services.h"
#include "cfs/core/replica/histories/lineage.h"
#include "sim/trace/store_record.h"

namespace sim {

namespace {

std::optional<FilePlace> place_after(const std::vector<cfs::Record>& records) {
    return records.empty()
               ? std::nullopt
               : std::optional(FilePlace{records.back().position, records.back().state});
}

}  // namespace

void SafeWrites::on(const StoreStep& event) {
    Disk& disk = disks_.at(event.where.node);
    if (event.kind == StoreStep::Kind::kOpened) {
        add_synced(event.where.node,
                   place_after(event.stored->image.records).value_or(FilePlace{}));
    } else if (event.kind == StoreStep::Kind::kCommitBegan) {
        disk.committing = place_after(event.batch->records);
    } else if (event.kind == StoreStep::Kind::kCommitEnded && event.ok && disk.committing) {
        add_synced(event.where.node, *disk.committing);
    } else if (event.kind == StoreStep::Kind::kAdded ||
               event.kind == StoreStep::Kind::kFileWritten) {
        disk.in_backlog = event.kind == StoreStep::Kind::kFileWritten;
    }
}

void SafeWrites::on(const FileStored& event) {
    if (!disks_.at(event.where.node).in_backlog) {
        add_synced(event.where.node, event.durable);
    }
}

void SafeWrites::add_synced(std::uint32_t node, const FilePlace& place) {
    std::vector<Ref>& synced = disks_[node].synced;
    if (const auto ref = ledger_->find(place)) {
        std::erase_if(synced, [&](Ref end) { return ledger_->follows(*ref, end); });
        synced.push_back(*ref);
    }
}

NodeMask SafeWrites::disks_with(Ref write) const {
    const auto has_it = [&](Ref end) { return ledger_->follows(end, write); };
    NodeMask nodes = 0;
    for (std::uint32_t node = 0; node < disks_.size(); ++node) {
        nodes |= std::ranges::any_of(disks_[node].synced, has_it) ? mask_of(node) : 0;
    }
    return nodes;
}

void SafeWrites::on(const FileAsked& event) {
    const auto* const cut = event.what ? std::get_if<cfs::Truncate>(&event.what->change) : nullptr;
    if (event.by_ha || (event.what && event.what->save != 0) ||
        (cut != nullptr && cut->size == 0)) {
        exempt_.insert(event.ticket);
    }
}

void SafeWrites::on(const FileApplied& event) {
    const std::uint64_t ticket = ticket_of(event.record->kind, event.record->time);
    if (ledger_->fresh() && event.record->outcome.error == cfs::Errno::kOk &&
        cfs::replication::is_service_lock(event.record->subject)) {
        renewals_[event.record->subject] = {event.where.at, totem::raw(event.record->id.node) - 1,
                                            0};
    }
    if (!waived_ && ledger_->fresh() && cfs::is_change(*event.record) &&
        !exempt_.contains(ticket)) {
        ordinary_.resize(ledger_->steps() + 1);
        ordinary_[static_cast<std::size_t>(ledger_->replica(event.where.node).applied)] = true;
    }
}

// A service on that node, or the manager, is overdue and not reset yet. Clocks may be a tenth off.
bool SafeWrites::may_hold_up_ha(const Where& where) const {
    return std::ranges::any_of(renewals_, [&](const auto& each) {
        const Duration age = where.at - each.second.at;
        return (each.second.node == where.node || each.first.ends_with("manager_lock")) &&
               age > std::chrono::seconds{22} && age < std::chrono::seconds{67};
    });
}

void SafeWrites::on(const FileAnswered& event) {
    if (!ledger_->disks_trusted()) {
        last_ = FileLedger::kRoot;
        return;
    }
    const auto ref = ledger_->turn(event.ticket, event.where.node);
    if (event.refusal != cfs::Refusal::kNone || !ref) {
        return;
    }
    const auto index = static_cast<std::size_t>(*ref);
    const NodeMask disks = disks_with(*ref);
    const bool on_quorum = ledger_->may_suffice(event.where.node, disks);
    const bool ordinary =
        index < ordinary_.size() && ordinary_[index] && (on_quorum || !may_hold_up_ha(event.where));
    if (!ledger_->trusted()) {
        const char* const excuse = ledger_->step(*ref).committed ? nullptr : "an override";
        applies("S3", ordinary && !disk_lost_ ? excuse : "a lost backlog");
    }
    // A node that was paused may still answer HA from the backlogs of an earlier epoch.
    if ((ordinary || event.epoch > last_epoch_) && !ledger_->related(*ref, last_)) {
        check_loss(event.where, *ref);
    }
    if (ordinary) {
        note_ordinary(event, *ref, disks);
    }
}

void SafeWrites::note_ordinary(const FileAnswered& event, Ref write, NodeMask disks) {
    const bool on_quorum = ledger_->may_suffice(event.where.node, disks);
    const FileQuorum& quorum = ledger_->replica(event.where.node).promised_by;
    if (!on_quorum && !quorum.half(disks)) {
        violate(event.where, "S18",
                "the ordinary write at " + text(ledger_->step(write).place) +
                    " is acknowledged, and only on the disks of " + members_text(disks));
    }
    // The other half has the tie-break node, so it may go on alone.
    if (!on_quorum && quorum.majority(quorum.listed & ~disks)) {
        return;
    }
    const bool other_side = event.epoch > last_epoch_ && !ledger_->related(write, last_);
    if (ledger_->step(write).committed && (ledger_->follows(write, last_) || other_side)) {
        last_ = write;
        last_epoch_ = std::max(last_epoch_, event.epoch);
    }
}

// The close makes the save's write an ordinary one, and acknowledges it as that.
void SafeWrites::on(const SaveClosed& event) {
    const auto ref = ledger_->turn(event.write, event.where.node);
    if (waived_ || event.answer.refusal != cfs::Refusal::kNone ||
        event.answer.outcome.error != cfs::Errno::kOk) {
        return;
    }
    if (!ref) {
        violate(event.where, "S3", "a close succeeds, although its node has lost the save");
        return;
    }
    ordinary_.resize(ledger_->steps() + 1);
    ordinary_[static_cast<std::size_t>(*ref)] = true;
    on(FileAnswered{event.where, event.write, {}, {}, ledger_->step(*ref).place.position.epoch});
}

void SafeWrites::on(const FilesFailed& event) {
    disk_lost_ = disk_lost_ || (event.fate != DiskFate::kKept &&
                                event.fate != DiskFate::kPowerCut && !event.lost_backlog);
    last_ = ledger_->disks_trusted() ? last_ : FileLedger::kRoot;
}

void SafeWrites::on(const FilesSettled& event) {
    const Ref state = ledger_->find(event.place).value_or(FileLedger::kRoot);
    if (!ledger_->disks_trusted()) {
        last_ = FileLedger::kRoot;
    } else if (event.quiet ? !ledger_->follows(state, last_) : !ledger_->related(state, last_)) {
        check_loss(event.where, state);
    }
}

// A lost disk may have been one of the quorum, and a lost backlog then the last copy. FileHistory
// judges those runs.
void SafeWrites::check_loss(const Where& where, Ref state) {
    if (!disk_lost_ && !ledger_->may_go_on_without(where.node, state, last_)) {
        violate(where, "S3",
                "the ordinary write at " + text(ledger_->step(last_).place) +
                    " was acknowledged, and is not in " + text(ledger_->step(state).place));
    }
}

}  // namespace sim
