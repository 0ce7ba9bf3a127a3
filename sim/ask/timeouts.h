// Which timeouts a cluster needs on its links: arithmetic on the token's way round the ring.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/experiment/experiment.h"
#include "totem/config/timers.h"

namespace sim::ask {

// One rotation of the token. Each hop takes its worst network that works at all, because the
// others may fail.
struct Rotation {
    Duration time{};             // mean, without loss
    std::vector<double> losses;  // for each hop, the chance that it loses a frame
};
[[nodiscard]] Rotation rotation_of(const Experiment& experiment);
// With the time that lost tokens cost.
[[nodiscard]] Duration mean_rotation(const totem::config::EffectiveTimers& timers,
                                     const Rotation& rotation);

// The longest pause of a host that is harmless. With fast exclusion it excludes no node, although
// the same members may form a new ring; without, the token does not time out.
[[nodiscard]] Duration pause_survived(const totem::config::EffectiveTimers& timers,
                                      const Rotation& rotation);
// How often in a year a busy ring breaks because the token is lost too often in one rotation.
// An estimate that errs on the high side; it takes losses for independent.
[[nodiscard]] double false_failures_a_year(const totem::config::EffectiveTimers& timers,
                                           const Rotation& rotation);
// The same while a corosync is a member, so that only Totem's own timer resends a token.
[[nodiscard]] double mixed_failures_a_year(const totem::config::EffectiveTimers& timers,
                                           const Rotation& rotation);

// What each hop may take beyond its latency, for a node that is slow to be scheduled.
inline constexpr std::chrono::milliseconds kSchedulingAllowance{5};

// The cluster's timers with token, token_coefficient and token_retransmits_before_loss_const set,
// fast exclusion on, and token_retransmit, hold and consensus left to follow from them.
[[nodiscard]] totem::config::TotemTimers recommended_timers(const Cluster& cluster,
                                                            const Rotation& rotation,
                                                            Duration pause);

}  // namespace sim::ask
