#include "sim/model/options.h"

#include <algorithm>
#include <chrono>
#include <span>

#include "sim/model/config_faults.h"
#include "sim/model/draw_group.h"
#include "sim/model/file_faults.h"
#include "sim/model/migration.h"
#include "sim/model/profile.h"
#include "sim/model/quarantine_faults.h"
#include "sim/model/quorum_faults.h"
#include "sim/model/random.h"
#include "sim/model/single_faults.h"
#include "sim/model/sleep_faults.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint32_t kSmallClusterMax = 32;

// Timers as totem/config derives them (totem.md section 2) from a token timeout.
totem::RingConfig timers(milliseconds token, Draws& draws) {
    totem::RingConfig ring;
    const auto at_least_30 = [](milliseconds value) { return std::max(value, milliseconds{30}); };
    ring.token = token;
    ring.token_retransmit = at_least_30(token * 10 / 42);
    ring.hold = std::max(ring.token_retransmit * 8 / 10 - milliseconds{10}, milliseconds{14});
    ring.consensus = token * 12 / 10;
    ring.join = at_least_30(std::min(milliseconds{50}, token / 10));
    ring.merge = std::max(std::min(milliseconds{200}, token / 5), milliseconds{30});
    ring.commit = std::max(std::min(milliseconds{300}, token / 3), milliseconds{60});
    // With 3, a member that installed the ring can believe the token held when others, whose visit
    // is still to come, are in RECOVERY. From 5 on nobody can: all install within two visits.
    ring.seqno_unchanged_const = draws.pick(std::array<std::uint32_t, 3>{3, 10, 30});
    ring.window_size = draws.pick(std::array<std::uint32_t, 3>{50, 50, 20});
    ring.max_messages = draws.pick(std::array<std::uint32_t, 3>{17, 17, 5});
    ring.fail_recv_const = draws.pick(std::array<std::uint32_t, 3>{2500, 2500, 200});
    ring.miss_count_const = draws.pick(std::array<std::uint32_t, 3>{5, 5, 1});
    ring.send_join = milliseconds{draws.chance(250) ? 20 : 0};
    if (draws.chance(300)) {
        ring.first_seq = 0xFFFFFFFFU - draws.below(draws.chance(300) ? 12 : 400);
    }
    return ring;
}

void draw_network(Options& options, Draws& draws) {
    constexpr std::array<microseconds, 4> kHops = {microseconds{200}, microseconds{500},
                                                   microseconds{1000}, microseconds{2000}};
    const auto hop = options.ring.token < milliseconds{500} ? microseconds{500} : draws.pick(kHops);
    options.latency = {hop / 2, hop / 2, draws.pick(std::array{Tail::kExponential, Tail::kPareto})};
    if (draws.chance(200)) {
        options.latency = {hop, Duration{}, Tail::kNone};
    }
    const bool faulty = find_profile(options.profile)->kinds != 0;
    options.loss_per_mille = faulty && draws.chance(400) ? draws.between(1, 50) : 0;
    options.service = microseconds{draws.between(1, 20)};
    // Always for 32 nodes or more, so that later draws are the same for all smaller clusters.
    for (auto& ppm :
         std::span(options.clock_ppm).first(std::max(options.nodes, kSmallClusterMax))) {
        ppm = static_cast<std::int32_t>(draws.below(1001)) - 500;
        ppm = faulty && draws.chance(30) ? ppm * 200 : ppm;  // a clock that is 10 % wrong
    }
    options.data_before_token = !faulty || draws.chance(800);
    options.input_before_wake = !faulty || draws.chance(900);
}

void draw_load(Options& options, Draws& draws) {
    Load& load = options.load;
    load.every = milliseconds{draws.pick(std::array<int, 3>{200, 400, 600})} *
                 std::min(options.nodes, 5U) / 5;
    load.burst_max = draws.pick(std::array<std::uint32_t, 4>{3, 5, 8, 16});
    load.bytes_max = draws.pick(std::array<std::uint32_t, 3>{64, 256, 1024});
    load.large_per_mille = draws.pick(std::array<std::uint32_t, 4>{8, 8, 8, 200});
    load.safe_per_mille = draws.pick(std::array<std::uint32_t, 4>{0, 200, 500, 1000});
    const auto span = static_cast<std::uint32_t>(options.heal_at / milliseconds{1});
    load.quiet_from = milliseconds{draws.below(span)};
    load.quiet_until = load.quiet_from + milliseconds{draws.below(span / 4 + 1)};
}

// Some clusters give their nodes different votes: one alone may have enough, others none.
void draw_votes(Options& options) {
    constexpr std::uint32_t kMost = 3;
    Draws draws(options.seed, Purpose::kVotes);
    if (options.two_node || !draws.chance(300)) {
        return;
    }
    const std::uint32_t first = draws.below(options.nodes);
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        options.votes.give(node, node == first ? kMost : draws.below(kMost + 1));
    }
}

// Few seeds, since each takes as long as forty others.
void draw_flood(Options& options) {
    Draws draws(options.seed, Purpose::kFlood);
    const bool any_fault = find_profile(options.profile)->kinds == kEverything;
    options.flood = any_fault && options.nodes > 3 && options.nodes <= kSmallClusterMax &&
                    !options.files.on && !draws_quorum(options.profile) && !runs_config(options) &&
                    draws.chance(3);
    if (options.flood) {
        options.ring.window_size = 300;
        options.ring.max_messages = 100;
        options.ring.fail_recv_const = 2500;
        options.latency = {microseconds{100}, microseconds{100}, Tail::kExponential};
        options.load.large_per_mille = 1000;
    }
}

Duration rotations(const Options& options, std::uint32_t members, int count) {
    const Duration hop = options.latency.least + 4 * options.latency.scale + options.service;
    return hop * static_cast<int>(members) * count;
}

// A corosync on knet uses a link only after so many pings.
Duration libknet_delay(const Options& options) {
    const Networks& networks = options.networks;
    if (!networks.knet || networks.link_layer == all_nodes(options.nodes)) {
        return {};
    }
    const totem::knet::LinkConfig& link = networks.knet->links.front();
    return link.ping_interval * (link.pong_count + 1);
}

// The ring never breaks, so no time is needed for it to form again, whatever its timers are.
void draw_for_network_faults(Options& options) {
    Draws draws(options.seed, Purpose::kNetworks, 2);
    options.ring = timers(milliseconds{draws.pick(std::array{300, 1000, 1000, 3000})}, draws);
    if (draws.chance(300)) {
        options.latency = {options.latency.least, Duration{}, Tail::kNone};
    }
    options.heal_at = options.duration * 3 / 4;
    options.whole_at = options.heal_at + milliseconds{1};
    options.core = all_nodes(options.nodes);
}

// Frames grow with the square of the nodes. So a large cluster gets what a real one would have: a
// LAN, a long token timeout, a window with room for every member, and totemd's socket buffer. Its
// whole load is that of five nodes.
void scale_for_large_cluster(Options& options, Duration settle) {
    Draws draws(options.seed, Purpose::kOptions, 1);
    const auto token = std::chrono::duration_cast<milliseconds>(settle / 5);
    options.ring = timers(std::clamp(token, milliseconds{300}, milliseconds{3000}), draws);
    options.ring.window_size = 4 * options.nodes;
    options.latency = {microseconds{50}, microseconds{50}, Tail::kExponential};
    options.load.every = options.load.every * options.nodes / 5;
    options.files.think *= options.nodes;
    options.host.socket_bytes = std::size_t{16} << 20U;
    options.host.judges_frames = false;
}

}  // namespace

bool profile_exists(std::string_view name) noexcept { return find_profile(name) != nullptr; }

std::string profile_names() { return totem::joined(kProfiles, ", ", &Profile::name); }

// The second consensus timeout is for timers that are apart: who still gathers with those that it
// could not hear before excludes them once more after the heal.
Duration formation_bound(const Options& options) {
    const auto& ring = options.ring;
    return ring.token + 2 * ring.consensus + ring.merge + 3 * ring.join + ring.hold +
           rotations(options, options.nodes, 4) + libknet_delay(options);
}

// The detection time and two heartbeat intervals, one more for the phase of the heartbeats, and a
// gather, commit and recovery in which no timer but `join` expires.
Duration exclusion_bound(const Options& options) {
    const auto& ring = options.ring;
    return Duration{options.networks.detection} * 23 / 20 + 2 * ring.join + 2 * ring.send_join +
           rotations(options, options.nodes, 8);
}

Duration contact_timeout(const Options& options) {
    const milliseconds detection = options.networks.detection;
    return detection.count() != 0 ? detection : options.ring.token;
}

Duration contact_unit(const Options& options) {
    const int parts = options.networks.detection.count() != 0 ? 20 : 10;
    return std::clamp<Duration>(contact_timeout(options) / parts, milliseconds{5}, seconds{1});
}

Duration heartbeat_interval(const Options& options) {
    const Duration redundant = milliseconds{std::max(100U, 10 * options.nodes)};
    return std::min(contact_unit(options), options.networks.count > 1 ? redundant : seconds{1});
}

// Ten detection times. A clock may be a tenth slow, and contact takes some heartbeats to come back.
Duration flapping_memory(const Options& options) { return 12 * options.networks.detection; }

// How long a phase after a heal lasts: rings merge one by one, services synchronise, clients come
// back. Much longer than rings may take.
Duration phase_bound(const Options& options) {
    const auto& ring = options.ring;
    const Duration merges =
        (ring.merge + 3 * ring.join + ring.hold) * static_cast<int>(options.nodes);
    const Duration sum = ring.token + 2 * Duration{ring.consensus} + merges +
                         rotations(options, options.nodes, 40) + ring.commit * 3 +
                         ring.send_join * 4 + seconds{1};
    return sum * 5 / 4;
}

Duration command_interval(const Options& options) {
    return std::max<Duration>(seconds{12}, 3 * formation_bound(options) + seconds{4});
}

// Who has something waiting sends a frame in every rotation (R7); the largest message of the load
// needs twelve, and two more rotations until it is safe.
Duration sending_bound(const Options& options) {
    return (rotations(options, options.nodes, 20) + options.ring.hold) * 5 / 4;
}

Options draw_options(std::uint64_t seed, std::uint32_t nodes, Duration duration,
                     std::string_view profile, Layer layer) {
    Draws draws(seed, Purpose::kOptions);
    Options options;
    options.seed = seed;
    options.nodes = nodes;
    options.duration = duration;
    options.profile = profile;
    options.layer = layer;
    options.files.on =
        layer == Layer::kStack && (profile.ends_with("files") || draws_quarantine(profile));
    constexpr std::array<milliseconds, 4> kTokens = {milliseconds{300}, milliseconds{1000},
                                                     milliseconds{1000}, milliseconds{3000}};
    options.ring = timers(draws.pick(kTokens), draws);
    draw_network(options, draws);
    // Settling takes at most half of the run.
    const std::int64_t phases = options.files.on ? 3 : 2;
    options.files.settle = options.files.on ? file_settling(nodes) : Duration{};
    Duration settle = phase_bound(options) + options.files.settle;
    if (settle > duration / (2 * phases)) {
        options.ring = timers(milliseconds{300}, draws);
        settle = std::min(phase_bound(options) + options.files.settle, duration / (2 * phases));
    }
    options.heal_at = duration - phases * settle;
    options.whole_at = options.heal_at + settle;
    draw_load(options, draws);
    options.core = draws.chance(500) ? all_nodes(nodes) : draw_group(draws, nodes);
    options.two_node = nodes == 2 && draws.chance(500);
    options.wait_for_all = draws.chance(250);
    draw_votes(options);
    options.clients = draws.between(1, 2);
    options.sealed = profile.starts_with("sealed");
    draw_flood(options);
    if (only_network_faults(profile)) {
        draw_for_network_faults(options);
    }
    if (options.files.on) {
        options.files.cut_at = options.whole_at + settle;
        draw_files(options);
    }
    if (is_healthy_cluster(profile) && options.files.on) {
        options.ring = timers(milliseconds{draws.chance(150) ? 2000 : 1000}, draws);
        draw_healthy_cluster(options);
    } else if (draws_quarantine(profile) && options.files.on) {
        draw_quarantine_options(options);
    }
    set_migration_options(options);
    if (draws_sleep(options)) {
        draw_sleep_options(options);
    } else if (runs_config(options)) {
        draw_quorum_options(options);
        draw_config_options(options);
    } else if (draws_quorum(profile) && layer == Layer::kStack) {
        draw_quorum_options(options);
    }
    if (options.nodes > kSmallClusterMax) {
        scale_for_large_cluster(options, settle);
    }
    return options;
}

}  // namespace sim
