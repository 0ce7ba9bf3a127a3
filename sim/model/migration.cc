#include "sim/model/migration.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <vector>

#include "sim/model/profile.h"
#include "sim/model/random.h"

namespace sim {

namespace {

Duration draw_up_to(Draws& draws, Duration most) {
    using std::chrono::milliseconds;
    return milliseconds{1 + draws.below(static_cast<std::uint32_t>(most / milliseconds{1}))};
}

// The node is back within a quarter of the step, and all its links within half of it.
void add_restart(Draws& draws, const Options& options, const Fault& step, Schedule& schedule) {
    const NodeMask node = step.nodes();
    const Duration down = draw_up_to(draws, step.lasts / 4);
    schedule.push_back({step.at, down, step.kind});
    for (std::uint32_t peer = 0; peer < options.nodes; ++peer) {
        if (mask_of(peer) != node && draws.chance(400)) {
            const Duration late = draw_up_to(draws, step.lasts / 4);
            schedule.push_back({step.at + down - std::chrono::milliseconds{1}, late,
                                fault::Cut{{node, mask_of(peer)}, draws.chance(700)}});
        }
    }
}

}  // namespace

void set_migration_options(Options& options) {
    if (migrates(options)) {
        options.core = all_nodes(options.nodes);
        options.votes = {};
        options.wait_for_all = false;
        options.load.every *= 5;  // a ring that is mostly idle costs less
    }
}

void draw_migration(const Options& options, Schedule& schedule) {
    if (!migrates(options)) {
        return;
    }
    Draws draws(options.seed, Purpose::kSingleFaults, 101);
    std::vector<NodeMask> order;
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        order.insert(order.begin() + draws.below(node + 1), mask_of(node));
    }
    // It is off from just after its first start, and comes back with totemd when the faults end.
    if (options.nodes > 2) {
        const Duration off = std::chrono::seconds{1};
        schedule.push_back({off, options.heal_at, fault::Crash{order.back()}});
        order.pop_back();
    }
    // One node may go back to corosync, and move again.
    if (draws.chance(300)) {
        order.insert(order.end(), 2,
                     order.at(draws.below(static_cast<std::uint32_t>(order.size()))));
    }
    const Duration step = std::chrono::floor<std::chrono::milliseconds>(
        options.heal_at * 2 / static_cast<int>(2 * order.size() + 1));
    Duration at = step / 2;
    for (const NodeMask node : order) {
        const FaultKind stop =
            draws.chance(250) ? FaultKind{fault::Crash{node}} : FaultKind{fault::Leave{node}};
        add_restart(draws, options, {at, step, stop}, schedule);
        at += step;
    }
    std::ranges::stable_sort(schedule, {}, &Fault::at);
}

}  // namespace sim
