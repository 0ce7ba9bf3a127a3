// The store in a thread of its own, behind the backlog: a disk that hangs holds up no reader, and
// not the group. No call here waits for the disk, except the destructor.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <thread>
#include <variant>

#include "cfs/core/replica/replica.h"
#include "cfs/store/backlog_file.h"

namespace cfs {

class StoreThread {
  public:
    using Answer = std::variant<Stored, StoreFailed, Loaded, Synced>;
    using Job = std::function<void(Store&)>;
    // These are called in any thread.
    struct Listeners {
        std::function<void(Answer answer)> done;  // for each commit() or reload(), and Synced
        std::function<void(const Aside&)> saved;  // before `done`, if the batch has saved changes
    };
    StoreThread(std::unique_ptr<Store> store, Backlog backlog, BacklogFile file,
                Listeners listeners);
    ~StoreThread();  // waits for what is under way
    StoreThread(const StoreThread&) = delete;
    StoreThread& operator=(const StoreThread&) = delete;
    StoreThread(StoreThread&&) = delete;
    StoreThread& operator=(StoreThread&&) = delete;

    // One of these at a time: the next after `done`.
    void commit(Batch batch);
    void reload();
    // See Backlog::set_wait().
    void set_wait(std::optional<totem::Duration> wait, bool syncs_truncations);
    // Does what is due, and returns when to call it again.
    [[nodiscard]] std::optional<Instant> wake();
    [[nodiscard]] DiskLag lag();
    // Of the backlog. The text never changes, and lives as long as this.
    [[nodiscard]] std::optional<std::string_view> broken_invariant();
    // Runs `job` in this thread, between two commits.
    void post(Job job);

    // Stores the backlog, unless the disk refuses it, and closes the store. False when that took
    // longer.
    [[nodiscard]] bool stop(std::chrono::steady_clock::time_point deadline);

  private:
    void begin_to_stop();
    void run();
    void commit_now(const Batch& batch);
    // Performs the backlog's actions, and returns Backlog::wake_at().
    std::optional<Instant> pump(std::unique_lock<std::mutex> lock);

    std::unique_ptr<Store> store_;
    const Listeners listeners_;
    std::mutex mutex_;  // for the following
    std::condition_variable changed_;
    Backlog backlog_;
    BacklogFile file_;
    std::deque<Job> jobs_;
    bool stopping_ = false;
    bool ended_ = false;
    std::thread thread_;
};

// What is in the store as the replica wants it.
[[nodiscard]] totem::Result<Loaded, StoreError> load_whole(Store& store);

}  // namespace cfs
