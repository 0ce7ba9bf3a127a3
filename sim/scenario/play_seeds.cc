#include "sim/scenario/play_seeds.h"

#include <cstdio>
#include <sys/stat.h>
#include <unistd.h>

#include "sim/scenario/worker_processes.h"
#include "sim/scenario/workers.h"

namespace sim {

namespace {

// What goes into a pipe usually ends on the terminal too.
bool output_is_watched() {
    struct stat output {};
    return ::isatty(STDOUT_FILENO) == 1 ||
           (::fstat(STDOUT_FILENO, &output) == 0 && S_ISFIFO(output.st_mode));
}

}  // namespace

SeedResult play(const Scenario& scenario, bool log, bool trace,
                const std::function<void(double)>& progress) {
    SeedResult result;
    World world(scenario.options, scenario.schedule);
    world.recorder().add_checker<FaultCounter>(result.played);
    world.recorder().add_checker<CommandCounter>(result.played.commands);
    if (log || trace) {
        world.recorder().set_log([](const std::string& line) { std::puts(line.c_str()); }, trace);
    }
    result.outcome = world.run(progress);
    result.played.options = scenario.options;
    result.played.length = world.now().time_since_epoch();
    return result;
}

totem::Result<void> play_seeds(const Request& request, std::uint64_t count,
                               const ScenarioOfSeed& scenario_of, const TakeSeed& take) {
    totem::Result<void> loaded;
    const bool logs = request.log || request.trace;
    // The lines of a log come at any time, and show the progress themselves.
    ProgressLine progress(request.seeds, !logs || !output_is_watched());
    const auto play_run = [&](std::uint64_t run) {
        const auto scenario = scenario_of(request.first_seed + run);
        const auto tell = count == 1 || !progress.is_on_terminal() ? progress.follow_run()
                                                                   : in_steps(send_progress);
        const SeedResult result =
            scenario ? play(*scenario, request.log, request.trace, tell) : SeedResult{};
        tell(1);
        return pack(result);
    };
    const auto take_run = [&](std::uint64_t run, const WorkResult& packed) {
        const auto scenario = scenario_of(request.first_seed + run);
        if (!scenario) {
            loaded = std::unexpected{scenario.error()};
            return false;
        }
        SeedResult result = packed ? unpack(*packed) : SeedResult{};
        if (!packed) {
            result.outcome.violation = {{}, packed.error().kind, packed.error().text, {}};
        }
        result.played.options = scenario->options;
        progress.clear();
        return take(request.first_seed + run, *scenario, result);
    };
    if (count == 1) {
        take_run(0, play_run(0));
        return loaded;
    }
    const auto ran = run_in_processes(count, logs ? 1 : request.jobs, play_run, take_run,
                                      [&](double more) { progress.advance(more); });
    return loaded ? ran : loaded;
}

}  // namespace sim
