#include "sim/scenario/play_seeds.h"

#include <cstdio>

#include "sim/scenario/worker_processes.h"

namespace sim {

SeedResult play(const Scenario& scenario, bool log, bool trace) {
    SeedResult result;
    World world(scenario.options, scenario.schedule);
    world.recorder().add_checker<FaultCounter>(result.played);
    world.recorder().add_checker<CommandCounter>(result.played.commands);
    if (log || trace) {
        world.recorder().set_log([](const std::string& line) { std::puts(line.c_str()); }, trace);
    }
    result.outcome = world.run();
    result.played.options = scenario.options;
    result.played.length = world.now().time_since_epoch();
    return result;
}

std::optional<std::string> play_seeds(const Request& request, std::uint64_t count,
                                      const ScenarioOfSeed& scenario_of, const TakeSeed& take) {
    std::optional<std::string> error;
    const auto play_run = [&](std::uint64_t run) {
        const auto scenario = scenario_of(request.first_seed + run);
        return pack(scenario ? play(*scenario, request.log, request.trace) : SeedResult{});
    };
    const auto take_run = [&](std::uint64_t run, const WorkResult& packed) {
        const auto scenario = scenario_of(request.first_seed + run);
        if (!scenario) {
            error = scenario.error();
            return false;
        }
        SeedResult result = packed ? unpack(*packed) : SeedResult{};
        if (!packed) {
            result.outcome.violation = {{}, packed.error().kind, packed.error().text, {}};
        }
        result.played.options = scenario->options;
        return take(request.first_seed + run, *scenario, result);
    };
    if (count == 1) {
        take_run(0, play_run(0));
        return error;
    }
    const unsigned jobs = request.log || request.trace ? 1 : request.jobs;
    const auto failure = run_in_processes(count, jobs, play_run, take_run);
    return error ? error : failure;
}

}  // namespace sim
