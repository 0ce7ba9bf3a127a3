#include "sim/model/slow_line.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/profile.h"
#include "sim/model/promise.h"
#include "sim/model/random.h"

namespace sim {

void draw_slow_line(const Options& options, Schedule& schedule) {
    using std::chrono::milliseconds;
    // The node is away until the others have gone on without it, and have added their files.
    const Duration settles = std::chrono::ceil<milliseconds>(recovery_bound(options));
    const Duration back = 2 * settles + std::chrono::seconds{4};
    if (!has_slow_line(options) || options.nodes < 3 || back >= options.heal_at) {
        return;
    }
    Draws draws(options.seed, Purpose::kSingleFaults, 100);
    const std::uint32_t index = draws.below(options.nodes);
    const NodeMask node = mask_of(index);
    const fault::SlowLine line{node, draws.pick(std::array{250U, 250U, 1250U}),
                               milliseconds{draws.pick(std::array{20, 50, 200, 1000})}};
    const FaultKind absence = draws.pick(std::array<FaultKind, 3>{
        fault::Crash{node}, fault::Leave{node}, fault::ClientCrash{node, kCfsd}});
    const std::uint32_t bytes = draws.pick(std::array{10'000U, 60'000U, 100'000U});
    const fault::AddFiles files{mask_of((index + 1) % options.nodes),
                                std::min(draws.between(600'000, 1'500'000) / bytes, 80U), bytes};
    const Duration slow = back - milliseconds{1};
    schedule.push_back({settles, back - settles, absence});
    schedule.push_back({2 * settles, {}, files});
    schedule.push_back({slow, options.heal_at - slow, line});
}

}  // namespace sim
