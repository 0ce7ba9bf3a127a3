// The timers of drawn seeds, the phases that follow from them, and faults at rare moments.
#include <chrono>
#include <fstream>
#include <string>

#include <gtest/gtest.h>

#include "sim/model/profile.h"
#include "sim/model/quorum_rules.h"
#include "sim/scenario/campaign.h"
#include "tests/sim/scratch_file.h"

namespace sim::timers_test {
namespace {

using namespace std::chrono_literals;

Scenario drawn(std::string_view profile, std::uint32_t nodes, std::uint64_t seed,
               std::optional<Timers> timers = {}) {
    Request request;
    request.profile = profile;
    request.nodes = nodes;
    request.timers = timers;
    return draw_scenario(request, seed);
}

bool has_default_timers(const Options& options) {
    const auto token = 3000ms + 650ms * (count_of(first_config(options).listed) - 2);
    const bool mixed = options.networks.link_layer != all_nodes(options.nodes);
    return options.ring.token == token && options.ring.consensus == token * 6 / 5 &&
           options.ring.join == 50ms && (mixed || options.networks.detection == 3s);
}

TEST(SeedTimers, HalfOfTheSeedsOfEachProfileHaveTheShippedOnes) {
    for (const Profile& profile : kProfiles) {
        int shipped = 0;
        for (std::uint32_t seed = 0; seed < 24; ++seed) {
            shipped += has_default_timers(drawn(profile.name, 2 + seed / 4, seed).options) ? 1 : 0;
        }
        EXPECT_GE(shipped, 12) << profile.name;
    }
}

TEST(SeedTimers, AFileKeepsItsTimersAndPhases) {
    const std::string path = sim::scratch_file("timers_test.toml");
    for (const Timers timers : {Timers::kLegacy, Timers::kShort, Timers::kShipped}) {
        const Scenario scenario = drawn("files", 5, 1, timers);
        const std::string text = format_scenario(scenario);
        EXPECT_EQ(!text.contains("timers"), timers == Timers::kLegacy);
        std::ofstream(path) << text;
        const auto read = load_scenario(path);
        ASSERT_TRUE(read) << read.error();
        EXPECT_EQ(read->options.timers, timers);
        EXPECT_EQ(read->options.ring.token, timers == Timers::kShipped ? 4950ms : 300ms);
        EXPECT_EQ(read->options.duration, scenario.options.duration);
    }
}

TEST(SeedTimers, APhaseEndsOnceTheClusterHasSettled) {
    for (const Timers timers : {Timers::kLegacy, Timers::kShipped}) {
        const Options options = drawn("files", 3, 1, timers).options;
        World world(options, {});
        const Outcome outcome = world.run();
        EXPECT_FALSE(outcome.violation) << outcome.violation->evidence;
        EXPECT_EQ(world.now() < Instant{options.duration - 20s}, timers == Timers::kShipped);
        EXPECT_GE(outcome.tally.at("L1").checked, 3U);
    }
}

// How many power cuts the trap causes beside the other fault.
int power_cuts(const char* profile, fault::Trap::Moment moment, const FaultKind& other) {
    Options options = drawn(profile, 3, 1, Timers::kShipped).options;
    options.quorum = {};
    options.votes = {};
    options.two_node = options.wait_for_all = false;
    World world(options, {{10s, 40s, fault::Trap{0b110, moment, {}, 1s}}, {12s, 10s, other}});
    int cuts = 0;
    world.recorder().set_log(
        [&](const std::string& line) {
            const bool gone = line.contains("totemd is gone");
            cuts += gone && world.now() < Instant{options.heal_at} ? 1 : 0;
        },
        false);
    const Outcome outcome = world.run();
    EXPECT_FALSE(outcome.violation) << outcome.violation->evidence;
    return cuts;
}

TEST(Traps, HitEachNodeOnceAtTheirMoment) {
    using Moment = fault::Trap::Moment;
    EXPECT_EQ(power_cuts("config", Moment::kConfigStored, fault::Reload{1}), 0);
    EXPECT_EQ(power_cuts("config", Moment::kConfigStored, fault::EditOptions{1}), 2);
    EXPECT_EQ(power_cuts("config", Moment::kConfigConfirmed, fault::EditOptions{1}), 2);
    EXPECT_GE(power_cuts("files", Moment::kDonating, fault::ClientCrash{0b001, kCfsd}), 1);
}

}  // namespace
}  // namespace sim::timers_test
