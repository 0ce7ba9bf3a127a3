// Plays the seeds of a campaign, so that one which crashes takes no other with it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "sim/scenario/campaign.h"
#include "sim/scenario/seed_result.h"
#include "totem/core/result.h"

namespace sim {

// `log` and `trace` are as in Request, and `progress` is as in World::run().
[[nodiscard]] SeedResult play(const Scenario& scenario, bool log, bool trace,
                              const std::function<void(double)>& progress = {});

using ScenarioOfSeed = std::function<totem::Result<Scenario>(std::uint64_t)>;
// False: no further seed is wanted.
using TakeSeed = std::function<bool(std::uint64_t, const Scenario&, const SeedResult&)>;

// Plays `count` seeds from the request's first, and gives them to `take` in order. A crash becomes
// a violation without a checker. A lone seed runs in this process, where a debugger finds it.
// A terminal shows the progress, and `take` may print. Returns the error of `scenario_of`, or of
// the processes.
[[nodiscard]] totem::Result<void> play_seeds(const Request& request, std::uint64_t count,
                                             const ScenarioOfSeed& scenario_of,
                                             const TakeSeed& take);

}  // namespace sim
