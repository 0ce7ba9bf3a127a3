#include "sim/node/store_host.h"

#include <memory>
#include <span>
#include <string>
#include <variant>

namespace sim {

namespace {

// Later batches may cover up what an adoption has left out, before any restart would load it.
void check_adoption(Recorder& recorder, const DiskLog& log, const Where& where) {
    if (!log.last().adoption) {
        return;
    }
    if (const auto state = cfs::load(log.load().image); !state) {
        recorder.report(
            {"file-history", "S19",
             std::string("an adoption has stored no state: ") + to_string(state.error()), where});
    }
}

}  // namespace

cfs::Store::Loaded StoreHost::open(Instant now) {
    const cfs::Store::Loaded stored = disk_.open();
    cfs::Replay replay = cfs::replay_backlog(stored, file_, 0);
    backlog_.emplace(now, replay, false, bytes_max_);
    tell(now, {.kind = StoreStep::Kind::kOpened, .stored = &stored, .replay = &replay});
    const auto& records = replay.content.image.records;
    opened_ = {
        records.empty() ? FilePlace{} : FilePlace{records.back().position, records.back().state},
        replay.content.promise.epoch};
    forgot_ = reported_early_ && (opened_.place != held_.place || opened_.promise != held_.promise);
    return std::move(replay.content);
}

void StoreHost::add(Instant now, cfs::Batch batch) {
    tell(now, {.kind = StoreStep::Kind::kAdded, .batch = std::make_shared<cfs::Batch>(batch)});
    backlog_->add(now, std::move(batch));
}

void StoreHost::run(Instant now) {
    using cfs::Backlog;
    while (auto action = backlog_->next(now)) {
        if (const auto* commit = std::get_if<Backlog::Commit>(&*action)) {
            // The disk may keep an open batch that the replica has not been told of.
            reported_early_ = reported_early_ && backlog_->lag().reported_since;
            disk_.commit(now, commit->batch, takes_());
            tell(now, {.kind = StoreStep::Kind::kCommitBegan, .batch = commit->batch});
        } else if (const auto* write = std::get_if<Backlog::WriteFile>(&*action)) {
            write_file(now, *write);
        } else if (const auto* done = std::get_if<Backlog::Report>(&*action)) {
            report(now, *done);
        } else if (const auto* synced = std::get_if<cfs::Synced>(&*action)) {
            synced_ = *synced;
        } else {
            file_.clear();
        }
    }
    tell(now, {.kind = StoreStep::Kind::kNothingToDo});
}

// An append that fails leaves a part of its bytes behind.
void StoreHost::write_file(Instant now, const cfs::Backlog::WriteFile& write) {
    if (write.append || !run_full_) {
        file_.resize(write.append ? file_.size() : 0);
        const auto bytes = std::span(write.bytes).first(write.bytes.size() / (run_full_ ? 2 : 1));
        file_.insert(file_.end(), bytes.begin(), bytes.end());
    }
    backlog_->file_written(!run_full_);
    tell(now, {.kind = StoreStep::Kind::kFileWritten, .ok = !run_full_});
}

void StoreHost::report(Instant now, const cfs::Backlog::Report& report) {
    tell(now, {.kind = StoreStep::Kind::kReported, .ok = report.result.has_value()});
    if (!report.result) {
        answer_ = cfs::StoreFailed{report.result.error()};
        return;
    }
    opened_.follow(*report.batch);
    held_ = opened_;
    reported_early_ = disk_.busy() || !backlog_->empty();
    answer_ = cfs::Stored{report.result->backup, report.early};
}

void StoreHost::tell(Instant now, StoreStep step) {
    step.where = {now, node_, 0};
    recorder_->tell_checkers(step);
}

std::optional<StoreDisk::Answer> StoreHost::settle(Instant now) {
    if (const auto ended = disk_.settle(now)) {
        const auto* const failed = std::get_if<cfs::StoreFailed>(&*ended);
        tell(now, {.kind = StoreStep::Kind::kCommitEnded, .ok = failed == nullptr});
        if (failed != nullptr) {
            backlog_->committed(now, std::unexpected{failed->error});
        } else {
            check_adoption(*recorder_, disk_.log(), {now, node_, 0});
            backlog_->committed(now, cfs::Store::Committed{std::get<cfs::Stored>(*ended).backup});
        }
        run(now);
    }
    return std::exchange(answer_, std::nullopt);
}

std::optional<Instant> StoreHost::wake_at() const {
    return answer_ || synced_ ? Instant{} : backlog_->wake_at();
}

void StoreHost::hold_only_the_disk() {
    reported_early_ = false;
    held_ = disk_.log().held();  // all of which is durable
}

bool StoreHost::crash(DiskFate fate, const StoreDisk& other, std::uint64_t h) {
    backlog_.reset();
    answer_.reset();
    synced_.reset();
    disk_.crash(fate, other, h);
    if (fate == DiskFate::kKept) {
        return false;
    }
    const Held before = held_;
    const bool early = reported_early_;
    hold_only_the_disk();
    if (fate != DiskFate::kRestored) {
        file_.clear();
    }
    return early && (held_.place != before.place || held_.promise != before.promise);
}

bool StoreHost::replace_if_damaged() {
    const bool replaced = disk_.replace_if_damaged();
    if (replaced) {
        hold_only_the_disk();
    }
    return replaced;
}

}  // namespace sim
