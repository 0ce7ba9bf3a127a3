// RequestWait: waits for the kernel's next request, at first without sleeping.
//
// One system call is several requests in a row: a lookup for each component of the path, then open
// and read. Waking a sleeping thread takes about as long as all else in such a request.
#pragma once

#include <algorithm>
#include <chrono>
#include <poll.h>
#include <span>

namespace cfs {

class RequestWait {
  public:
    // As poll(2). With a timeout, changes wait for the cluster: their threads need the processor.
    // `idle_timeout_ms` limits the wait too, but does not mean that.
    int operator()(std::span<pollfd> polled, int timeout_ms, int idle_timeout_ms) {
        const int ready = timeout_ms < 0 ? spin(polled) : 0;
        if (timeout_ms < 0 || (idle_timeout_ms >= 0 && idle_timeout_ms < timeout_ms)) {
            timeout_ms = idle_timeout_ms;
        }
        return ready != 0 ? ready : ::poll(polled.data(), polled.size(), timeout_ms);
    }

  private:
    static constexpr std::chrono::microseconds kSpin{50};
    static constexpr unsigned kMissesMax = 8;

    // One miss is the end of a system call. More in a row mean that the caller is slow or waits
    // for this processor, so spinning is then left out ever longer, for up to 127 requests.
    int spin(std::span<pollfd> polled) {
        if (skip_ > 0) {
            --skip_;
            return 0;
        }
        const auto end = std::chrono::steady_clock::now() + kSpin;
        do {
            if (const int ready = ::poll(polled.data(), polled.size(), 0); ready != 0) {
                misses_ = 0;
                return ready;
            }
        } while (std::chrono::steady_clock::now() < end);
        misses_ = std::min(misses_ + 1, kMissesMax);
        skip_ = (1U << (misses_ - 1)) - 1;
        return 0;
    }

    unsigned misses_ = 0;
    unsigned skip_ = 0;
};

}  // namespace cfs
