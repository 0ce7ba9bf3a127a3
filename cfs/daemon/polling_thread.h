// PollingThread: calls a function at once, then every second, and a last time when it is stopped.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <optional>
#include <utility>

#include "totem/process/process.h"

namespace cfs {

class PollingThread {
  public:
    void start(const char* name, std::function<void(bool last)> poll) {
        auto run = [name, poll = std::move(poll),
                    stop = running_.emplace().get_future()]() noexcept {
            totem::process::become_helper(name);
            do {
                poll(false);
            } while (stop.wait_for(std::chrono::seconds(1)) != std::future_status::ready);
            poll(true);
        };
        thread_ = std::async(std::launch::async, std::move(run));
    }
    void begin_to_stop() { running_.reset(); }
    // After start() and begin_to_stop(): false if the last call has not returned by then.
    [[nodiscard]] bool ends_by(std::chrono::steady_clock::time_point deadline) const {
        return thread_.wait_until(deadline) == std::future_status::ready;
    }

  private:
    std::future<void> thread_;
    std::optional<std::promise<void>> running_;  // destroying it wakes the thread
};

}  // namespace cfs
