#include "sim/model/timers.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/profile.h"
#include "sim/model/quorum_rules.h"
#include "totem/config/timers.h"

namespace sim {

namespace {

// Those of a corosync.conf that has a node list and sets no timer.
totem::config::EffectiveTimers timers_of_plain_file(std::uint32_t nodes) {
    totem::config::ClusterConfig file;
    for (std::uint32_t id = 1; id <= nodes; ++id) {
        file.nodes.emplace_back().nodeid = id;
    }
    return totem::config::effective_timers(file);
}

// The limits that count frames or rotations stay as they were drawn.
void ship_ring_timers(Options& options) {
    auto shipped = timers_of_plain_file(count_of(first_config(options).listed));
    totem::RingConfig& ring = options.ring;
    shipped.fail_recv_const = ring.fail_recv_const;
    shipped.seqno_unchanged_const = ring.seqno_unchanged_const;
    shipped.window_size = ring.window_size;
    shipped.max_messages = ring.max_messages;
    shipped.miss_count_const = ring.miss_count_const;
    totem::config::apply_timers(shipped, ring);
}

// The faults get the whole length of the run, and the phases come on top. Where each fault waits
// for the bounds of the one before, the run is stretched. The load is spread over the longer time.
void extend_phases(Options& options) {
    const bool in_turn = only_partitions(options.profile) || is_healthy_cluster(options.profile);
    const int stretch = in_turn ? 3 : 1;
    options.load.every *= stretch + 1;
    options.files.think *= stretch + 1;

    const Duration length = options.duration;
    const Duration phase = phase_bound(options) + options.files.settle;
    options.heal_at = length * stretch;
    options.whole_at =
        options.heal_at +
        (only_network_faults(options.profile) ? Duration{std::chrono::milliseconds{1}} : phase);
    options.duration = options.whole_at + phase;
    if (options.files.on) {
        options.files.cut_at = options.duration;
        options.duration += phase;
    }
    options.overtime = options.duration - length;
}

}  // namespace

std::string_view timers_name(Timers timers) {
    constexpr std::array kNames{"legacy", "short", "shipped"};
    return kNames.at(static_cast<std::size_t>(timers));
}

std::optional<Timers> timers_named(std::string_view name) {
    for (const Timers each : {Timers::kLegacy, Timers::kShort, Timers::kShipped}) {
        if (timers_name(each) == name) {
            return each;
        }
    }
    return std::nullopt;
}

Timers default_timers(const Options& options) {
    constexpr std::uint32_t kNodesMost = 32;
    // The times of quarantine follow from HA, so short timers would not make its runs shorter.
    const bool wanted = options.seed % 2 == 1 || draws_quarantine(options.profile);
    return wanted && options.nodes <= kNodesMost ? Timers::kShipped : Timers::kShort;
}

void set_timers(Options& options, Timers timers) {
    options.timers = timers;
    if (timers == Timers::kShipped) {
        ship_ring_timers(options);
        extend_phases(options);
    }
}

std::chrono::milliseconds shipped_detection() {
    return std::chrono::milliseconds{timers_of_plain_file(2).detection};
}

std::chrono::milliseconds failover_time(const Options& options) {
    const auto detection = options.networks.detection;
    return options.timers == Timers::kShipped && detection.count() != 0
               ? detection * 23 / 20
               : options.ring.token + options.ring.consensus;
}

}  // namespace sim
