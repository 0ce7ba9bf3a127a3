// HistoryThread: records the history of files, away from the path of a write.
//
// The group thread only appends to a queue. Whatever goes wrong here costs history, never a write:
// if the queue fills up, the changes in between are recorded as one.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "cfs/control/protocol.h"
#include "cfs/history/database.h"
#include "cfs/history/tracker.h"

namespace cfs {

class HistoryThread {
  public:
    using View = file_history::Tracker::View;
    struct Options {
        std::string path;                   // of the database
        file_history::Retention retention;  // with 0 bytes nothing is recorded
        std::function<void(const std::string&)> warn;
        // Nothing is recorded while the disk has less room: the replica's store needs it more.
        std::uint64_t free_bytes_min = std::uint64_t{64} << 20U;
    };

    // `view` is the tree before the first record().
    HistoryThread(Options options, View view);
    ~HistoryThread();
    HistoryThread(const HistoryThread&) = delete;
    HistoryThread& operator=(const HistoryThread&) = delete;
    HistoryThread(HistoryThread&&) = delete;
    HistoryThread& operator=(HistoryThread&&) = delete;

    void start();
    // In the group thread, for each published tree.
    void record(View view, std::vector<Changed> changed);
    // In any thread, before or after the changes that they concern.
    void record_authors(std::vector<file_history::AuthorNote> notes);
    // In any thread: a request of cfs/control/history.h. The reply includes all that was recorded.
    [[nodiscard]] control::Reply answer(const control::Request& request);
    // Stores what is queued. False if that took longer.
    [[nodiscard]] bool stop(std::chrono::steady_clock::time_point deadline);

  private:
    struct Publication {
        View view;
        std::vector<Changed> changed;
        bool open = false;  // the next changes may join it, so that its tree is freed
    };

    void run();
    void store_queued();
    // Passes the queue to the tracker, and returns its `queued_bytes_`.
    std::uint64_t track_queued(std::uint64_t now);
    [[nodiscard]] std::vector<file_history::AuthorNote> take_notes();
    [[nodiscard]] bool has_room() const;
    void open();
    void fail(const StoreError& error);
    void set_problem(std::string problem);

    const Options options_;

    std::mutex queue_mutex_;
    std::condition_variable wakeup_;
    std::vector<Publication> queue_;
    std::vector<file_history::AuthorNote> notes_;
    std::uint64_t queued_bytes_ = 0;  // an estimate of the memory that the queue keeps alive
    View after_overflow_;             // the newest tree, if the queue does not reach it
    bool idle_ = false;               // the thread waits for the next change
    bool stopping_ = false;

    std::mutex database_mutex_;  // for the following; taken before queue_mutex_
    file_history::Tracker tracker_;
    file_history::Attribution attribution_;
    std::unique_ptr<file_history::Database> database_;  // null after a failure
    std::chrono::steady_clock::time_point open_at_{};
    std::string problem_;  // why nothing is recorded

    std::future<void> thread_;
};

}  // namespace cfs
