#include "tests/cfs/explorer/machine.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cfs/core/replica/imported.h"
#include "cfs/core/replica/promise_record.h"
#include "cfs/core/replica/saved_reason.h"
#include "totem/core/check.h"

namespace cfs::explorer {

void Disk::commit(const Batch& batch) {
    database.apply(batch);
    // An adoption can replace a file by one of the same name, so removals come first.
    for (const TreeChange& change : batch.changes) {
        files &= change.before ? ~file_named(change.before->name) : ~FileSet{};
    }
    for (const TreeChange& change : batch.changes) {
        files |= change.after ? file_named(change.after->name) : 0;
    }
    if (batch.aside && !batch.aside->reason.ends_with(kReasonOutdated)) {
        for (const AsideEntry& each : batch.aside->entries) {
            saved |= each.entry ? file_named(each.path) : 0;
        }
    }
    if (imported && batch.promise) {
        imported = decode_promise_record(batch.promise->record)->branch.has_value();
    }
}

Disk Disk::as_import() const {
    auto state = imported_state(database.load().image.entries);
    TOTEM_CHECK(state.has_value());
    Disk disk;
    disk.commit(state->take_batch());
    disk.imported = true;
    return disk;
}

void Machine::boot() {
    boots_ += 1;
    replica_.emplace(
        ReplicaOptions{.node = NodeId{node_}, .life = Life{std::uint64_t{node_} * 1000 + boots_}});
    Store::Loaded loaded = disk_.database.load();
    auto state = load(loaded.image);
    TOTEM_CHECK(state.has_value());
    step(Loaded{std::move(*state), std::move(loaded.promise)});
}

void Machine::power_off() {
    replica_.reset();
    deadline_.reset();
    multicasts_.clear();
    commit_.reset();
    disk_without_backlog_ = disk_;
}

void Machine::step(ReplicaInput input) {
    ReplicaEffects out;
    replica_->step(now_, std::move(input), out);
    TOTEM_CHECK(!out.leave && !out.reload && !(out.commit && commit_));
    deadline_ = out.wake_at;
    std::ranges::move(out.multicasts, std::back_inserter(multicasts_));
    if (out.commit) {
        commit_ = std::move(out.commit);
    }
    for (const Answer& answer : out.answers) {
        const bool done = answer.refusal == Refusal::kNone && answer.outcome.error == Errno::kOk;
        acknowledged_ |= done ? static_cast<FileSet>(answer.ticket) : 0;
    }
    saw_override_ = saw_override_ || replica_->status().automatic_override;
    if (const auto broken = replica_->broken_invariant()) {
        broken_invariant_ = *broken;
    }
}

bool Machine::finish_commit() {
    if (!commit_) {
        return false;
    }
    const auto changes_a_file = [](const TreeChange& change) { return change.inode != kRootInode; };
    if (std::ranges::any_of(commit_->changes, changes_a_file)) {
        disk_without_backlog_ = disk_;
    }
    disk_.commit(*commit_);
    commit_.reset();
    step(Stored{});
    return true;
}

totem::Duration Machine::time_to_deadline(totem::Duration limit) const {
    return deadline_ ? std::clamp<totem::Duration>(*deadline_ - now_, {}, limit) : limit;
}

void Machine::pass(totem::Duration time) {
    now_ += time;
    if (deadline_ && *deadline_ <= now_) {
        step(Tick{});
    }
}

}  // namespace cfs::explorer
