#include "sim/scenario/campaign.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <sys/resource.h>
#include <utility>

#include <boost/algorithm/hex.hpp>

#include "sim/checkers/property_names.h"
#include "sim/model/aimed_faults.h"
#include "sim/model/network_faults.h"
#include "sim/model/partitions.h"
#include "sim/model/profile.h"
#include "sim/model/timers.h"
#include "sim/model/untidy_faults.h"
#include "sim/scenario/play_seeds.h"
#include "sim/scenario/run_summary.h"
#include "sim/scenario/worker_processes.h"
#include "totem/core/check.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using std::chrono::seconds;

// What a failed check prints; the check's handler has no other way to know the run.
std::string& checked_run() {
    static std::string replay;
    return replay;
}

void print(const std::string& line) { std::printf("%s\n", line.c_str()); }

void on_failed_check(const totem::CheckFailure& failure) {
    const std::string what =
        totem::text("({}) at {}:{}", failure.expression, failure.file, failure.line);
    crash_if_worker({"check", what});
    print("violation: check  " + what);
    print("replay: " + checked_run());
    std::fflush(stdout);
    std::_Exit(1);
}

std::string hex(std::uint64_t value) {
    std::string text;
    boost::algorithm::hex_lower(std::array{value}, std::back_inserter(text));
    return text;
}

void print_violation(const Outcome& outcome, const std::string& replay) {
    constexpr std::size_t kShown = 40;
    const Violation& violation = *outcome.violation;
    const std::size_t count = outcome.evidence.size();
    for (std::size_t i = count > kShown ? count - kShown : 0; i < count; ++i) {
        print("  " + outcome.evidence[i]);
    }
    const auto words = property_words(violation.property);
    if (violation.checker.empty()) {  // a Crash
        print("violation: " + violation.property + "  " + violation.evidence);
    } else {
        print("violation: " + violation.checker + " " + violation.property +
              (words ? " (" + words->name + ")" : "") + " at " + text(violation.where) + ": " +
              violation.evidence);
    }
    if (words) {
        print("what must hold: " + words->statement);
    }
    print("replay: " + replay);
}

struct Totals {
    std::uint64_t seeds = 0;
    std::uint64_t counted = 0;
    std::uint64_t violations = 0;
    std::uint64_t rings = 0;
    std::uint64_t deliveries = 0;
    std::uint64_t events = 0;
    std::uint64_t path_failures = 0;
    Duration torn{};
    std::uint64_t torn_rings = 0;
    // How many seeds had a node that installed so many rings after a heal, the last: or more.
    std::array<std::uint64_t, 9> heals{};
    decltype(Outcome::formed) formed{};
    Coverage coverage;
    Tally tally;
    CommandCounts commands;
    FilesDone files;
    RunSummary summary;
    totem::Result<void> result;  // of play_seeds()
};

// Of this process and its workers that have ended.
double processor_seconds() {
    double sum = 0;
    for (const auto who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
        rusage used{};
        ::getrusage(who, &used);
        sum += static_cast<double>(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
               static_cast<double>(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
    }
    return sum;
}

// Whether the seed did enough to prove anything.
bool counts(const Outcome& outcome, const Request& request) {
    if (only_network_faults(request.profile)) {
        return !outcome.violation && outcome.deliveries >= kDeliveriesLeast &&
               outcome.path_failures > 0;
    }
    if (only_partitions(request.profile) || is_healthy_cluster(request.profile) ||
        request.profile == "migration") {
        return !outcome.violation && outcome.deliveries >= kDeliveriesLeast / 10;
    }
    if (outcome.violation || outcome.ring_changes < kRingsLeast) {
        return false;
    }
    if (!request.profile.ends_with("files")) {
        // The quorum profile has a light load, and some of its clusters have two nodes.
        return outcome.deliveries >=
               kDeliveriesLeast /
                   (draws_quorum(request.profile) || request.profile == "config" ? 20 : 1);
    }
    return outcome.files.acknowledged >= kAcknowledgedLeast && outcome.files.crashes > 0 &&
           outcome.files.power_cuts > 0;
}

void add(Totals& totals, const Outcome& outcome, const Request& request) {
    ++totals.seeds;
    totals.violations += outcome.violation ? 1 : 0;
    totals.rings += outcome.rings_installed;
    totals.deliveries += outcome.deliveries;
    totals.events += outcome.events;
    totals.path_failures += outcome.path_failures;
    totals.torn += outcome.torn;
    totals.torn_rings += outcome.torn_rings;
    ++totals.heals.at(std::min<std::uint64_t>(outcome.rings_after_heal, totals.heals.size() - 1));
    for (std::size_t tenths = 0; tenths < outcome.formed.size(); ++tenths) {
        totals.formed.at(tenths) += outcome.formed.at(tenths);
    }
    totals.coverage.add(outcome.coverage);
    add_tally(totals.tally, outcome.tally);
    totals.files.add(outcome.files);
    totals.counted += counts(outcome, request) ? 1 : 0;
}

void print_totals(const Totals& totals) {
    print(totem::text("seeds {}, counted {}, violations {}, rings installed {}, deliveries {}",
                      totals.seeds, totals.counted, totals.violations, totals.rings,
                      totals.deliveries));
}

// Rates are per second of processor time: what one core of its own would do.
void print_counters(const Request& request, const Totals& totals, double took) {
    const double elapsed = took + 1e-6;
    const auto rate = [elapsed](std::uint64_t count) {
        return std::to_string(static_cast<std::uint64_t>(static_cast<double>(count) / elapsed));
    };
    print(totem::text("events {}, {} events/s, {} seeds/hour", totals.events, rate(totals.events),
                      rate(totals.seeds * 3600)));
    const auto torn = std::chrono::duration_cast<seconds>(totals.torn).count();
    print(totem::text("graphs that are not transitive: {} s, with {} rings installed", torn,
                      totals.torn_rings));
    std::string heals = "rings by one node after a heal:";
    for (std::size_t rings = 0; rings < totals.heals.size(); ++rings) {
        heals += totem::text(" {}={}", rings, totals.heals.at(rings));
    }
    print(heals);
    std::string formed = "rings formed after a heal, in tenths of the time allowed:";
    for (std::size_t tenths = 0; tenths < totals.formed.size(); ++tenths) {
        formed += totem::text(" {}={}", tenths, totals.formed.at(tenths));
    }
    print(formed);
    if (totals.path_failures > 0) {
        print(totem::text("path failures reported: {}", totals.path_failures));
    }
    if (totals.files.power_cuts > 0) {
        const FilesDone& files = totals.files;
        print(
            totem::text("files: acknowledged {}, epochs {}, crashes of cfsds {}, states adopted "
                        "{}, tails put aside {}, power cuts of all {}",
                        files.acknowledged, files.epochs, files.crashes, files.adoptions,
                        files.asides, files.power_cuts));
        print(
            totem::text("files: writes acknowledged under overrides {}, sides chosen {}, seeds "
                        "that lost too many disks {}",
                        files.overridden_writes, files.choices, files.exceptions));
    }
    print(totals.coverage.text());
    if (draws_quorum(request.profile)) {
        print(totals.coverage.features_text());
    }
}

void print_seed(const Request& request, std::uint64_t seed, const Played& played,
                const Outcome& outcome) {
    if (request.on_seed) {
        request.on_seed(seed, outcome, played.commands);
        return;
    }
    if (request.seeds == 1 || request.hashes || !request.scenario.empty()) {
        print(totem::text("seed {} trace {} rings {} deliveries {} events {} datagrams {}", seed,
                          hex(outcome.trace_hash), outcome.rings_installed, outcome.deliveries,
                          outcome.events, outcome.datagrams));
    }
    if (const auto& miss = outcome.miss) {
        print(totem::text("note: seed {} misses the prediction {} at {}: {}", seed, miss->property,
                          text(miss->where), miss->evidence));
    }
    if (outcome.violation) {
        print_violation(outcome, replay_command(request, seed));
    } else if (request.enforce && !counts(outcome, request)) {
        print(
            totem::text("seed {} does not count: ring changes {}, deliveries {}, acknowledged {}, "
                        "crashes of cfsds {}",
                        seed, outcome.ring_changes, outcome.deliveries, outcome.files.acknowledged,
                        outcome.files.crashes));
    }
    std::fflush(stdout);
}

std::vector<std::string> missing_rows(const Request& request, const Coverage& coverage) {
    if (request.seeds < kCoverageSeeds) {
        return {};
    }
    // Some features need a cluster that can lose several nodes.
    if (draws_quorum(request.profile) && request.layer == Layer::kStack && request.nodes >= 5) {
        return coverage.missing_features();
    }
    return request.profile == "full" ? coverage.missing() : std::vector<std::string>{};
}

void print_seed_range(const Request& request) {
    if (request.on_seed) {
        return;
    }
    print(totem::text("totem-sim " QUORATE_VERSION ", seeds {} to {}", request.first_seed,
                      request.first_seed + request.seeds - 1));
}

void note_late_faults(const Scenario& scenario) {
    for (const Fault& fault : scenario.schedule) {
        if (fault.at > scenario.options.heal_at) {
            print("note: this seed ends all faults at " + text(scenario.options.heal_at) +
                  ", so the one at " + text(fault.at) + " does not happen; raise seconds");
        }
    }
}

// Returns whether each share is high enough. The shares of a single seed say little, so they are
// printed only on request.
bool judge_shares(const Request& request, const Tally& tally, const CommandCounts& commands) {
    const std::vector<std::string> missed = shortfalls(tally, request.floors, commands);
    if (!request.on_seed) {
        const bool asked = request.counters || !request.floors.empty();
        if (asked && !commands.empty()) {
            print("The administrator's commands that were drawn:");
            std::ranges::for_each(command_lines(commands), print);
        }
        if (asked || request.seeds > 1) {
            print(
                "Checks that are counted (those of each frame and delivery are made, but not "
                "counted):");
            std::ranges::for_each(share_lines(tally), print);
        }
        std::ranges::for_each(missed, print);
        if (request.layer == Layer::kRing && request.profile.ends_with("files")) {
            print("no files were tested: that needs --layer stack");
        }
    }
    return missed.empty();
}

int conclude(const Request& request, bool failed) {
    if (!request.on_seed) {
        print(failed ? "\nfailed" : "\npassed: no property was violated");
    }
    return failed ? 1 : 0;
}

// The file's faults under each seed, from its own on.
int run_file(Request request) {
    const auto first = load_scenario(request.scenario);
    if (!first) {
        print(first.error());
        return 1;
    }
    request.first_seed = request.seed_given ? request.first_seed : first->options.seed;
    print_seed_range(request);
    std::uint64_t violations = 0;
    Tally tally;
    CommandCounts commands;
    RunSummary summary;
    const auto scenario_of = [&](std::uint64_t seed) {
        request.seed_given = seed != first->options.seed;
        name_run_for_checks(replay_command(request, seed));
        return request.seed_given ? load_scenario(request.scenario, seed) : first;
    };
    const auto take = [&](std::uint64_t seed, const Scenario& scenario, const SeedResult& result) {
        const auto& [played, outcome] = result;
        if (!request.on_seed) {
            note_late_faults(scenario);
        }
        summary.add(played, outcome);
        print_seed(request, seed, played, outcome);
        violations += outcome.violation ? 1 : 0;
        add_tally(tally, outcome.tally);
        add_counts(commands, played.commands);
        return violations == 0 || request.keep_going;
    };
    if (const auto done = play_seeds(request, request.seeds, scenario_of, take); !done) {
        print(done.error());
        return 1;
    }
    if (!request.on_seed) {
        print('\n' + summary.text());
    }
    return conclude(request, !judge_shares(request, tally, commands) || violations != 0);
}

Totals run_drawn_seeds(const Request& request) {
    const std::uint64_t spare = request.enforce ? request.seeds / kSeedsPerSpare : 0;
    Totals totals;
    const auto take = [&](std::uint64_t seed, const Scenario&, const SeedResult& result) {
        const auto& [played, outcome] = result;
        add(totals, outcome, request);
        totals.summary.add(played, outcome);
        add_counts(totals.commands, played.commands);
        print_seed(request, seed, played, outcome);
        return totals.counted < request.seeds && (!outcome.violation || request.keep_going);
    };
    const auto scenario_of = [&](std::uint64_t seed) {
        name_run_for_checks(replay_command(request, seed));
        return draw_scenario(request, seed);
    };
    totals.result = play_seeds(request, request.seeds + spare, scenario_of, take);
    return totals;
}

}  // namespace

void name_run_for_checks(std::string replay) {
    checked_run() = std::move(replay);
    totem::set_check_handler(on_failed_check);
}

totem::Result<void> check_request(const Request& request) {
    if (request.scenario.empty() && request.seconds > seconds_max(request.nodes)) {
        return std::unexpected{totem::text("a run of {} nodes may last at most {} seconds",
                                           request.nodes, seconds_max(request.nodes))};
    }
    if (!request.scenario.empty() && request.timers) {
        return std::unexpected{"--timers is for random faults; a seed file has the key timers"};
    }
    if (!request.scenario.empty() && request.transport) {
        return std::unexpected{"--transport is for random faults; a file has the key transport"};
    }
    const Options options =
        draw_options(1, 1, seconds{request.seconds}, request.profile, request.layer);
    if (request.transport == Transport::kKnet && !can_run_knet(options)) {
        return std::unexpected{
            "the transport knet needs the layer \"stack\", and a profile without our seal"};
    }
    if (migrates(options) && request.networks > 1U &&
        request.transport.value_or(Transport::kKnet) != Transport::kKnet) {
        return std::unexpected{"corosync runs on several networks only with the transport knet"};
    }
    return check_networks(options, request.networks.value_or(default_networks(request.profile)));
}

Scenario draw_scenario(const Request& request, std::uint64_t seed) {
    Scenario scenario;
    scenario.options =
        draw_options(seed, request.nodes, seconds{request.seconds}, request.profile, request.layer);
    draw_untidy_options(scenario.options);
    set_timers(scenario.options, request.timers.value_or(default_timers(scenario.options)));
    draw_networks(scenario.options, request.networks.value_or(default_networks(request.profile)),
                  request.transport);
    draw_contact_options(scenario.options);
    scenario.schedule = draw_schedule(scenario.options);
    draw_partitions(scenario.options, scenario.schedule);
    draw_network_faults(scenario.options, scenario.schedule);
    draw_strikes(scenario.options, scenario.schedule);
    return scenario;
}

std::string replay_command(const Request& request, std::uint64_t seed) {
    if (!request.scenario.empty()) {
        return "totem-sim run --scenario " + totem::shell_word(request.scenario) +
               (request.seed_given ? totem::text(" --seed {}", seed) : "") + " --log";
    }
    return totem::text(
        "totem-sim run --nodes {} --seed {} --seconds {} --faults {}{}{}{}{} --log", request.nodes,
        seed, request.seconds, request.profile,
        request.layer == Layer::kRing ? " --layer ring" : "",
        request.timers ? " --timers " + std::string(timers_name(*request.timers)) : "",
        request.transport ? " --transport " + std::string(to_string(*request.transport)) : "",
        request.networks ? totem::text(" --networks {}", *request.networks) : "");
}

Outcome run_scenario(const Scenario& scenario, bool log, bool trace) {
    return play(scenario, log, trace).outcome;
}

int run_campaign(const Request& request) {
    if (!request.scenario.empty()) {
        return run_file(request);
    }
    print_seed_range(request);
    const double begin = processor_seconds();
    const Totals totals = run_drawn_seeds(request);
    if (!totals.result) {
        std::fprintf(stderr, "%s\n", totals.result.error().c_str());
    }
    const auto missing = missing_rows(request, totals.coverage);
    const bool too_little = request.enforce && totals.counted < request.seeds;
    if (!request.on_seed) {
        print('\n' + totals.summary.text());
        print_totals(totals);
        if (request.counters) {
            print_counters(request, totals, processor_seconds() - begin);
        }
        for (const std::string& row : missing) {
            print("never happened: " + row);
        }
        if (too_little) {
            print("too few seeds did enough to count");
        }
    }
    const bool holes = request.enforce && !missing.empty();
    const bool checked_enough = judge_shares(request, totals.tally, totals.commands);
    return conclude(request, totals.violations != 0 || !totals.result || too_little || holes ||
                                 !checked_enough);
}

}  // namespace sim
