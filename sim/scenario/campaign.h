// Runs many seeds and adds up what they did.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "sim/model/knet_options.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/shares.h"
#include "sim/world/world.h"
#include "totem/core/result.h"

namespace sim {

// A seed that did less than this proves nothing and does not count. Rings are those that followed
// the first one of all nodes: with it three.
inline constexpr std::uint64_t kRingsLeast = 2;
inline constexpr std::uint64_t kDeliveriesLeast = 1000;
// With files: so many writes must have been acknowledged.
inline constexpr std::uint64_t kAcknowledgedLeast = 50;
// Faults are drawn, and now and then hit nothing: of so many seeds one may be made up for by the
// next.
inline constexpr std::uint64_t kSeedsPerSpare = 100;
// A campaign of so many seeds with every fault goes through every row of the transition table.
inline constexpr std::uint64_t kCoverageSeeds = 300;

struct Request {
    std::uint32_t nodes = 5;
    std::optional<std::uint32_t> networks;  // absent: as many as the profile has
    std::optional<Transport> transport;     // absent: by the seed
    std::uint64_t first_seed = 1;
    bool seed_given = false;  // first_seed replaces a file's seed
    std::uint64_t seeds = 1;
    std::int64_t seconds = 60;
    std::string profile = "full";
    Layer layer = Layer::kStack;
    std::optional<Timers> timers;  // absent: by the seed
    Floors floors;
    bool enforce = false;     // the campaign fails unless so many seeds count
    bool keep_going = false;  // after a violation
    bool log = false;         // print faults, rings, quorum and the files' status
    bool trace = false;       // print every event
    bool hashes = false;      // print the trace hash of every seed
    bool counters = false;    // print rates, histograms and what the seeds covered
    std::string scenario;     // run this file and not seeds
    unsigned jobs = 1;        // seeds that run at a time; the output is the same
    // If set, it gets the outcome of each seed, in order, and nothing is printed but errors.
    std::function<void(std::uint64_t, const Outcome&, const CommandCounts&)> on_seed;
};

// Fails if the request cannot be run.
[[nodiscard]] totem::Result<void> check_request(const Request& request);
// The scenario of one seed.
[[nodiscard]] Scenario draw_scenario(const Request& request, std::uint64_t seed);
// The command that runs exactly this again.
[[nodiscard]] std::string replay_command(const Request& request, std::uint64_t seed);
// Runs one scenario; `log` and `trace` are as in Request.
[[nodiscard]] Outcome run_scenario(const Scenario& scenario, bool log, bool trace = false);
// Makes a failed TOTEM_CHECK end the process with this evidence and exit status 1.
void name_run_for_checks(std::string replay);

// Prints as it goes; 0 when nothing is wrong, 1 after a violation, below a floor, or when seeds
// do not count although they must.
[[nodiscard]] int run_campaign(const Request& request);

}  // namespace sim
