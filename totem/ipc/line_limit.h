// A bound for lines of the log that outsiders can provoke: in a minute each of them gets one line,
// and all together not more than a few. What was left out is counted and told with the next line.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "totem/core/text.h"

namespace totem::ipc {

class LineLimit {
  public:
    using Time = std::chrono::steady_clock::time_point;
    static constexpr std::chrono::seconds kInterval{60};
    static constexpr std::size_t kLinesMax = 16;  // in an interval

    // Whether there is to be a line now on account of `who`; otherwise it is counted only. For
    // whoever would have to make the text first.
    [[nodiscard]] bool admits(Time now, std::uint64_t who) {
        if (now - began_ >= kInterval) {
            began_ = now;
            told_.clear();
        }
        if (told_.size() >= kLinesMax || !told_.insert(who).second) {
            ++silent_;
            return false;
        }
        return true;
    }
    // `text` as it is to be logged, after admits().
    [[nodiscard]] std::string line(std::string_view text) {
        std::string line(text);
        if (const std::uint64_t silent = std::exchange(silent_, 0); silent > 0) {
            line += totem::text(" ({} more of the kind were not logged)", silent);
        }
        return line;
    }
    // Both at once; empty: not now.
    [[nodiscard]] std::string line(Time now, std::uint64_t who, std::string_view text) {
        return admits(now, who) ? line(text) : std::string();
    }

  private:
    Time began_{};
    std::set<std::uint64_t> told_;  // since then
    std::uint64_t silent_ = 0;      // since the last line
};

}  // namespace totem::ipc
