#include "cfs/daemon/store_thread.h"

#include <pthread.h>
#include <utility>

#include "cfs/daemon/instants.h"

namespace cfs {

totem::Result<Loaded, StoreError> load_whole(Store& store) {
    auto stored = store.load();
    if (!stored) {
        return std::unexpected{stored.error()};
    }
    auto state = load(stored->image);
    if (!state) {
        return std::unexpected{
            StoreError{StoreErrorKind::kDamaged,
                       std::string("the database is damaged: ") + to_string(state.error())}};
    }
    return Loaded{std::move(*state), std::move(stored->promise)};
}

StoreThread::StoreThread(std::unique_ptr<Store> store, Backlog backlog, BacklogFile file,
                         Listeners listeners)
    : store_(std::move(store)),
      listeners_(std::move(listeners)),
      backlog_(std::move(backlog)),
      file_(std::move(file)),
      thread_([this] { run(); }) {
    ::pthread_setname_np(thread_.native_handle(), "cfsd-store");
}

StoreThread::~StoreThread() {
    if (thread_.joinable()) {
        begin_to_stop();
        thread_.join();
    }
}

void StoreThread::commit(Batch batch) {
    std::unique_lock lock(mutex_);
    backlog_.add(clock_now(), std::move(batch));
    pump(std::move(lock));
}

void StoreThread::reload() {
    post([this](Store& store) {
        auto loaded = load_whole(store);
        listeners_.done(loaded ? Answer(std::move(*loaded)) : StoreFailed{loaded.error()});
    });
}

void StoreThread::set_wait(std::optional<totem::Duration> wait, bool syncs_truncations) {
    const std::lock_guard lock(mutex_);
    backlog_.set_wait(stopping_ ? std::nullopt : wait, syncs_truncations);
}

std::optional<Instant> StoreThread::wake() { return pump(std::unique_lock(mutex_)); }

DiskLag StoreThread::lag() {
    const std::lock_guard lock(mutex_);
    return backlog_.lag();
}

std::optional<std::string_view> StoreThread::broken_invariant() {
    const std::lock_guard lock(mutex_);
    return backlog_.broken_invariant();
}

void StoreThread::post(Job job) {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
    changed_.notify_all();
}

void StoreThread::begin_to_stop() {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    backlog_.set_wait(std::nullopt);
    pump(std::move(lock));
    changed_.notify_all();
}

bool StoreThread::stop(std::chrono::steady_clock::time_point deadline) {
    begin_to_stop();
    std::unique_lock lock(mutex_);
    if (!changed_.wait_until(lock, deadline, [this] { return ended_; })) {
        return false;
    }
    lock.unlock();
    thread_.join();
    return true;
}

// Other threads are woken only once the mutex is free, since they take it next.
std::optional<Instant> StoreThread::pump(std::unique_lock<std::mutex> lock) {
    const Instant now = clock_now();
    std::optional<Backlog::Report> report;
    std::optional<Synced> synced;
    bool work = false;
    while (auto action = backlog_.next(now)) {
        if (const auto* commit = std::get_if<Backlog::Commit>(&*action)) {
            jobs_.emplace_back([this, batch = commit->batch](Store&) { commit_now(*batch); });
            work = true;
        } else if (const auto* write = std::get_if<Backlog::WriteFile>(&*action)) {
            backlog_.file_written(file_.write(*write));
        } else if (std::holds_alternative<Backlog::RemoveFile>(*action)) {
            file_.remove();
        } else if (const auto* reached = std::get_if<Synced>(&*action)) {
            synced = *reached;
        } else {
            report = std::get<Backlog::Report>(std::move(*action));
        }
    }
    const auto wake_at = backlog_.wake_at();
    lock.unlock();
    if (work) {
        changed_.notify_all();
    }
    if (report && report->result && report->batch->aside) {
        listeners_.saved(*report->batch->aside);
    }
    if (report) {
        listeners_.done(report->result ? Answer(Stored{report->result->backup, report->early})
                                       : StoreFailed{report->result.error()});
    }
    if (synced) {
        listeners_.done(*synced);
    }
    return wake_at;
}

void StoreThread::commit_now(const Batch& batch) {
    auto result = store_->commit(batch);
    std::unique_lock lock(mutex_);
    backlog_.committed(clock_now(), std::move(result));
    pump(std::move(lock));
}

void StoreThread::run() {
    for (;;) {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [this] { return stopping_ || !jobs_.empty(); });
        if (jobs_.empty()) {
            break;
        }
        const Job job = std::move(jobs_.front());
        jobs_.pop_front();
        lock.unlock();
        job(*store_);
    }
    store_.reset();
    const std::lock_guard lock(mutex_);
    ended_ = true;
    changed_.notify_all();
}

}  // namespace cfs
