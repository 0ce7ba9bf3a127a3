#include "sim/ask/timeouts.h"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "sim/ask/picture.h"
#include "sim/ask/setup.h"
#include "totem/config/pauses.h"

namespace sim::ask {

namespace {

constexpr double kMillisecondsAYear = 365.25 * 24 * 3600 * 1000;
constexpr std::uint32_t kRetransmitsMost = 30;
// More losses than this in one rotation are reckoned to break any ring.
constexpr double kLossesCounted = 200;

// The chance that a rotation loses the token `count` times or more. A hop repeats it until it
// arrives.
double chance_of_losses(const Rotation& rotation, std::size_t count) {
    std::vector<double> exactly(count);  // so many losses on the hops so far
    exactly.at(0) = 1;
    double at_least = 0;
    for (const double loss : rotation.losses) {
        double lost_again = 0;
        for (double& chance : exactly) {
            const double tries = chance + lost_again;
            chance = tries * (1 - loss);
            lost_again = tries * loss;
        }
        at_least += lost_again;
    }
    return at_least;
}

// The chance that one rotation breaks the ring, if each loss costs `resend` of the time that it has
// to spare, and `fatal` losses always do.
double chance_of_break(const totem::config::EffectiveTimers& timers, const Rotation& rotation,
                       Duration resend, double fatal) {
    const std::chrono::milliseconds spare{std::int64_t{timers.token} - timers.hold};
    const auto survived = static_cast<double>(std::max(spare - rotation.time, Duration{}) / resend);
    return rotation.time >= std::chrono::milliseconds{timers.token}
               ? 1
               : chance_of_losses(rotation,
                                  static_cast<std::size_t>(std::min(survived + 1, fatal)));
}

// The link layer repeats a lost token after three rotations, and then doubles the wait up to this.
Duration longest_repeat(const totem::config::EffectiveTimers& timers) {
    const std::chrono::milliseconds contact{timers.detection != 0 ? timers.detection
                                                                  : timers.token};
    return std::min<Duration>(Duration{contact} / 10,
                              std::chrono::milliseconds{timers.token_retransmit});
}

Duration with_losses(const Rotation& rotation, Duration resend) {
    const double losses = std::accumulate(rotation.losses.begin(), rotation.losses.end(), 0.0);
    return rotation.time +
           std::chrono::microseconds{std::llround(1000 * losses * in_milliseconds(resend))};
}

std::uint32_t rounded_up(double value, std::uint32_t step) {
    return static_cast<std::uint32_t>(std::ceil(std::min(value, 1e9) / step)) * step;
}

// Raises the token timeout until it outlasts the pause. The coefficient does that without delaying
// fast exclusion, but has no effect on two nodes.
void outlast_pause(Cluster& cluster, double pause_ms) {
    totem::config::TotemTimers& timers = cluster.totem.timers;
    // `hold` is 0.8 retransmission intervals.
    const double needed = pause_ms / (1 - 1.6 / (timers.token_retransmits_before_loss + 0.2));
    if (cluster.nodes.size() <= 2) {
        timers.token = std::max(timers.token, rounded_up(needed, 100));
    } else if (needed > timers.token) {
        const double each = (needed - timers.token) / static_cast<double>(cluster.nodes.size() - 2);
        timers.token_coefficient = std::max(timers.token_coefficient, rounded_up(each, 25));
    }
}

}  // namespace

Rotation rotation_of(const Experiment& experiment) {
    Rotation rotation;
    const auto nodes = static_cast<std::uint32_t>(experiment.cluster.nodes.size());
    for (std::uint32_t from = 0; from < nodes; ++from) {
        Duration slowest{};
        std::optional<std::uint32_t> loss_ppm;
        for (std::uint32_t network = 0; network < experiment.cluster.networks.size(); ++network) {
            const Path path = path_of(experiment, {from, (from + 1) % nodes, network});
            const bool works = path.loss_ppm < kAllLost;
            slowest = works ? std::max(slowest, path.latency + path.jitter) : slowest;
            loss_ppm = works ? std::max(loss_ppm.value_or(0), path.loss_ppm) : loss_ppm;
        }
        rotation.time += slowest + experiment.hardware.processing;
        rotation.losses.push_back(static_cast<double>(loss_ppm.value_or(kAllLost)) / kAllLost);
    }
    return rotation;
}

Duration mean_rotation(const totem::config::EffectiveTimers& timers, const Rotation& rotation) {
    constexpr std::chrono::milliseconds kRepeatLeast{5};
    const Duration repeat =
        std::min(std::max<Duration>(3 * rotation.time, kRepeatLeast), longest_repeat(timers));
    return with_losses(rotation, repeat);
}

Duration pause_survived(const totem::config::EffectiveTimers& timers, const Rotation& rotation) {
    const Duration spare = timers.detection != 0 ? totem::config::tolerated_pause(timers)
                                                 : totem::config::token_slack(timers);
    return std::max(spare - rotation.time, Duration{});
}

double false_failures_a_year(const totem::config::EffectiveTimers& timers,
                             const Rotation& rotation) {
    return chance_of_break(timers, rotation, longest_repeat(timers), kLossesCounted) *
           kMillisecondsAYear / in_milliseconds(mean_rotation(timers, rotation));
}

double mixed_failures_a_year(const totem::config::EffectiveTimers& timers,
                             const Rotation& rotation) {
    const std::chrono::milliseconds resend{timers.token_retransmit};
    const double fatal = std::min(timers.token_retransmits_before_loss + 1.0, kLossesCounted);
    return chance_of_break(timers, rotation, resend, fatal) * kMillisecondsAYear /
           in_milliseconds(with_losses(rotation, resend));
}

totem::config::TotemTimers recommended_timers(const Cluster& cluster, const Rotation& rotation,
                                              Duration pause) {
    Cluster tried = cluster;
    totem::config::TotemTimers& timers = tried.totem.timers;
    timers.token_retransmit = timers.hold = timers.consensus = 0;
    timers.fast_exclusion = true;
    const double pause_ms = in_milliseconds(pause + rotation.time);
    const double hop_ms =
        in_milliseconds(rotation.time) / static_cast<double>(cluster.nodes.size()) +
        in_milliseconds(kSchedulingAllowance);
    for (std::uint32_t retransmits = 4; retransmits <= kRetransmitsMost; ++retransmits) {
        timers.token_retransmits_before_loss = retransmits;
        // Two rotations fit into a retransmission interval, which is token / (retransmits + 0.2).
        timers.token_coefficient = rounded_up(2 * hop_ms * (retransmits + 0.2), 25);
        // The coefficient is not added for the first two nodes, and an interval is at least 30 ms.
        timers.token = rounded_up(
            std::max({1.25 * pause_ms, 2.0 * timers.token_coefficient, 50.0 * retransmits}), 100);
        outlast_pause(tried, pause_ms);
        if (mixed_failures_a_year(tried.timers(), rotation) < 1) {
            break;
        }
    }
    return timers;
}

}  // namespace sim::ask
