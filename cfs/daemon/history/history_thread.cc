#include "cfs/daemon/history/history_thread.h"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <iterator>
#include <utility>

#include "cfs/daemon/history/history_requests.h"
#include "cfs/daemon/precedence.h"
#include "totem/core/text.h"
#include "totem/process/process.h"

namespace cfs {

namespace {

// The first change after a pause is stored at once, and further ones at this interval.
constexpr std::chrono::milliseconds kHistoryInterval{250};
constexpr std::chrono::minutes kHistoryIdleInterval{10};  // versions also expire without changes
constexpr std::chrono::seconds kHistoryRetry{5};
constexpr std::uint64_t kHistoryQueueBytesMax = std::uint64_t{256} << 20U;
// About the most by which a tree differs from the next: a path in each of its two indexes.
constexpr std::uint64_t kTreeBytes = 8192;
constexpr std::size_t kJoinedChangesMax = 250;   // so that the group thread never moves many
constexpr std::size_t kQueuedNotesMax = 250000;  // 12 MB, while the disk stalls
constexpr std::uint64_t kBytesWorthReturning = std::uint64_t{4} << 20U;

// At most a block is copied besides the bytes that came or went.
std::uint64_t bytes_kept_alive(const Changed& change) {
    const std::uint64_t before = change.before ? change.before->content.size() : 0;
    const std::uint64_t after = change.after ? change.after->content.size() : 0;
    const std::uint64_t copied = std::min<std::uint64_t>(before, kBlockBytes) + kBlockBytes / 8;
    return copied + std::max(before, after) - std::min(before, after) +
           (change.cause.end - change.cause.begin);
}

}  // namespace

HistoryThread::HistoryThread(Options options, View view)
    : options_(std::move(options)), tracker_(std::move(view)) {}

// The future waits for the thread.
HistoryThread::~HistoryThread() { static_cast<void>(stop({})); }

void HistoryThread::start() {
    if (options_.retention.bytes != 0) {
        // noexcept: an exception must end the process, not wait unseen in the future.
        thread_ = std::async(std::launch::async, [this]() noexcept { run(); });
    }
}

bool HistoryThread::stop(std::chrono::steady_clock::time_point deadline) {
    {
        const std::scoped_lock lock(queue_mutex_);
        stopping_ = true;
    }
    wakeup_.notify_one();
    return !thread_.valid() || thread_.wait_until(deadline) == std::future_status::ready;
}

void HistoryThread::record(View view, std::vector<Changed> changed) {
    if (options_.retention.bytes == 0) {
        return;
    }
    // The root is listed for its version and time, which have no history.
    std::erase_if(changed, [](const Changed& change) { return change.inode == kRootInode; });
    std::uint64_t bytes = 0;
    for (const Changed& change : changed) {
        bytes += bytes_kept_alive(change);
    }
    const bool open = !file_history::Tracker::needs_own_trees(changed);
    const std::scoped_lock lock(queue_mutex_);
    const bool joins = open && !queue_.empty() && queue_.back().open;
    queued_bytes_ += bytes + (joins ? 0 : kTreeBytes);
    if (queued_bytes_ > kHistoryQueueBytesMax) {
        std::swap(after_overflow_, view);
    } else if (joins) {
        std::swap(queue_.back().view, view);
        std::ranges::move(changed, std::back_inserter(queue_.back().changed));
        queue_.back().open = queue_.back().changed.size() < kJoinedChangesMax;
    } else {
        queue_.push_back({std::move(view), std::move(changed), open});
    }
    if (std::exchange(idle_, false)) {
        wakeup_.notify_one();
    }
}

void HistoryThread::record_authors(std::vector<file_history::AuthorNote> notes) {
    const std::scoped_lock lock(queue_mutex_);
    if (options_.retention.bytes == 0 || notes_.size() >= kQueuedNotesMax) {
        return;
    }
    std::ranges::move(notes, std::back_inserter(notes_));
    if (std::exchange(idle_, false)) {
        wakeup_.notify_one();
    }
}

control::Reply HistoryThread::answer(const control::Request& request) {
    if (options_.retention.bytes == 0) {
        return {"this cfsd keeps no history: it runs with --history-mib 0"};
    }
    const std::scoped_lock lock(database_mutex_);
    store_queued();
    if (!database_) {
        return {"there is no history: " + problem_};
    }
    const bool due = attribution_.expects_notes(static_cast<std::uint64_t>(std::time(nullptr)));
    auto reply = answer_from_history(*database_, tracker_.tree(), request,
                                     {.problem = problem_, .authors_due = due});
    if (!reply && reply.error().kind == StoreErrorKind::kDamaged) {
        fail(reply.error());
    }
    return reply ? std::move(*reply) : control::Reply{reply.error().text};
}

void HistoryThread::run() {
    totem::process::become_helper("cfsd-history");
    for (bool last = false;;) {
        {
            const std::scoped_lock lock(database_mutex_);
            store_queued();
        }
        if (last) {
            return;
        }
        std::unique_lock lock(queue_mutex_);
        wakeup_.wait_for(lock, kHistoryInterval, [this] { return stopping_; });
        idle_ = queue_.empty() && notes_.empty() && !after_overflow_;
        wakeup_.wait_for(lock, kHistoryIdleInterval, [this] { return stopping_ || !idle_; });
        idle_ = false;
        last = stopping_;
    }
}

void HistoryThread::store_queued() {
    const bool room = has_room();
    std::error_code error;
    if (!database_ && (room || std::filesystem::exists(options_.path, error))) {
        open();
    }
    const auto now = static_cast<std::uint64_t>(std::time(nullptr));
    const std::uint64_t bytes = track_queued(now);
    auto changes = tracker_.take(now);
    const auto authors = attribution_.match(changes, take_notes(), tracker_.tree().version(), now);
    if (!room) {
        set_problem(totem::text("the disk of {} has less than {} MiB free", options_.path,
                                options_.free_bytes_min >> 20U));
    } else if (database_) {
        const auto stored = database_->store(changes, authors, now);
        stored ? set_problem({}) : fail(stored.error());
    }
    // Otherwise the process would keep the size that it had in the disk's longest stall.
    if (bytes > kBytesWorthReturning) {
        changes.clear();
        return_freed_memory();
    }
}

std::uint64_t HistoryThread::track_queued(std::uint64_t now) {
    std::unique_lock lock(queue_mutex_);
    std::vector<Publication> queue = std::exchange(queue_, {});
    View newest = std::exchange(after_overflow_, nullptr);
    const std::uint64_t bytes = std::exchange(queued_bytes_, 0);
    lock.unlock();
    for (Publication& each : queue) {
        tracker_.add(std::move(each.view), each.changed, now);
    }
    if (newest) {
        tracker_.jump_to(std::move(newest), now);
    }
    return bytes;
}

std::vector<file_history::AuthorNote> HistoryThread::take_notes() {
    const std::scoped_lock lock(queue_mutex_);
    return std::exchange(notes_, {});
}

bool HistoryThread::has_room() const {
    std::error_code error;
    const auto directory = std::filesystem::path(options_.path).parent_path();
    const auto space = std::filesystem::space(directory, error);
    return error || space.available >= options_.free_bytes_min;
}

// Twice, since a damaged database is moved away.
void HistoryThread::open() {
    for (int i = 0; i < 2 && !database_ && std::chrono::steady_clock::now() >= open_at_; ++i) {
        auto opened = file_history::Database::open(options_.path, options_.retention);
        if (opened) {
            database_ = std::move(*opened);
            tracker_.restart_after(database_->last_id_at_open());
            attribution_.forget_changes();
        } else {
            fail(opened.error());
        }
    }
}

void HistoryThread::fail(const StoreError& error) {
    database_.reset();
    std::error_code failed;
    if (error.kind == StoreErrorKind::kDamaged) {
        std::filesystem::remove(options_.path + "-wal", failed);
        std::filesystem::rename(options_.path, options_.path + ".damaged", failed);
    }
    if (error.kind == StoreErrorKind::kDamaged && !failed) {
        options_.warn(error.text + ". It is now " + options_.path +
                      ".damaged, and the history of files starts anew");
        return;
    }
    open_at_ = std::chrono::steady_clock::now() + kHistoryRetry;
    set_problem(error.text);
}

void HistoryThread::set_problem(std::string problem) {
    if (problem != problem_) {
        problem_ = std::move(problem);
        options_.warn(problem_.empty() ? "the history of files is recorded again"
                                       : "the history of files is not recorded: " + problem_);
    }
}

}  // namespace cfs
