#include "sim/model/partitions.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>
#include <vector>

#include "sim/model/draw_group.h"
#include "sim/model/graph.h"
#include "sim/model/profile.h"
#include "sim/model/quarantine_faults.h"
#include "sim/model/random.h"
#include "sim/model/timers.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

enum class Shape : std::uint8_t { kOnePair, kStar, kChain, kSparse, kDense };

// Routes have at most 7 hops. Further nodes hang on the last two of a chain.
constexpr std::size_t kChainNodesMax = 7;

std::vector<std::uint32_t> shuffled(Draws& draws, NodeMask among) {
    std::vector<std::uint32_t> nodes;
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if ((among & mask_of(node)) != 0) {
            nodes.push_back(node);
            std::swap(nodes.back(), nodes[draws.below(static_cast<std::uint32_t>(nodes.size()))]);
        }
    }
    return nodes;
}

// Whether the nodes at two places of a random order, `first` < `second`, lack a two-way link.
bool apart(Draws& draws, Shape shape, std::size_t first, std::size_t second) {
    switch (shape) {
        case Shape::kOnePair:
            return second == 1;
        case Shape::kStar:
            return first != 0;
        case Shape::kChain:
            return std::min(second, kChainNodesMax - 1) > first + 1;
        default:
            return draws.chance(shape == Shape::kSparse ? 650 : 300);
    }
}

// One-way cuts, at most one for each sender.
OneWayCuts draw_cuts(Draws& draws, NodeMask among) {
    const std::vector<std::uint32_t> order = shuffled(draws, among);
    const auto shape = static_cast<Shape>(draws.below(5));
    const std::uint32_t one_way = draws.pick(std::array<std::uint32_t, 3>{0, 500, 1000});
    OneWayCuts cuts;
    for (const std::uint32_t node : order) {
        cuts.push_back({.from = mask_of(node)});
    }
    for (std::size_t pair = 0; pair < order.size() * order.size(); ++pair) {
        const std::size_t first = pair / order.size();
        const std::size_t second = pair % order.size();
        if (first < second && apart(draws, shape, first, second)) {
            const bool both = !draws.chance(one_way);
            const bool forth = draws.chance(500);
            cuts[first].to |= both || forth ? cuts[second].from : 0;
            cuts[second].to |= both || !forth ? cuts[first].from : 0;
        }
    }
    std::erase_if(cuts, [](const OneWayCut& cut) { return cut.to == 0; });
    return cuts;
}

// The ring has settled, and has been seen to stay, after so long.
Duration draw_long(Draws& draws, const Options& options) {
    const Duration least = formation_bound(options) * 5 / 4;
    return microseconds{least / microseconds{1} * draws.between(1000, 1500) / 1000};
}

// One graph after the other. A few last too briefly for a ring to settle.
void draw_graphs(Draws& draws, const Options& options, Schedule& schedule) {
    Duration at = draws.chance(200) ? Duration{} : draw_long(draws, options) + milliseconds{500};
    while (at < options.heal_at) {
        const Duration lasts = draws.chance(150)
                                   ? microseconds{options.ring.token} * draws.between(1, 20) / 10
                                   : draw_long(draws, options);
        const OneWayCuts cuts = draw_cuts(draws, all_nodes(options.nodes));
        // A node that has never had contact with a peer takes it for a corosync, and heeds it.
        const bool meet = connects(graph_with(options.nodes, cuts), all_nodes(options.nodes));
        at = at == Duration{} && !meet ? options.ring.token + milliseconds{500} : at;
        for (const OneWayCut& cut : cuts) {
            schedule.push_back({at, lasts, fault::Cut{{cut.from, cut.to}}});
        }
        at += lasts;
        at += draws.chance(400) ? draw_long(draws, options) : Duration{};
    }
}

// The first node's cfsd times the locks. In a run that is long enough it hangs, in a ring that
// stays as it is, from before the abandoned lock expires until well after.
void add_hanging_timekeeper(const Options& options, Schedule& schedule) {
    constexpr std::chrono::seconds kCalmFrom{80};
    constexpr std::chrono::seconds kFrom{115};
    constexpr std::chrono::seconds kUntil{240};
    if (!options.files.on || options.nodes < 3 || options.heal_at <= kUntil) {
        return;
    }
    std::erase_if(schedule, [&](const Fault& fault) {
        return fault.at + fault.lasts > kCalmFrom && fault.at < kUntil;
    });
    schedule.push_back({kFrom, kUntil - kFrom, fault::ClientPause{mask_of(0), kCfsd}});
    // S12 allows a few requests in vain, so at the end the callers ask for nothing but locks.
    constexpr std::chrono::seconds kInsisting{20};
    schedule.push_back({kUntil - kInsisting, kInsisting, fault::Idle{all_nodes(options.nodes)}});
}

// A crash, a pause or a cut, of one node, of several or of the whole network.
FaultKind draw_silence(Draws& draws, const Options& options, bool stall) {
    const NodeMask everybody = all_nodes(options.nodes);
    const std::uint32_t which = draws.below(4);
    const NodeMask nodes = draw_group(draws, options.nodes);
    if (which >= 2) {
        return which == 2 || stall ? FaultKind{fault::HostPause{nodes}} : fault::Crash{nodes};
    }
    fault::Cut cut{{nodes, everybody & ~nodes}, draws.below(2) == 1};
    if (draws.chance(stall ? 500 : 100)) {
        cut.paths = {everybody, everybody};
    }
    return cut;
}

// One node is cut off again and again. Returns when that is forgotten.
Duration add_flapping(Draws& draws, const Options& options, Duration at, Schedule& schedule) {
    const NodeMask node = mask_of(draws.below(options.nodes));
    const Duration away = options.networks.detection * 3 / 2;
    for (std::uint32_t left = draws.between(3, 6); left > 0; --left) {
        schedule.push_back({at, away, fault::Cut{{node, all_nodes(options.nodes) & ~node}, true}});
        at += away + microseconds{options.networks.detection} * draws.between(5, 30) / 10;
    }
    return at + flapping_memory(options);
}

// Each one hits a settled ring of all nodes.
void draw_silences(Draws& draws, const Options& options, Schedule& schedule) {
    Duration at = draw_long(draws, options) + milliseconds{500};
    while (at < options.heal_at) {
        if (draws.chance(50)) {
            at = add_flapping(draws, options, at, schedule);
            at += draw_long(draws, options);
        }
        const bool stall = draws.chance(500);
        Fault fault{.kind = draw_silence(draws, options, stall)};
        const std::uint32_t per_mille = draws.chance(500) ? 799 : draws.between(1, 799);
        fault.at = at;
        fault.lasts = stall ? microseconds{options.networks.detection} * per_mille / 1000
                            : draw_long(draws, options);
        schedule.push_back(fault);
        at += fault.lasts + draw_long(draws, options);
    }
}

// What a node that is left out finds hardest to notice: nearly all of its frames are lost; or it
// only sends, then only receives, and is then cut off; or its totemd is paused under its cfsd.
void add_lease_episode(Draws& draws, const Options& options, Schedule& schedule) {
    const microseconds detection{options.networks.detection};
    const NodeMask node = mask_of(draws.below(options.nodes));
    const NodeMask others = all_nodes(options.nodes) & ~node;
    Duration at = microseconds{options.heal_at / milliseconds{1} * draws.below(1000)};
    const auto add = [&](Duration lasts, const FaultKind& kind) {
        if (at < options.heal_at) {
            schedule.push_back({at, lasts, kind});
        }
    };
    const std::uint32_t which = draws.below(options.files.on ? 3 : 2);
    if (which == 0) {
        const std::uint32_t per_mille = draws.between(800, 950);
        add(6 * detection, fault::Loss{{node, others}, per_mille});
        add(6 * detection, fault::Loss{{others, node}, per_mille});
    } else if (which == 1) {
        const Duration sends = detection * draws.between(300, 950) / 1000;
        add(sends, fault::Cut{{others, node}, false});
        at += sends;
        add(3 * detection, fault::Cut{{node, others}, false});
        at += detection / 10;
        add(3 * detection, fault::Cut{{others, node}, false});
    } else {
        add(3 * detection, fault::Pause{node});
    }
}

// All others restart just after a node was cut off, and must still honour their grants to it.
void add_quick_restart(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kContacts, 2);
    const NodeMask node = mask_of(draws.below(options.nodes));
    const NodeMask others = all_nodes(options.nodes) & ~node;
    const Duration at = microseconds{options.heal_at / milliseconds{1} * draws.below(900)};
    if (draws.chance(300) && !runs_config(options)) {
        schedule.push_back({at, 2 * options.networks.detection, fault::Cut{{node, others}, true}});
        schedule.push_back({at + milliseconds{1}, milliseconds{1}, fault::Crash{others}});
    }
}

}  // namespace

void draw_contact_options(Options& options) {
    constexpr milliseconds kDetectionLeast{300};
    if (options.networks.link_layer != all_nodes(options.nodes)) {
        return;
    }
    Draws draws(options.seed, Purpose::kContacts);
    const milliseconds detection = options.ring.token * draws.pick(std::array{6, 6, 4, 2}) / 6;
    if (draws.chance(800) || options.profile == "exclusion" || migrates(options)) {
        options.networks.detection = std::max(detection, kDetectionLeast);
    }
    if (is_healthy_cluster(options.profile)) {
        options.networks.detection = draws.chance(850) ? options.ring.token : milliseconds{0};
    }
    if (options.timers == Timers::kShipped) {
        const bool off =
            draws_quarantine(options.profile) && options.nodes <= 8 && draws.chance(250);
        options.networks.detection = off ? milliseconds{0} : shipped_detection();
    }
    const bool undisturbed = options.profile == "calm" || is_healthy_cluster(options.profile) ||
                             only_network_faults(options.profile) || migrates(options) ||
                             draws_quarantine(options.profile);
    if (undisturbed || runs_config(options) ||
        !(draws.chance(500) || only_partitions(options.profile))) {
        return;
    }
    do {
        options.lasting_cuts = draw_cuts(draws, options.core);
    } while (!connects(graph_with(options.nodes, options.lasting_cuts), options.core));
    // Relays multiply a flood's large window. That needs the socket buffer which totemd asks for.
    if (options.flood) {
        options.host.socket_bytes = std::max(options.host.socket_bytes, std::size_t{16} << 20U);
    }
}

void draw_partitions(const Options& options, Schedule& schedule) {
    Draws draws(options.seed, Purpose::kContacts, 1);
    if (options.profile == "exclusion") {
        draw_silences(draws, options, schedule);
    } else if (draws_quarantine(options.profile)) {
        draw_quarantine_faults(options, schedule);
    } else if (only_partitions(options.profile)) {
        draw_graphs(draws, options, schedule);
        add_hanging_timekeeper(options, schedule);
    } else if (options.networks.detection.count() != 0 &&
               (find_profile(options.profile)->kinds & kBits<fault::Cut>) != 0 &&
               options.nodes > 1) {
        for (std::uint32_t left = draws.below(3); left > 0; --left) {
            add_lease_episode(draws, options, schedule);
        }
        add_quick_restart(options, schedule);
    }
    std::ranges::stable_sort(schedule, {}, &Fault::at);
}

}  // namespace sim
