#include "sim/checkers/file_content.h"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "sim/checkers/unsaved_changes.h"
#include "totem/core/text.h"

namespace sim {

namespace {

std::string text(const cfs::Outcome& outcome) {
    return totem::text("error {} inode {} version {}", static_cast<int>(outcome.error),
                       raw(outcome.inode), outcome.version);
}

constexpr std::uint8_t kUnlink = 6;  // as a record's kind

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

std::optional<FileLedger::Ref> FileContent::known(std::optional<Ref> ref) const {
    const auto index = static_cast<std::size_t>(ref.value_or(FileLedger::kRoot));
    return index < states_.size() && states_[index].known ? ref : std::nullopt;
}

ModelCache::Model FileContent::files_at(Ref ref) {
    std::vector<Ref> way;  // back to files that are at hand
    ModelCache::Model files = models_.find(ref);
    for (Ref at = ref; files == nullptr; files = models_.find(at)) {
        way.push_back(std::exchange(at, ledger_->step(at).parent));
    }
    if (way.empty()) {
        return files;
    }
    files = std::make_shared<FileModel>(*files);
    for (; !way.empty(); way.pop_back()) {
        if (const State& state = state_at(way.back()); state.outcome.error == cfs::Errno::kOk) {
            perform(state, *files);
        }
    }
    models_.add(ref, files);
    return files;
}

// A replica may raise the version past one that another history has had.
bool FileContent::raises_version(const cfs::Record& record) const {
    for (std::size_t ref = record.kind == kDiscardChunks ? ledger_->steps() : 0; ref != 0; --ref) {
        if (ledger_->step(static_cast<Ref>(ref)).version == record.outcome.version - 1) {
            return true;
        }
    }
    return false;
}

// What a replica wants itself follows from what is known: its own old parts go, and an unlock is
// that of the request whose time it has.
cfs::Outcome FileContent::perform(const State& state, FileModel& files) const {
    const auto apply = [&](cfs::Change change, const FileModel::Meant& meant) {
        return files.apply({state.id, state.time, std::move(change)}, meant, state.outcome.inode);
    };
    if (state.kind == kDiscardChunks) {
        return state.raises_version ? apply(cfs::RaiseVersion{state.outcome.version - 1}, {})
                                    : apply(cfs::DiscardChunks{state.id.node, state.id.life}, {});
    }
    const Request& request = requests_.at(state.time);
    KeptChange::Room room;
    const cfs::Change change = request.change.unpack(room);
    const auto* const unlock = std::get_if<cfs::RequestUnlock>(&change);
    if (state.kind == kUnlock && unlock != nullptr) {
        return apply(cfs::Unlock{unlock->inode, unlock->version}, request.meant);
    }
    const bool stands_in = state.kind == kUnlink && request.change.is_put();
    return apply(stands_in ? cfs::kPutStandIn : change, request.meant);
}

// The caller means the files that were at the paths when it opened them, perhaps in another
// history.
void FileContent::on(const FileAsked& event) {
    if (event.what == nullptr) {
        return;
    }
    FileModel::Meant meant;
    for (const OpenFile& opened : event.what->opened) {
        const auto then = known(opened.place);
        if (const auto file = then ? files_at(*then)->identity_at(opened.path) : std::nullopt) {
            meant.emplace_back(opened.inode, *file);
        }
    }
    requests_.emplace(event.ticket, Request{KeptChange(event.what->change), std::move(meant)});
}

void FileContent::on(const FileApplied& event) {
    const cfs::Record& record = *event.record;
    if (record.kind != kDiscardChunks) {
        const auto request = requests_.find(record.time);
        if (request == requests_.end()) {
            return;
        }
        if (request->second.change.is_put() && record.kind != kUnlink &&
            (older_ & mask_of(event.where.node)) != 0) {
            violate(event.where, "S26", "a Put would make this node's release read-only");
        }
    }
    const auto before = ledger_->fresh() ? known(event.before) : std::nullopt;
    if (!before) {
        return;
    }
    const Ref ref = ledger_->replica(event.where.node).applied;
    states_.resize(ledger_->steps() + 1);
    state_at(ref) = {true,        raises_version(record), record.kind, record.id,
                     record.time, record.outcome,         {}};
    const ModelCache::Model earlier = files_at(*before);
    const auto files = std::make_shared<FileModel>(*earlier);
    const cfs::Outcome outcome = perform(state_at(ref), *files);
    if (!(outcome == record.outcome)) {
        violate(
            event.where, property_of(record, outcome.error),
            totem::text("operation {} on {} at {} came to {}, not {}", record.kind, record.subject,
                        text(record.position), text(record.outcome), text(outcome)));
    }
    if (files->identity_at(record.subject) == record.time) {
        check_new_inode(event);
    }
    // A refused operation leaves the files as they were.
    models_.add(ref, outcome.error == cfs::Errno::kOk ? files : earlier);
}

// Any history may have given the number before, and a descriptor of that file may still be open.
void FileContent::check_new_inode(const FileApplied& event) {
    const cfs::Record& record = *event.record;
    if (record.outcome.error == cfs::Errno::kOk &&
        creators_.try_emplace(record.outcome.inode, record.time).first->second != record.time) {
        violate(event.where, "S20",
                totem::text("{} at {} gets inode {}, which another file had", record.subject,
                            text(record.position), raw(record.outcome.inode)));
    }
}

void FileContent::on(const FileAnswered& event) {
    const auto turn = known(ledger_->turn(event.ticket, event.where.node));
    if (event.refusal == cfs::Refusal::kNone && turn &&
        !(state_at(*turn).outcome == event.outcome)) {
        violate(event.where, "S4",
                totem::text("wish {} was answered {}, not {}", event.ticket, text(event.outcome),
                            text(state_at(*turn).outcome)));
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
    if (!known(before) || !known(after)) {
        return;
    }
    const ModelCache::Model own = files_at(*before);
    const ModelCache::Model fork = files_at(ledger_->fork(*before, *after));
    const ModelCache::Model adopted = files_at(*after);
    const PartedFiles parted{own.get(), fork.get(), adopted.get()};
    for (const oracle::Write& change : dropped_changes(parted, saved.entries)) {
        if (const auto breach = oracle::judge_saving(change)) {
            violate(event.where, breach->property,
                    breach->evidence + ", when " + text(place) + " replaces " + text(event.before));
        }
    }
}

// The first tree at a place is compared whole, those after it by its digest.
void FileContent::on(const FileRead& event) {
    const auto ref = event.tree == nullptr ? std::nullopt : known(event.place);
    if (!ref || state_at(*ref).compared == event.tree->summary().digest) {
        return;
    }
    const std::string difference = files_at(*ref)->difference(*event.tree);
    if (!difference.empty()) {
        violate(
            event.where, "S4",
            totem::text("caller {} sees at {}: {}", event.caller, text(event.place), difference));
    }
    state_at(*ref).compared = event.tree->summary().digest;
}

void FileContent::on(const FilesSettled& event) {
    const auto ref = event.tree == nullptr ? std::nullopt : known(event.place);
    const std::string difference = ref ? files_at(*ref)->whole_difference(*event.tree) : "";
    if (!difference.empty()) {
        violate(event.where, "S3",
                "long after the heal, at " + text(event.place) + ": " + difference);
    }
}

}  // namespace sim
