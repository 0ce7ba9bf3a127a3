// Independent runs on all processors, with results in order and a progress line.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>

namespace sim {

// Bounds the results that wait in memory for a slow earlier run.
inline constexpr std::uint64_t kAheadPerJob = 32;

// The processors that this process may use.
[[nodiscard]] unsigned processors();

// Takes the result of one piece of work. False: no further result is wanted.
using Finish = std::function<bool()>;

// Calls work(0) to work(count - 1) on `jobs` threads. What each returns is called in that order,
// one at a time, so the outcome does not depend on `jobs`.
void run_in_order(std::uint64_t count, unsigned jobs,
                  const std::function<Finish(std::uint64_t)>& work);

// A line on standard error, if that is a terminal and the work takes long enough to wonder.
// Any thread may call it.
class ProgressLine {
  public:
    explicit ProgressLine(std::uint64_t runs);
    ProgressLine(const ProgressLine&) = delete;
    ProgressLine(ProgressLine&&) = delete;
    ProgressLine& operator=(const ProgressLine&) = delete;
    ProgressLine& operator=(ProgressLine&&) = delete;
    ~ProgressLine() { clear(); }

    // So many more runs are done; it may be a fraction of one.
    void advance(double runs);
    // Erases the line. The next advance() draws it again.
    void clear();

  private:
    std::mutex mutex_;
    std::uint64_t runs_;
    bool terminal_;
    std::chrono::steady_clock::time_point next_draw_;
    double done_ = 0;
    bool shown_ = false;
};

}  // namespace sim
