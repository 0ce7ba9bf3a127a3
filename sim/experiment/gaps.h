// Each node's longest gap, which is the time between two renewals of a lock of its HA, and how a
// run compares with the same one on corosync and pmxcfs.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "sim/experiment/observation.h"
#include "sim/experiment/reason.h"

namespace sim {

// Time without power does not count.
struct Gap {
    Duration longest{};
    // After a boot, the watchdog runs only from HA's first write.
    std::optional<Duration> reset_at{};
    bool stuck = false;          // when the run ends, the watchdog runs and the node cannot write
    bool reset_follows = false;  // see add_following_resets()
    // Of the watchdog's time before `reset_at`, or else of the state in which the node is stuck.
    std::optional<Reason> reason{};
};

// By node; empty if no HA ran.
[[nodiscard]] std::vector<Gap> gaps_of(const Experiment& experiment, const Observation& seen);

// Makes a further run, as run_experiment() does.
using Replay = std::function<Observation(const Experiment&)>;

// A run may end in the middle of a failover. If a node is stuck and not reset, this plays the
// experiment again for `more` time. The node stays stuck only if it cannot write then either, or
// is reset first.
void confirm_stuck_nodes(const Experiment& experiment, const Observation& seen, Duration more,
                         const Replay& replay, std::vector<Gap>& gaps);

// A reset takes its node's vote away. Where that may matter, this plays the experiment again with
// those nodes losing power, and marks the others that are then reset too.
void add_following_resets(const Experiment& experiment, const Observation& seen,
                          const Replay& replay, std::vector<Gap>& gaps);

// In the order of how bad they are.
enum class Standing : std::uint8_t {
    kBetter,  // neither of the last two, and the peer would be one of them
    kSame,
    kWorse,   // a gap is kGapMargin longer than the peer's, or a write fails only here
    kFailed,  // a gap reaches kGapFatal where the peer's is below kGapSafe
};
inline constexpr std::chrono::seconds kGapFatal{45};
inline constexpr std::chrono::seconds kGapSafe{35};
inline constexpr std::chrono::seconds kGapMargin{20};

struct Comparison {
    Standing standing = Standing::kSame;
    std::uint32_t node = 0;  // whose gap compares worst
    Duration gap{};
    Duration peer_gap{};
    std::size_t failed_writes = 0;       // that the peer completes
    std::size_t peer_failed_writes = 0;  // that complete here
};

// `seen` must have a peer, and HA must have run.
[[nodiscard]] Comparison compare_with_peer(const Experiment& experiment, const Observation& seen);
[[nodiscard]] const char* to_string(Standing standing);

}  // namespace sim
