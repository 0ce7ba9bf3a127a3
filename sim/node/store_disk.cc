#include "sim/node/store_disk.h"

#include <algorithm>
#include <chrono>

#include "cfs/core/replica/recovery.h"
#include "sim/model/random.h"
#include "totem/core/check.h"

namespace sim {

namespace {

cfs::StoreFailed failure(cfs::StoreErrorKind kind, const char* text) {
    return {cfs::StoreError{kind, text}};
}

}  // namespace

cfs::Store::Loaded StoreDisk::open() {
    commit_.reset();
    due_.reset();
    broken_ = false;
    return log_.load();
}

bool StoreDisk::replace_if_damaged() {
    if (!std::exchange(damaged_, false)) {
        return false;
    }
    log_.cut(durable_);
    const cfs::StoredState lost(log_.load());
    log_.cut(0);
    dropped_.clear();
    if (lost.promise().epoch != 0) {
        cfs::Batch batch;
        batch.promise =
            cfs::promise_after_damage(cfs::mark_of(lost.promise(), lost.position_after({})));
        log_.add(std::make_shared<const cfs::Batch>(std::move(batch)));
    }
    durable_ = log_.size();
    return true;
}

void StoreDisk::commit(Instant now, BatchRef batch, Takes takes) {
    TOTEM_CHECK(!busy());
    commit_ = Commit{.batch = std::move(batch), .refused = full_, .sync = takes.sync};
    due_ = now + takes.write;
}

void StoreDisk::heal(Instant now) {
    constexpr std::chrono::milliseconds kSoon{1};
    full_ = false;
    failure_.reset();
    if (due_) {
        due_ = std::min(*due_, now + kSoon);
        commit_->sync = std::min<Duration>(commit_->sync, kSoon);
    }
}

std::optional<StoreDisk::Answer> StoreDisk::settle(Instant now) {
    while (due_ && *due_ <= now) {
        if (commit_->written || commit_->refused || broken_) {
            due_.reset();
            return end_commit();
        }
        log_.fold(durable_, goes_back_);
        log_.add(commit_->batch);
        commit_->written = true;
        due_ = std::max(*due_, stalled_until_) + commit_->sync;
    }
    return std::nullopt;
}

StoreDisk::Answer StoreDisk::end_commit() {
    const Commit ended = std::move(*commit_);
    commit_.reset();
    if (broken_) {
        return failure(cfs::StoreErrorKind::kFailed, "failed before");
    }
    if (ended.refused) {
        return failure(cfs::StoreErrorKind::kNoSpace, "no space left");
    }
    if (failure_) {
        broken_ = true;
        if (chance(std::exchange(failure_, std::nullopt).value_or(0), 500)) {
            log_.cut(log_.size() - 1);
        }
        return failure(cfs::StoreErrorKind::kFailed, "input/output error");
    }
    durable_ = log_.size();
    damaged_ = false;
    return cfs::Stored{ended.batch->adoption ? "backup" : ""};
}

void StoreDisk::cut_power(std::size_t kept) {
    log_.cut(std::min(log_.size(), durable_ + kept));
    durable_ = log_.size();
}

void StoreDisk::crash(DiskFate fate, const StoreDisk& other, std::uint64_t h) {
    commit_.reset();
    due_.reset();
    broken_ = false;
    switch (fate) {
        case DiskFate::kKept:
            return;
        case DiskFate::kPowerCut:
        case DiskFate::kFlipped:  // of the ring id file
            cut_power(chance(h, 500) ? log_.size() : 0);
            break;
        case DiskFate::kLost:
            log_.cut(0);
            break;
        case DiskFate::kRestored:
        case DiskFate::kRolledBack:
            TOTEM_CHECK(goes_back_);
            log_.cut(log_.empty() ? 0 : below(h, static_cast<std::uint32_t>(log_.size())));
            break;
        case DiskFate::kCloned:
        case DiskFate::kStranger:
            log_ = DiskLog(other.log_);
            break;
    }
    durable_ = log_.size();
}

std::vector<std::pair<std::uint64_t, const cfs::Aside*>> StoreDisk::asides() const {
    std::vector<std::pair<std::uint64_t, const cfs::Aside*>> asides;
    std::uint64_t number = 0;
    for (const cfs::Aside* aside : log_.asides()) {
        if (std::ranges::find(dropped_, ++number) == dropped_.end()) {
            asides.emplace_back(number, aside);
        }
    }
    return asides;
}

}  // namespace sim
