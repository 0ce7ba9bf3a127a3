// Caller: the author of a change while facts about it are still being read, and the threads that
// read them.
//
// Two facts can take without end. A user's name may come from a directory server. A process's title
// needs its memory lock, which one of its threads may hold while it waits for cfsd. So each is read
// in a thread for which nothing waits.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "cfs/history/author.h"

namespace cfs {

// A read that takes longer counts as hanging, and the author goes without its fact.
inline constexpr std::chrono::seconds kSlowReadAtMost{2};

// Safe in any thread.
class Caller {
  public:
    using Author = file_history::Author;

    // Each of the `missing` facts is followed by one call of complete().
    Caller(Author author, unsigned missing)
        : author_(std::make_shared<const Author>(std::move(author))), missing_(missing) {}

    void complete(const std::function<void(Author&)>& add_fact);
    [[nodiscard]] bool is_complete() const;
    // As far as it is known.
    [[nodiscard]] std::shared_ptr<const Author> author() const;

  private:
    mutable std::mutex mutex_;
    std::shared_ptr<const Author> author_;
    unsigned missing_;
};

// Runs reads that may block. A blocked one holds up no other, unless all threads are blocked.
class SlowReads {
  public:
    SlowReads();
    // Does not wait for the threads, so a read must own all that it uses.
    ~SlowReads();
    SlowReads(const SlowReads&) = delete;
    SlowReads& operator=(const SlowReads&) = delete;
    SlowReads(SlowReads&&) = delete;
    SlowReads& operator=(SlowReads&&) = delete;

    // False if it will not run, since there is no thread or too many reads wait.
    [[nodiscard]] bool start(std::function<void()> read);

  private:
    struct Queue;
    std::shared_ptr<Queue> queue_;
};

}  // namespace cfs
