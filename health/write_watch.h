// WriteWatch: whether the writes on one node succeed, and how long they take.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "totem/core/types.h"

namespace totem::diagnosis {

// Times are in milliseconds.
struct WriteReport {
    std::int64_t waiting = 0;     // of the oldest write that has no answer
    std::int64_t failures = 0;    // since the last kMemory without one
    std::int64_t failed_ago = 0;  // valid if there are failures
    bool recovered = false;       // a write succeeded after the last failure, and none relapsed
    std::int64_t slow = 0;        // duration of the last slow write within kMemory, or 0
    std::int64_t slow_ago = 0;
};

class WriteWatch {
  public:
    static constexpr std::chrono::seconds kSlow{2};
    // Longer than the usual interval of monitoring.
    static constexpr std::chrono::seconds kMemory{70};

    // Tickets grow.
    void on_submit(Instant now, std::uint64_t ticket) { waiting_.emplace(ticket, now); }
    // An ordinary error such as EEXIST is no failure.
    void on_answer(Instant now, std::uint64_t ticket, bool failed);
    // Also for a write that was refused before it was submitted.
    void on_failure(Instant now);

    [[nodiscard]] WriteReport report(Instant now) const;

  private:
    std::map<std::uint64_t, Instant> waiting_;
    std::optional<Instant> failed_at_;
    std::int64_t failures_ = 0;
    bool succeeded_ = false;  // since failed_at_
    bool relapsed_ = false;   // a success lies between two of the counted failures
    std::optional<Instant> slow_at_;
    Duration slow_{};
};

}  // namespace totem::diagnosis
