#include "sim/ask/timeouts.h"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "sim/ask/picture.h"
#include "sim/ask/setup.h"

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

std::uint32_t rounded_up(double value, std::uint32_t step) {
    return static_cast<std::uint32_t>(std::ceil(std::min(value, 1e9) / step)) * step;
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
    const double losses = std::accumulate(rotation.losses.begin(), rotation.losses.end(), 0.0);
    return rotation.time +
           std::chrono::microseconds{std::llround(1000 * losses * timers.token_retransmit)};
}

Duration pause_survived(const totem::config::EffectiveTimers& timers, const Rotation& rotation) {
    // If the host that pauses holds the idle token, `hold` can pass both before and after the
    // pause.
    const std::chrono::milliseconds spare{timers.token - 2 * std::int64_t{timers.hold}};
    return std::max(spare - rotation.time, Duration{});
}

double false_failures_a_year(const totem::config::EffectiveTimers& timers,
                             const Rotation& rotation) {
    // Each loss costs one retransmission interval of the time that a rotation has to spare.
    const std::chrono::milliseconds spare{std::int64_t{timers.token} - timers.hold};
    const double survived = std::floor(
        in_milliseconds(std::max(spare - rotation.time, Duration{})) / timers.token_retransmit);
    const auto fatal = static_cast<std::size_t>(
        std::min({survived + 1, timers.token_retransmits_before_loss + 1.0, kLossesCounted}));
    const double mean_ms = in_milliseconds(mean_rotation(timers, rotation));
    const bool too_slow = rotation.time >= std::chrono::milliseconds{timers.token};
    return (too_slow ? 1 : chance_of_losses(rotation, fatal)) * kMillisecondsAYear / mean_ms;
}

totem::config::TotemTimers recommended_timers(const Cluster& cluster, const Rotation& rotation,
                                              Duration pause) {
    Cluster tried = cluster;
    totem::config::TotemTimers& timers = tried.totem.timers;
    timers.token_retransmit = timers.hold = timers.consensus = 0;
    const double hop_ms =
        in_milliseconds(rotation.time) / static_cast<double>(cluster.nodes.size()) +
        in_milliseconds(kSchedulingAllowance);
    for (std::uint32_t retransmits = 4; retransmits <= kRetransmitsMost; ++retransmits) {
        timers.token_retransmits_before_loss = retransmits;
        // Two rotations fit into a retransmission interval, which is token / (retransmits + 0.2).
        timers.token_coefficient = rounded_up(2 * hop_ms * (retransmits + 0.2), 25);
        // The coefficient is not added for the first two nodes, and an interval is at least 30 ms.
        timers.token = rounded_up(std::max({1.7 * in_milliseconds(pause),
                                            2.0 * timers.token_coefficient, 50.0 * retransmits}),
                                  100);
        if (false_failures_a_year(tried.timers(), rotation) < 1) {
            break;
        }
    }
    return timers;
}

}  // namespace sim::ask
