#include "cfs/core/backlog/backlog.h"

#include <algorithm>
#include <utility>

#include "totem/core/check.h"

namespace cfs {

namespace {

// Between commits that no write waits for: with a wait of 0, and after a failure.
constexpr std::chrono::seconds kCommitInterval{1};
constexpr std::chrono::seconds kWriteRetry{1};
constexpr std::size_t kCompactBytesMin = std::size_t{1} << 20U;

}  // namespace

Backlog::Backlog(Instant now, const Replay& replay, bool disk_full, std::size_t bytes_max)
    : bytes_max_(bytes_max),
      end_(replay.follows),
      failing_(disk_full),
      has_file_(!replay.batches.empty()),
      invariants_(replay, disk_full, bytes_max) {
    for (const Batch& batch : replay.batches) {
        keep(now, batch);
    }
}

void Backlog::add(Instant now, Batch batch) {
    TOTEM_CHECK(!open_);
    open_ = Open{std::make_shared<const Batch>(std::move(batch)), now};
}

void Backlog::keep(Instant since, const Batch& batch) {
    if (reported_.size() <= (committing_ ? 1U : 0U) || batch.aside) {
        reported_.push_back({end_, since});
    }
    reported_.back().batches.add(batch);
    reported_.back().changes += batch.adoption ? batch.changes.size() : batch.records.size();
    reported_.back().serial = batch.serial;
    end_ = end_.after(batch);
}

// The replica learns of a failure with its open batch, or with the next one.
void Backlog::committed(Instant now, Result result) {
    TOTEM_CHECK(committing_ && (open_ ? !open_->result : !reported_.empty()));
    invariants_.committed(result.has_value());
    committing_ = at_limit_ = false;
    paced_until_ = now + kCommitInterval;
    if (result && !reported_.empty()) {
        synced_ = reported_.front().serial;
        reported_.pop_front();
        return;
    }
    failing_ = !result;
    if (open_) {
        end_ = result ? end_.after(*open_->batch) : end_;
        open_->result = std::move(result);
    }
}

void Backlog::file_written(bool done) {
    TOTEM_CHECK(open_ && !open_->result);
    invariants_.file_written(done);
    if (!done) {
        compact_at_ = 0;
        return;
    }
    write_again_at_ = {};
    has_file_ = true;
    keep(open_->since, *open_->batch);
    open_->result = Store::Committed{};
    // With a wait of 0, the administrator has asked that memory count as a disk.
    open_->early = wait_ != totem::Duration{};
}

std::optional<totem::Instant> Backlog::early_at() const {
    if (!open_ || !wait_ || failing_ || at_limit_) {
        return std::nullopt;
    }
    const Instant oldest = reported_.empty() ? open_->since : reported_.front().since;
    return std::max(oldest + *wait_, write_again_at_);
}

std::optional<totem::Instant> Backlog::commit_at() const {
    if (committing_ || empty()) {
        return std::nullopt;
    }
    return !open_ && (failing_ || wait_ == totem::Duration{}) ? paced_until_ : Instant{};
}

std::optional<totem::Instant> Backlog::wake_at() const {
    return totem::earlier(early_at(), commit_at());
}

// The file is written anew from the merged batches once it has doubled.
std::optional<Backlog::WriteFile> Backlog::write_for_open_batch() {
    std::vector<std::byte> segment;
    append_segment(segment, end_, *open_->batch);
    if (file_bytes_ + segment.size() <= compact_at_) {
        file_bytes_ += segment.size();
        return WriteFile{std::move(segment), true};
    }
    std::vector<std::byte> whole = backlog_header();
    for (const Reported& each : reported_) {
        append_segment(whole, each.follows, each.batches.batch());
    }
    if (whole.size() + segment.size() > bytes_max_) {
        at_limit_ = true;
        return std::nullopt;
    }
    whole.insert(whole.end(), segment.begin(), segment.end());
    file_bytes_ = whole.size();
    compact_at_ = std::min(std::max(2 * file_bytes_, kCompactBytesMin), bytes_max_);
    return WriteFile{std::move(whole), false};
}

std::optional<Backlog::Action> Backlog::next(Instant now) {
    std::optional<Action> action = decide(now);
    if (action) {
        check(*action);
    } else {
        invariants_.rest(open_.has_value(), !reported_.empty(), now < paced_until_);
    }
    return action;
}

void Backlog::check(const Action& action) {
    if (const auto* commit = std::get_if<Commit>(&action)) {
        invariants_.commit(*commit->batch, open_ && commit->batch == open_->batch);
    } else if (const auto* write = std::get_if<WriteFile>(&action)) {
        invariants_.write_file(write->bytes.size(), write->append, wait_.has_value());
    } else if (const auto* report = std::get_if<Report>(&action)) {
        invariants_.report(*report->batch, report->result.has_value());
    } else if (std::holds_alternative<RemoveFile>(action)) {
        invariants_.remove_file();
    }
    invariants_.check(reported_.empty() ? nullptr : &reported_.front().follows, end_);
}

std::optional<Backlog::Action> Backlog::decide(Instant now) {
    if (open_ && open_->result) {
        Report report{std::move(open_->batch), std::move(*open_->result), open_->early};
        open_.reset();
        return report;
    }
    if (synced_ != 0) {
        return Synced{std::exchange(synced_, 0)};
    }
    if (has_file_ && reported_.empty()) {
        has_file_ = false;
        compact_at_ = 0;
        return RemoveFile{};
    }
    if (early_at().value_or(Instant::max()) <= now) {
        if (auto write = write_for_open_batch()) {
            write_again_at_ = now + kWriteRetry;
            return std::move(*write);
        }
    }
    if (commit_at().value_or(Instant::max()) > now) {
        return std::nullopt;
    }
    committing_ = true;
    return Commit{reported_.empty()
                      ? open_->batch
                      : std::make_shared<const Batch>(reported_.front().batches.batch())};
}

DiskLag Backlog::lag() const {
    DiskLag lag;
    for (const Reported& each : reported_) {
        lag.reported_since = lag.reported_since.value_or(each.since);
        lag.changes += each.changes;
        lag.saves_changes = lag.saves_changes || each.batches.saves_changes();
    }
    lag.open_since = open_ ? std::optional(open_->since) : std::nullopt;
    return lag;
}

}  // namespace cfs
