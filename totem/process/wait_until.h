// Polling for a condition that sends no event.
#pragma once

#include <algorithm>
#include <chrono>
#include <thread>

namespace totem::process {

// Whether `condition` became true within `timeout`. It is tested at least once.
template <typename Condition>
[[nodiscard]] bool wait_until(Condition condition, std::chrono::milliseconds timeout) {
    constexpr std::chrono::milliseconds kLongestPause{50};
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    for (std::chrono::milliseconds pause{1}; !condition();
         pause = std::min(2 * pause, kLongestPause)) {
        if (std::chrono::steady_clock::now() >= deadline) {
            return false;
        }
        std::this_thread::sleep_for(pause);
    }
    return true;
}

}  // namespace totem::process
