#include "cfs/core/backlog/backlog.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "cfs/core/backlog/disk_wait.h"
#include "totem/core/check.h"

namespace cfs {

namespace {

// Between commits that no write waits for: with a wait of 0, and after a failure.
constexpr std::chrono::seconds kCommitInterval{1};
constexpr std::chrono::seconds kWriteRetry{1};
constexpr std::size_t kCompactBytesMin = std::size_t{1} << 20U;

bool is_empty_file(const EntryRef& entry) { return entry && entry->content.size() == 0; }

bool empties_its_file(const TreeChange& change) {
    return change.before && !is_empty_file(change.before) && is_empty_file(change.after);
}

bool empties_a_file(const Batch& batch) {
    return !batch.adoption && std::ranges::any_of(batch.changes, empties_its_file);
}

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

// A truncation begins a commit of its own, so that the earlier batches need not wait with it.
void Backlog::keep(Instant since, const Batch& batch) {
    const bool empties = empties_a_file(batch);
    if (!reported_.empty()) {
        std::erase_if(reported_.back().emptied,
                      [since](const auto& each) { return each.second + kRefillWait <= since; });
    }
    if (reported_.size() <= (committing_ ? 1U : 0U) || batch.aside ||
        (empties && reported_.back().emptied.empty())) {
        if (!reported_.empty()) {
            reported_.back().emptied.clear();
        }
        reported_.push_back({end_, since});
    }
    Reported& last = reported_.back();
    last.batches.add(batch);
    last.changes += batch.adoption ? batch.changes.size() : batch.records.size();
    last.serial = batch.serial;
    end_ = end_.after(batch);
    for (const TreeChange& change : batch.changes) {
        if (empties && empties_its_file(change)) {
            last.emptied[change.inode] = since;
        } else if (!is_empty_file(change.after)) {
            last.emptied.erase(change.inode);
        }
    }
    if (last.emptied.empty()) {
        merge_last();
    }
}

// With the commit before it, unless that has begun. Each would otherwise cost a sync.
void Backlog::merge_last() {
    if (reported_.size() <= (committing_ ? 2U : 1U) || reported_.back().batches.saves_changes()) {
        return;
    }
    const Reported last = std::move(reported_.back());
    reported_.pop_back();
    reported_.back().batches.add(last.batches.batch());
    reported_.back().changes += last.changes;
    reported_.back().serial = last.serial;
}

// With a longer wait, the administrator has asked that nothing be answered from memory so soon.
bool Backlog::awaits_refills() const {
    return wait_ && *wait_ < kRefillWait && !failing_ && !syncs_truncations_;
}

// Of the next commit. An open batch that is still there could not go into the file.
totem::Instant Backlog::held_until() const {
    if (open_ || reported_.empty() || reported_.front().emptied.empty() || !awaits_refills()) {
        return {};
    }
    const Reported& next = reported_.front();
    return std::min<Instant>(std::ranges::max(next.emptied | std::views::values) + kRefillWait,
                             next.since + kRefillWaitMax);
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
    if (awaits_refills() && (empties_a_file(*open_->batch) ||
                             (!reported_.empty() && !reported_.back().emptied.empty()))) {
        return std::max(open_->since, write_again_at_);
    }
    const Instant oldest = reported_.empty() ? open_->since : reported_.front().since;
    return std::max(oldest + *wait_, write_again_at_);
}

std::optional<totem::Instant> Backlog::commit_at() const {
    if (committing_ || empty()) {
        return std::nullopt;
    }
    const bool paced = !open_ && (failing_ || wait_ == totem::Duration{});
    return std::max(paced ? paced_until_ : Instant{}, held_until());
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
        invariants_.rest(open_.has_value(), !reported_.empty(),
                         now < std::max(paced_until_, held_until()));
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
