#include "sim/scenario/scenario.h"

#include <cstdio>
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "sim/scenario/campaign.h"

namespace {

std::string write_file(const std::string& text) {
    const std::string path = ::testing::TempDir() + "scenario_test.toml";
    std::ofstream(path) << text;
    return path;
}

TEST(Scenario, ReadsBackWhatItWrites) {
    sim::Request request;
    for (std::uint64_t seed = 1; seed < 50; ++seed) {
        const sim::Scenario drawn = sim::draw_scenario(request, seed);
        const auto read = sim::load_scenario(write_file(sim::format_scenario(drawn)));
        ASSERT_TRUE(read) << read.error();
        EXPECT_EQ(read->schedule, drawn.schedule);
        EXPECT_EQ(sim::format_scenario(*read), sim::format_scenario(drawn));
    }
}

TEST(Scenario, ReadsBackQuorumOptionsThatItsSeedWouldNotDraw) {
    sim::Request request;
    request.profile = "quorum";
    for (std::uint64_t seed = 1; seed < 200; ++seed) {
        sim::Scenario drawn = sim::draw_scenario(request, seed);
        drawn.options.profile = "calm";
        const auto read = sim::load_scenario(write_file(sim::format_scenario(drawn)));
        ASSERT_TRUE(read) << read.error();
        EXPECT_EQ(read->schedule, drawn.schedule);
        EXPECT_EQ(sim::format_scenario(*read), sim::format_scenario(drawn));
    }
}

TEST(Scenario, NamesTheLineOfAWrongQuorumOption) {
    const auto error = [](const std::string& lines) {
        const auto read = sim::load_scenario(write_file("nodes = 3\n[quorum]\n" + lines));
        return read ? "" : read.error().substr(read.error().find(".toml:") + 6);
    };
    EXPECT_EQ(error("two_node = true"), "");
    EXPECT_EQ(error("two_node = 1"), "3: quorum.two_node must be true or false");
    EXPECT_EQ(error("votes = [1, 2]"),
              "3: quorum.votes must be a list with the votes of each node");
    EXPECT_EQ(error("unlisted = [4]"), "3: quorum.unlisted must be a list of node ids");
    EXPECT_EQ(error("device_votes = 0.5"),
              "3: quorum.device_votes must be a number from 0 to 1000000");
    EXPECT_EQ(error("unlisted = [1, 2, 3]"), "2: at least one listed node must have a vote");
    EXPECT_TRUE(error("twonode = true").starts_with("3: unknown key quorum.twonode; known: votes"));
    EXPECT_TRUE(error("two_node = true\ndevice_votes = 1").starts_with("2: a device cannot"));
}

TEST(Scenario, SaysWhatIsWrong) {
    EXPECT_FALSE(sim::load_scenario(write_file("[[fault]]\nkind = \"large-message\"")));
    EXPECT_FALSE(sim::load_scenario("no-such-file.toml"));
    EXPECT_FALSE(sim::load_scenario(write_file("seed = ")));
    EXPECT_FALSE(sim::load_scenario(write_file("nodes = 129")));
    EXPECT_FALSE(sim::load_scenario(write_file("profile = \"cheerful\"")));
    EXPECT_FALSE(sim::load_scenario(write_file("[[fault]]\nkind = \"flood\"")));
    EXPECT_FALSE(sim::load_scenario(write_file("[[fault]]\nkind = \"loss\"\nfrom = [0]")));
}

// Each was once the run that showed a bug.
TEST(Scenarios, BreakNothing) {
    std::size_t count = 0;
    for (const auto& entry :
         std::filesystem::directory_iterator(QUORATE_SOURCE_DIR "/sim/scenarios")) {
        const auto scenario = sim::load_scenario(entry.path().string());
        ASSERT_TRUE(scenario) << scenario.error();
        const auto outcome = sim::run_scenario(*scenario, false);
        EXPECT_FALSE(outcome.violation) << entry.path() << " " << outcome.violation->evidence;
        ++count;
    }
    EXPECT_GE(count, 2U);
}

TEST(Schedule, DependsOnTheSeedAloneAndStaysInTheChaos) {
    sim::Request request;
    std::size_t faults = 0;
    for (std::uint64_t seed = 1; seed < 200; ++seed) {
        const auto one = sim::draw_scenario(request, seed);
        EXPECT_EQ(one.schedule, sim::draw_scenario(request, seed).schedule);
        faults += one.schedule.size();
        for (const sim::Fault& fault : one.schedule) {
            EXPECT_LT(fault.at, one.options.heal_at);
            EXPECT_NE(fault.from, 0U) << sim::describe(fault);
        }
    }
    EXPECT_GT(faults, 1000U);
}

TEST(Schedule, EveryKindHasItsName) {
    for (std::uint32_t i = 0; i < sim::kFaultKinds; ++i) {
        const auto kind = static_cast<sim::FaultKind>(i);
        sim::FaultKind read{};
        ASSERT_TRUE(sim::parse(sim::to_string(kind), read));
        EXPECT_EQ(read, kind);
    }
}

}  // namespace
