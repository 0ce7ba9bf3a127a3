// WriteWatch: whether the writes on one node succeed, and how long they take.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "health/peak.h"
#include "health/types.h"

namespace health {

// Proxmox VE's HA resets a node that has not written for this long.
inline constexpr std::chrono::seconds kResetAfter{60};
inline constexpr std::chrono::seconds kNearReset = kResetAfter / 2;

// Times are in milliseconds.
struct WriteReport {
    std::int64_t waiting = 0;     // of the oldest write that has no answer
    std::int64_t failures = 0;    // since the last kMemory without one
    std::int64_t failed_ago = 0;  // valid if there are failures
    bool recovered = false;       // a write succeeded after the last failure, and none relapsed
    std::int64_t slow = 0;        // duration of the last slow write within kMemory, or 0
    std::int64_t slow_ago = 0;
    std::int64_t gap = 0;      // the longest recent time in which writes were tried in vain
    std::int64_t gap_ago = 0;  // since one last reached kNearReset
    // The same for a time in which writes waited for disks, but HA's were answered from memory.
    std::int64_t disk_wait = 0;
    std::int64_t disk_wait_ago = 0;
};

class WriteWatch {
  public:
    static constexpr std::chrono::seconds kSlow{2};
    // Longer than the usual interval of monitoring.
    static constexpr std::chrono::seconds kMemory{70};

    // Tickets grow, from 1.
    void on_submit(Instant now, std::uint64_t ticket) { waiting_.emplace(ticket, now); }
    // That write renews a lock of HA.
    void mark_as_renewal(std::uint64_t ticket) { renewals_.emplace(ticket, waiting_[ticket]); }
    // Whether disks hold up changes that their nodes have in memory.
    void on_slow_disks(Instant now, bool slow);
    // An ordinary error such as EEXIST is no failure.
    void on_answer(Instant now, std::uint64_t ticket, bool failed);
    // Also for a write that was refused before it was submitted.
    void on_failure(Instant now) { on_answer(now, 0, true); }

    [[nodiscard]] WriteReport report(Instant now) const;

  private:
    // The start of the gap that an attempt at `tried` belongs to.
    [[nodiscard]] Instant gap_start(Instant tried) const;
    // The part of the gap from `start` to `now` that has held up HA too.
    [[nodiscard]] Duration gap_for_ha(Instant start, Instant now) const;

    std::map<std::uint64_t, Instant> waiting_;
    std::optional<Instant> failed_at_;
    std::int64_t failures_ = 0;
    bool succeeded_ = false;  // since failed_at_
    bool relapsed_ = false;   // a success lies between two of the counted failures
    std::optional<Instant> slow_at_;
    Duration slow_{};
    bool ever_succeeded_ = false;  // the wait for the first quorum is no gap
    Instant failing_since_{};      // the first of the attempts that failed up to failed_at_
    Peak gap_;
    Peak disk_wait_;
    std::map<std::uint64_t, Instant> renewals_;  // those of HA among `waiting_`
    // When the first renewal was tried that has failed since the last success.
    Instant renewals_fail_since_ = Instant::max();
    Instant slow_disks_until_{};  // the maximum while they are slow
};

}  // namespace health
