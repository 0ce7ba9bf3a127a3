#include "sim/checkers/file_content.h"

#include <string>
#include <utility>
#include <variant>

#include "sim/checkers/unsaved_changes.h"

namespace sim {

namespace {

std::string text(const cfs::Outcome& outcome) {
    return "error " + std::to_string(static_cast<int>(outcome.error)) + " inode " +
           std::to_string(raw(outcome.inode)) + " version " + std::to_string(outcome.version);
}

constexpr std::uint8_t kUnlink = 6;  // as a record's kind

// More than a run of a minute has. What begins further back in a longer one is not judged.
constexpr std::size_t kModelsMax = 8192;

// Which promise a wrong answer breaks first.
const char* property_of(const cfs::Record& record, cfs::Errno right) {
    if (right == cfs::Errno::kStale && record.outcome.error != right) {
        return "S20";
    }
    if (record.subject.starts_with("/priv/lock/")) {
        return "S12";
    }
    if (record.subject.starts_with("/nodes/")) {
        return "S15";
    }
    for (const cfs::Errno error : {right, record.outcome.error}) {
        if (error == cfs::Errno::kFileTooBig || error == cfs::Errno::kNoSpace ||
            error == cfs::Errno::kNameTooLong) {
            return "S14";
        }
    }
    return "S4";
}

}  // namespace

FileContent::State* FileContent::state_at(const FilePlace& place) {
    const auto ref = ledger_->find(place);
    const auto found = ref ? states_.find(*ref) : states_.end();
    return found == states_.end() ? nullptr : &found->second;
}

// What a replica wants itself follows from what is known: its own old parts go, and an unlock is
// that of the request whose time it has.
std::optional<cfs::Change> FileContent::change_of(const cfs::Record& record) const {
    if (record.kind == kDiscardChunks) {
        // A replica may raise the version past one that another history has had.
        const std::uint64_t above = record.outcome.version - 1;
        for (std::size_t ref = ledger_->steps(); ref != 0; --ref) {
            if (ledger_->step(static_cast<FileLedger::Ref>(ref)).version == above) {
                return cfs::RaiseVersion{above};
            }
        }
        return cfs::DiscardChunks{record.id.node, record.id.life};
    }
    const FileLedger::Wish* const wish = ledger_->wish(record.time);
    if (wish == nullptr || wish->what == nullptr) {
        return std::nullopt;
    }
    const auto* const request = std::get_if<cfs::RequestUnlock>(&wish->what->change);
    if (record.kind == kUnlock && request != nullptr) {
        return cfs::Unlock{request->inode, request->version};
    }
    if (record.kind == kUnlink && std::holds_alternative<cfs::Put>(wish->what->change)) {
        return cfs::kPutStandIn;
    }
    return wish->what->change;
}

// The files that were at the paths when the caller opened them, perhaps in another history.
FileModel::Meant FileContent::meant_by(const cfs::Record& record) {
    FileModel::Meant meant;
    const FileLedger::Wish* const wish = ledger_->wish(record.time);
    if (wish == nullptr || wish->what == nullptr) {
        return meant;
    }
    for (const OpenFile& opened : wish->what->opened) {
        const State* const then = state_at(opened.place);
        if (const auto file =
                then != nullptr ? then->files->identity_at(opened.path) : std::nullopt) {
            meant.emplace_back(opened.inode, *file);
        }
    }
    return meant;
}

void FileContent::on(const FileApplied& event) {
    const cfs::Record& record = *event.record;
    const State* const before = ledger_->fresh() ? state_at(event.before) : nullptr;
    const auto change = change_of(record);
    if (change && std::holds_alternative<cfs::Put>(*change) &&
        (older_ & mask_of(event.where.node)) != 0) {
        violate(event.where, "S26", "a Put would make this node's release read-only");
    }
    if (before == nullptr || !change) {
        return;
    }
    State next{std::make_shared<FileModel>(*before->files), {}, {}};
    next.outcome = next.files->apply({record.id, record.time, *change}, meant_by(record),
                                     record.outcome.inode);
    if (!(next.outcome == record.outcome)) {
        violate(event.where, property_of(record, next.outcome.error),
                "operation " + std::to_string(record.kind) + " on " + record.subject + " at " +
                    text(record.position) + " came to " + text(record.outcome) + ", not " +
                    text(next.outcome));
    }
    if (next.files->identity_at(record.subject) == record.time) {
        check_new_inode(event);
    }
    if (next.outcome.error == cfs::Errno::kOk) {
        ++models_;
    } else {
        next.files = before->files;
    }
    states_.emplace(ledger_->replica(event.where.node).applied, std::move(next));
    while (models_ > kModelsMax) {
        models_ -= states_.begin()->second.files.use_count() == 1 ? 1 : 0;
        states_.erase(states_.begin());
    }
}

// Any history may have given the number before, and a descriptor of that file may still be open.
void FileContent::check_new_inode(const FileApplied& event) {
    const cfs::Record& record = *event.record;
    if (record.outcome.error == cfs::Errno::kOk &&
        creators_.try_emplace(record.outcome.inode, record.time).first->second != record.time) {
        violate(event.where, "S20",
                record.subject + " at " + text(record.position) + " gets inode " +
                    std::to_string(raw(record.outcome.inode)) + ", which another file had");
    }
}

void FileContent::on(const FileAnswered& event) {
    const auto turn = ledger_->turn(event.ticket, event.where.node);
    const auto found = turn ? states_.find(*turn) : states_.end();
    if (event.refusal == cfs::Refusal::kNone && found != states_.end() &&
        !(found->second.outcome == event.outcome)) {
        violate(event.where, "S4",
                "wish " + std::to_string(event.ticket) + " was answered " + text(event.outcome) +
                    ", not " + text(found->second.outcome));
    }
}

void FileContent::on(const FileAdopted& event) {
    if (event.batch == nullptr) {
        return;
    }
    const auto& records = event.batch->records;
    const FilePlace place =
        records.empty() ? FilePlace{} : FilePlace{records.back().position, records.back().state};
    const auto before = ledger_->find(event.before);
    const auto after = ledger_->find(place);
    if (!before || !after) {
        return;
    }
    const cfs::Aside saved = event.batch->aside.value_or(cfs::Aside{});
    if (ledger_->follows(*after, *before)) {
        if (!saved.entries.empty()) {
            violate(event.where, "S21",
                    saved.entries.front().path + " is saved, although " + text(place) +
                        " follows " + text(event.before));
        }
        return;
    }
    const State* const own = state_at(event.before);
    const State* const fork = state_at(ledger_->step(ledger_->fork(*before, *after)).place);
    const State* const adopted = state_at(place);
    if (own == nullptr || fork == nullptr || adopted == nullptr) {
        return;
    }
    const PartedFiles parted{own->files.get(), fork->files.get(), adopted->files.get()};
    for (const oracle::Write& change : dropped_changes(parted, saved.entries)) {
        if (const auto breach = oracle::judge_saving(change)) {
            violate(event.where, breach->property,
                    breach->evidence + ", when " + text(place) + " replaces " + text(event.before));
        }
    }
}

// The first tree at a place is compared whole, those after it by its digest.
void FileContent::on(const FileRead& event) {
    State* const state = event.tree == nullptr ? nullptr : state_at(event.place);
    if (state == nullptr || state->compared == event.tree->summary().digest) {
        return;
    }
    const std::string difference = state->files->difference(*event.tree);
    if (!difference.empty()) {
        violate(event.where, "S4",
                "caller " + std::to_string(event.caller) + " sees at " + text(event.place) + ": " +
                    difference);
    }
    state->compared = event.tree->summary().digest;
}

void FileContent::on(const FilesSettled& event) {
    State* const state = event.tree == nullptr ? nullptr : state_at(event.place);
    const std::string difference =
        state == nullptr ? std::string() : state->files->whole_difference(*event.tree);
    if (!difference.empty()) {
        violate(event.where, "S3",
                "long after the heal, at " + text(event.place) + ": " + difference);
    }
}

}  // namespace sim
