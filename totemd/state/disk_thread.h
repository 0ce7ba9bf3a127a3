// DiskThread: keeps one file up to date, so that neither the protocol nor a stop waits for a disk.
//
// A newer write replaces one that has not begun, and a failed one is repeated.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

namespace totem::daemon {

class DiskThread {
  public:
    using Clock = std::chrono::steady_clock;
    static constexpr std::chrono::seconds kRetry{1};
    // The destructor abandons a write that takes longer.
    static constexpr std::chrono::seconds kLastWrite{1};

    // `name` is a literal, and `pause` the least time between two writes.
    explicit DiskThread(const char* name, Clock::duration pause = {});
    ~DiskThread();
    DiskThread(const DiskThread&) = delete;
    DiskThread& operator=(const DiskThread&) = delete;
    DiskThread(DiskThread&&) = delete;
    DiskThread& operator=(DiskThread&&) = delete;

    // Returns an errno, or 0. It runs in a helper process, and may outlive this object.
    using Write = std::function<int()>;
    // Called by the thread after a success and after each new error, while this object exists.
    using Done = std::function<void(int error)>;
    void submit(
        Write write, Done done = [](int) {});

    struct Status {
        std::optional<Clock::time_point> writing_since;
        int error = 0;  // of the last write
    };
    [[nodiscard]] Status status() const;

  private:
    struct Shared;
    std::shared_ptr<Shared> shared_;
};

}  // namespace totem::daemon
