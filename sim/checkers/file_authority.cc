#include "sim/checkers/file_authority.h"

#include <string>

namespace sim {

void FileAuthority::check_epoch(const Where& where, const cfs::Position& position,
                                const char* what) {
    const FileLedger::Epoch* const epoch = ledger_->epoch(position.epoch);
    const NodeMask promised = epoch == nullptr ? 0 : epoch->promised;
    if (ledger_->disks_trusted() && !ledger_->may_suffice(where.node, promised)) {
        violate(where, "S8",
                what + text(position) + ": only " + members_text(promised) +
                    " have promised that epoch on stable storage");
    }
}

void FileAuthority::on(const FileApplied& event) {
    if (ledger_->fresh()) {
        check_epoch(event.where, event.record->position, "applied ");
    }
}

// A state that a replica was seen to reach was judged then, by the votes of that time.
void FileAuthority::on(const FileStored& event) {
    const bool applied = ledger_->step(ledger_->replica(event.where.node).durable).kind != 0;
    if (event.durable.position.epoch != 0 && !applied && !ledger_->strange(event.durable)) {
        check_epoch(event.where, event.durable.position, "stored ");
    }
}

void FileAuthority::on(const FileAnswered& event) {
    const auto turn = ledger_->turn(event.ticket, event.where.node);
    if (event.refusal != cfs::Refusal::kNone || !turn || !ledger_->disks_trusted()) {
        return;
    }
    const FileLedger::Ref ref = *turn;
    const std::string evidence = "wish " + std::to_string(event.ticket) + " acknowledged at " +
                                 text(ledger_->step(ref).place.position);
    if (event.epoch == 0) {
        violate(event.where, "S5", evidence + " outside of an epoch");
    }
    const NodeMask holders = ledger_->holders(ref) | ledger_->former_holders(ref);
    if (!ledger_->may_suffice(event.where.node, holders)) {
        violate(event.where, "S18",
                evidence + ", on stable storage of " + members_text(holders) + " only");
    }
}

void FileAuthority::on(const FileStatus& event) {
    const cfs::Status& status = *event.status;
    if (status.obstacle != cfs::Obstacle::kNone || status.local) {
        return;
    }
    const bool two_node = ledger_->replica(event.where.node).promised_by.two_node;
    if (status.override_epoch && !two_node && !ledger_->overrides(event.where.node)) {
        violate(event.where, "Q9", "an override that no administrator or quorum device allowed");
    }
    const NodeMask synced = mask_of_ids(status.synced);
    if (!ledger_->may_suffice(event.where.node, synced)) {
        violate(event.where, "Q6", "writable with the replicas of " + members_text(synced));
    }
}

}  // namespace sim
