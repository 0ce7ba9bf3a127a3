// SystemdWatchdog: tells systemd that the daemon is alive (WatchdogSec=) while it makes progress.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdlib>

#include "totem/process/process.h"

namespace cfs {

class SystemdWatchdog {
  public:
    // `rounds` grows as long as the daemon is not stuck.
    void feed(std::uint64_t rounds) {
        const auto now = std::chrono::steady_clock::now();
        if (interval_.count() > 0 && now - fed_at_ >= interval_ / 3 && rounds != rounds_) {
            rounds_ = rounds;
            fed_at_ = now;
            totem::process::notify_systemd("WATCHDOG=1\n");
        }
    }

  private:
    static std::chrono::microseconds asked_interval() {
        const char* text = std::getenv("WATCHDOG_USEC");  // NOLINT(concurrency-mt-unsafe)
        // NOLINTNEXTLINE(cert-err34-c,bugprone-unchecked-string-to-number-conversion)
        return std::chrono::microseconds(text == nullptr ? 0 : std::atoll(text));
    }

    std::chrono::microseconds interval_ = asked_interval();  // zero: systemd does not watch
    std::uint64_t rounds_ = 0;
    std::chrono::steady_clock::time_point fed_at_;
};

}  // namespace cfs
