#include "sim/scenario/workers.h"

#include <algorithm>
#include <condition_variable>
#include <cstdio>
#include <map>
#include <sched.h>
#include <string>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include "totem/core/text.h"

namespace sim {

namespace {

constexpr std::chrono::milliseconds kFirstDraw{300};
constexpr std::chrono::milliseconds kDrawEvery{100};

// The work that is left, and the results that wait for earlier ones.
class WorkQueue {
  public:
    WorkQueue(std::uint64_t count, unsigned jobs) : end_(count), ahead_(kAheadPerJob * jobs) {}

    void serve(const std::function<Finish(std::uint64_t)>& work) {
        std::unique_lock lock(mutex_);
        for (;;) {
            moved_.wait(lock, [this] { return started_ >= end_ || started_ < finished_ + ahead_; });
            if (started_ >= end_) {
                return;
            }
            const std::uint64_t index = started_++;
            lock.unlock();
            Finish finish = work(index);
            lock.lock();
            waiting_.emplace(index, std::move(finish));
            finish_in_order();
            moved_.notify_all();
        }
    }

  private:
    void finish_in_order() {
        while (finished_ < end_ && waiting_.contains(finished_)) {
            const bool go_on = waiting_.extract(finished_++).mapped()();
            end_ = go_on ? end_ : finished_;
        }
    }

    std::mutex mutex_;
    std::condition_variable moved_;
    std::map<std::uint64_t, Finish> waiting_;
    std::uint64_t started_ = 0;
    std::uint64_t finished_ = 0;
    std::uint64_t end_;
    std::uint64_t ahead_;
};

}  // namespace

unsigned processors() {
    cpu_set_t allowed{};
    if (::sched_getaffinity(0, sizeof allowed, &allowed) != 0) {  // more than the set can hold
        return std::max(std::thread::hardware_concurrency(), 1U);
    }
    return static_cast<unsigned>(CPU_COUNT(&allowed));
}

void run_in_order(std::uint64_t count, unsigned jobs,
                  const std::function<Finish(std::uint64_t)>& work) {
    WorkQueue queue(count, jobs);
    std::vector<std::jthread> others;
    for (std::uint64_t job = 1; job < std::min<std::uint64_t>(jobs, count); ++job) {
        others.emplace_back([&] { queue.serve(work); });
    }
    queue.serve(work);
}

std::function<void(double)> in_steps(std::function<void(double)> advance) {
    return [advance = std::move(advance), done = 0.0](double share) mutable {
        const double before = std::exchange(done, std::clamp(share, done, 1.0));
        advance(done - before);
    };
}

ProgressLine::ProgressLine(std::uint64_t runs, bool wanted)
    : runs_(runs),
      terminal_(wanted && ::isatty(STDERR_FILENO) == 1),
      next_draw_(std::chrono::steady_clock::now() + kFirstDraw) {}

void ProgressLine::advance(double runs) {
    constexpr std::size_t kWidth = 30;
    const std::scoped_lock lock(mutex_);
    done_ += runs;
    const auto now = std::chrono::steady_clock::now();
    if (!terminal_ || now < next_draw_) {
        return;
    }
    next_draw_ = now + kDrawEvery;
    const double share = std::clamp(done_ / static_cast<double>(runs_), 0.0, 1.0);
    std::string bar(static_cast<std::size_t>(share * kWidth), '#');
    bar.resize(kWidth, '-');
    const std::string what = runs_ == 1 ? "" : totem::text("{} runs ", runs_);
    std::fprintf(stderr, "\rSimulating %s[%s] %d %%\033[K", what.c_str(), bar.c_str(),
                 static_cast<int>(share * 100));
    shown_ = true;
}

std::function<void(double)> ProgressLine::follow_run(double weight) {
    return in_steps([this, weight](double more) { advance(more * weight); });
}

void ProgressLine::add_run() {
    const std::scoped_lock lock(mutex_);
    ++runs_;
}

void ProgressLine::clear() {
    const std::scoped_lock lock(mutex_);
    if (std::exchange(shown_, false)) {
        std::fputs("\r\033[K", stderr);
        next_draw_ = {};
    }
}

}  // namespace sim
