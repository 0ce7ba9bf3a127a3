#include "sim/checkers/file_history.h"

#include <algorithm>
#include <ranges>
#include <string>

#include "cfs/core/replica/promise_record.h"
#include "sim/checkers/lost_majority.h"
#include "sim/trace/store_record.h"
#include "totem/core/text.h"

namespace sim {

namespace {

std::uint64_t last_opened_epoch(const cfs::Promise& promise) {
    const auto record = cfs::decode_promise_record(promise.record);
    return record ? record->earlier.opened().epoch : 0;
}

}  // namespace

void FileHistory::check_loss(const Where& where, Ref state, bool stale) {
    const Ref last = ledger_->acknowledged();
    const auto breach =
        oracle::judge_loss(text(ledger_->step(last).place), {.forgotten = !ledger_->trusted()});
    if (breach && !ledger_->may_go_on_without(where.node, state, last)) {
        const char* const property = ledger_->power_cut_since() ? "S9" : breach->property;
        violate(where, stale ? "Q4" : property,
                breach->evidence + " in " + text(ledger_->step(state).place));
    }
}

// A retry may happen once in each history.
void FileHistory::check_effects(const Where& where, std::uint64_t ticket) {
    const FileLedger::Wish* const wish = ledger_->wish(ticket);
    oracle::Write write{totem::text("request {}", ticket), oracle::Reply::kUncertain};
    if (wish == nullptr) {
        violate(where, "S6", "nobody has made " + write.name);
        return;
    }
    if (wish->refusal && wish->refusal != cfs::Refusal::kUncertain) {
        const bool done = wish->refusal == cfs::Refusal::kNone;
        write.reply = done ? oracle::Reply::kAcknowledged : oracle::Reply::kRefused;
    }
    for (const Ref ref : ledger_->turns(*wish)) {
        write.effects += ledger_->related(ref, wish->last_turn) ? 1 : 0;
    }
    if (const auto breach = oracle::judge_effects(write)) {
        violate(where, breach->property, breach->evidence);
    }
}

void FileHistory::on(const FileAnswered& event) {
    applies("S6");
    check_effects(event.where, event.ticket);
    if (event.refusal != cfs::Refusal::kNone) {
        return;
    }
    const std::string request = totem::text("request {}", event.ticket);
    const auto ref = ledger_->turn(event.ticket, event.where.node);
    if (!ref) {
        violate(event.where, "S4", request + " is acknowledged, and not applied here");
        return;
    }
    const char* const excuse = ledger_->step(*ref).committed ? nullptr : "an override";
    if (ledger_->trusted() || !ledger_->disks_trusted()) {  // else SafeWrites counts it
        applies("S3", ledger_->trusted() ? excuse : lost_majority(*ledger_));
    }
    if (!ledger_->related(*ref, ledger_->acknowledged())) {
        check_loss(event.where, *ref, event.epoch < ledger_->acknowledged_epoch());
    }
    const NodeMask disks = ledger_->holders(*ref) | ledger_->former_holders(*ref);
    if (ledger_->disks_trusted() && !ledger_->may_suffice(event.where.node, disks)) {
        violate(event.where, "S18",
                request + " is acknowledged, and stored only by " + members_text(disks));
    }
}

void FileHistory::on(const FileApplied& event) {
    const std::uint64_t ticket = ticket_of(event.record->kind, event.record->time);
    if (ledger_->fresh() && ticket != 0) {
        check_effects(event.where, ticket);
    }
}

// A learner has other votes than the epoch, and stores its promise only with the adopted state.
bool FileHistory::joins_open_epoch(const FileAdopted& event) const {
    const auto is_its_quorum = [&](std::uint32_t node) {
        return (event.members & mask_of(node)) != 0 &&
               ledger_->replica(node).promise == event.epoch &&
               ledger_->may_suffice(node, event.members);
    };
    return event.epoch > ledger_->replica(event.where.node).promise &&
           opened_.contains(event.epoch) &&
           std::ranges::any_of(std::views::iota(0U, kNodesMax), is_its_quorum);
}

void FileHistory::on(const FileAdopted& event) {
    const Ref after = ledger_->replica(event.where.node).applied;
    if (after != FileLedger::kRoot && ledger_->step(after).kind == 0 &&
        !ledger_->strange(event.after)) {
        violate(event.where, "S19", text(event.after) + " adopted, where no replica ever was");
    } else if (applies("S7", lost_majority(*ledger_)) &&
               !ledger_->may_suffice(event.where.node, event.members) && !joins_open_epoch(event)) {
        violate(event.where, "S7",
                text(event.after) + " adopted in a view of " + members_text(event.members));
    }
}

void FileHistory::on(const FileNotice& event) {
    if (event.kind == cfs::Notice::Kind::kEpochOpened) {
        opened_.insert(event.number);
    }
}

// That note ends the need for a quorum by earlier votes. If it came too soon, a write would be lost
// only after a change of several votes, which seeds hardly draw.
void FileHistory::on(const StoreStep& event) {
    if (event.kind == StoreStep::Kind::kOpened) {
        opened_.insert(last_opened_epoch(event.stored->promise));  // the disk may be a stranger's
    } else if (event.kind == StoreStep::Kind::kAdded && event.batch->promise) {
        if (const auto epoch = last_opened_epoch(*event.batch->promise); !opened_.contains(epoch)) {
            violate(event.where, "S8",
                    totem::text("stores epoch {} as opened, which it has not", epoch));
        }
    }
}

void FileHistory::on(const FilesSettled& event) {
    if (event.quiet && applies("S1", ledger_->disks_trusted() ? nullptr : kLostMajority)) {
        std::vector<oracle::Ending>& nodes = endings_[event.members];
        nodes.push_back({.digest = event.place.digest.words[0]});
        if (const auto breach = oracle::judge_ending(nodes)) {
            violate(event.where, breach->property,
                    breach->evidence + ", here " + text(event.place));
        }
    }
    const auto ref = ledger_->find(event.place);
    const Ref last = ledger_->acknowledged();
    if (!ref || !(event.quiet ? ledger_->follows(*ref, last) : ledger_->related(*ref, last))) {
        check_loss(event.where, ref.value_or(FileLedger::kRoot), false);
    }
}

}  // namespace sim
