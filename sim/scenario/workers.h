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

// Takes how far one run is, from 0 to 1, and gives `advance` what is new of that.
[[nodiscard]] std::function<void(double)> in_steps(std::function<void(double)> advance);

// A line on standard error, if that is a terminal and the work takes long enough to wonder.
// Any thread may call it.
class ProgressLine {
  public:
    // Without `wanted`, it is never drawn.
    explicit ProgressLine(std::uint64_t runs, bool wanted = true);
    ProgressLine(const ProgressLine&) = delete;
    ProgressLine(ProgressLine&&) = delete;
    ProgressLine& operator=(const ProgressLine&) = delete;
    ProgressLine& operator=(ProgressLine&&) = delete;
    ~ProgressLine() { clear(); }

    // So many more runs are done; it may be a fraction of one.
    void advance(double runs);
    // For one run, which tells it how far it is, from 0 to 1. It counts as `weight` runs.
    [[nodiscard]] std::function<void(double)> follow_run(double weight = 1);
    // For a run that the constructor did not count.
    void add_run();
    [[nodiscard]] bool is_on_terminal() const { return terminal_; }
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
