// PathMonitor: judges the heartbeats that one peer sends to this node over one network.
//
// The peer sends each round on all networks at once. Shortly after a round has arrived on any of
// them, judge() asks whether it has arrived on this one too. A peer that is paused or gone
// therefore never makes one network look worse than another.
//
// The monitor answers on two levels. rank() follows every round, and steers traffic away at once.
// fault() needs lasting evidence and ends only after a hold-down time; it is what gets reported.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "totem/link/config.h"
#include "totem/link/frames.h"
#include "totem/link/path.h"

namespace totem::link {

class PathMonitor {
  public:
    // The hold-down time doubles each time the path fails within kStable of its last recovery.
    static constexpr std::chrono::seconds kHoldMin{2};
    static constexpr std::chrono::seconds kHoldMax{16};
    static constexpr std::chrono::seconds kStable{10};
    static constexpr std::uint64_t kWindow = 64;  // rounds that it remembers

    // Counting starts again at `round`; earlier rounds are not losses. A fault stays.
    void restart(std::uint64_t round);
    void on_arrival(Instant now, std::uint64_t round);
    // `cause` is a known reason why nothing can arrive, such as an interface that is down.
    void judge(Instant now, std::uint64_t round, const Timing& timing, Fault cause);

    [[nodiscard]] bool has(std::uint64_t round) const noexcept;
    [[nodiscard]] Rank rank() const noexcept;
    [[nodiscard]] Fault fault() const noexcept { return fault_; }
    [[nodiscard]] bool recovering() const noexcept { return clean_since_.has_value(); }
    // Rounds are missing, and more of them will tell whether the path is faulty.
    [[nodiscard]] bool in_doubt() const noexcept { return fault_ == Fault::kNone && misses_ > 0; }
    // Nothing has ever arrived, and it is too early to call that a fault.
    [[nodiscard]] bool undecided() const noexcept {
        return fault_ == Fault::kNone && !last_arrival_;
    }
    [[nodiscard]] std::uint8_t loss_percent() const noexcept;

  private:
    // With 1 % of random loss, either limit is reached less than once in 10^8 rounds.
    static constexpr std::uint32_t kMissesForFault = 6;
    static constexpr int kGapsForFault = 9;  // separate runs of lost rounds among the last 64
    // A recovering path starts its hold-down time again at these.
    static constexpr std::uint32_t kMissesForRelapse = 3;
    static constexpr int kGapsForRelapse = 4;

    void advance(std::uint64_t round);
    [[nodiscard]] std::uint64_t lost() const noexcept;
    [[nodiscard]] int gaps() const noexcept;
    [[nodiscard]] Fault evidence(Instant now, const Timing& timing) const;
    void fail(Instant now, Fault fault);
    void try_to_recover(Instant now);

    std::uint64_t top_ = 0;      // the newest round known to have been sent
    std::uint64_t lost_ = 0;     // bit i: round top_ - i has not arrived
    std::uint64_t judged_ = 0;   // the last round given to judge(); at most top_
    std::uint64_t highest_ = 0;  // the newest round that arrived
    std::uint32_t misses_ = 0;   // judged rounds in a row that had not arrived in time
    Instant missing_since_{};    // valid while misses_ > 0
    std::optional<Instant> last_arrival_;

    Fault fault_ = Fault::kNone;
    std::optional<Instant> clean_since_;  // only while there is a fault
    std::optional<Instant> recovered_at_;
    Duration hold_ = kHoldMin;
};

}  // namespace totem::link
