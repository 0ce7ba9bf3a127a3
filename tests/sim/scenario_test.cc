#include "sim/scenario/scenario.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim/checkers/property_names.h"
#include "sim/scenario/campaign.h"
#include "tests/sim/scratch_file.h"

namespace {

std::string write_file(const std::string& text) {
    const std::string path = sim::scratch_file("scenario_test.toml");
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

TEST(Scenario, RefusesWhatItWouldMisread) {
    const auto error = [](const std::string& lines) {
        const auto read = sim::load_scenario(write_file(lines));
        return read ? "" : read.error().substr(read.error().find(".toml:") + 6);
    };
    const std::string loss = "nodes = 3\n[[fault]]\nkind = 'loss'\n";
    EXPECT_TRUE(error("seed = 1\ntoken = 3000").starts_with("2: token = 3000: a seed file draws"));
    EXPECT_TRUE(error("node = 3").starts_with("1: unknown key node; known: seed, nodes"));
    EXPECT_EQ(error("seconds = 5"), "1: seconds = 5: must be a whole number from 10 to 172800");
    EXPECT_EQ(error(loss + "value = 0.5"),
              "4: fault.value = 0.5: must be a whole number per mille: 5 is 0.5 %");
    EXPECT_EQ(error(loss + "to = [4]"), "4: fault.to = [4]: must be a list of node ids, 1 to 3");
    EXPECT_TRUE(error(loss + "at_us = '1s'").starts_with("4: fault.at_us = \"1s\": must be"));
    EXPECT_EQ(error("\xEF\xBB\xBFnodes = 3\r\nseconds = 20\r\n"), "");
}

TEST(Scenario, RunsOnceForEachSeed) {
    sim::Request request;
    request.scenario = write_file("seed = 7\nnodes = 2\nseconds = 10\nprofile = 'calm'");
    request.seeds = 3;
    ::testing::internal::CaptureStdout();
    const int status = sim::run_campaign(request);
    const std::string output = ::testing::internal::GetCapturedStdout();
    EXPECT_EQ(status, 0);
    for (const char* line : {"\nseed 7 trace", "\nseed 8 trace", "\nseed 9 trace"}) {
        EXPECT_NE(output.find(line), std::string::npos) << output;
    }
}

TEST(Scenario, NamesAnyOf128Nodes) {
    const auto read = sim::load_scenario(
        write_file("nodes = 128\n[[fault]]\nkind = 'crash'\nfrom = [33, 65, 128]"));
    ASSERT_TRUE(read) << read.error();
    EXPECT_EQ(sim::members_text(read->schedule.at(0).nodes()), "(33,65,128)");
    EXPECT_EQ(sim::Votes().of_all(sim::all_nodes(128)), 128U);
    sim::Request request;
    request.nodes = 128;
    request.seconds = 36000;
    EXPECT_EQ(sim::check_request(request).error_or(""),
              "a run of 128 nodes may last at most 2250 seconds");
    request.nodes = 14;
    request.seconds = 172800;
    EXPECT_EQ(sim::check_request(request).error_or(""), "");
}

TEST(Trace, IsInWords) {
    sim::Request request;
    request.profile = "sealed-files";
    request.nodes = 2;
    request.seconds = 10;
    const sim::Scenario scenario = sim::draw_scenario(request, 1);
    sim::World world(scenario.options, scenario.schedule);
    std::string log;
    world.recorder().set_log([&log](const std::string& line) { log += line + "\n"; }, true);
    static_cast<void>(world.run());
    for (const char* words :
         {"node 1: totemd starts", " of (1,2); joined", "node 2: is quorate with (1,2)",
          "files: writable", "Fault begins: ", "sends a join frame"}) {
        EXPECT_NE(log.find(words), std::string::npos) << words;
    }
    EXPECT_EQ(log.find_first_of("{}|"), std::string::npos);
}

TEST(Properties, HaveTheWordsOfTheirPage) {
    ASSERT_TRUE(sim::property_words("E1.4"));
    EXPECT_EQ(sim::property_words("E1.4")->name, "no duplicates");
    EXPECT_EQ(sim::property_words("E1.4")->statement, "A node delivers a message at most once.");
    for (const char* id : {"E3b", "R13", "L1", "Q15", "S4", "N13", "X1"}) {
        EXPECT_TRUE(sim::property_words(id)) << id;
    }
    EXPECT_FALSE(sim::property_words("E1."));
}

std::filesystem::path scenario_file(const std::string& name) {
    return QUORATE_SOURCE_DIR "/sim/scenarios/" + name + ".toml";
}

std::vector<std::string> scenario_names() {
    std::vector<std::string> names;
    for (const auto& entry :
         std::filesystem::directory_iterator(QUORATE_SOURCE_DIR "/sim/scenarios")) {
        names.push_back(entry.path().stem().string());
    }
    std::ranges::sort(names);
    return names;
}

// Each was once the run that showed a bug. Each is a case of its own, so that shards divide them.
class StoredScenario : public testing::TestWithParam<std::string> {};

TEST_P(StoredScenario, BreaksNothing) {
    const auto scenario = sim::load_scenario(scenario_file(GetParam()).string());
    ASSERT_TRUE(scenario) << scenario.error();
    const auto outcome = sim::run_scenario(*scenario, false);
    EXPECT_FALSE(outcome.violation) << outcome.violation->evidence;
    EXPECT_FALSE(outcome.miss) << outcome.miss->evidence;
}

INSTANTIATE_TEST_SUITE_P(Scenarios, StoredScenario, testing::ValuesIn(scenario_names()),
                         [](const auto& each) { return each.param; });

// They are the ones with at_us.
TEST(Scenarios, ThoseOfTheReleasesKeepTheirFormat) {
    const auto released = std::ranges::count_if(scenario_names(), [](const std::string& name) {
        std::ostringstream text;
        text << std::ifstream(scenario_file(name)).rdbuf();
        return text.str().contains("\nat_us = ");
    });
    EXPECT_EQ(released, 24);
}

TEST(Scenarios, OneThatAReleaseShrankBreaksTheSameProperty) {
    const auto scenario =
        sim::load_scenario(QUORATE_SOURCE_DIR "/tests/sim/seed_files/shrunk_by_94bb336.toml");
    ASSERT_TRUE(scenario) << scenario.error();
    const auto outcome = sim::run_scenario(*scenario, false);
    ASSERT_TRUE(outcome.violation);
    EXPECT_EQ(outcome.violation->property, "E2.7");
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
            EXPECT_NE(fault.nodes(), 0U) << sim::describe(fault);
        }
    }
    EXPECT_GT(faults, 1000U);
}

}  // namespace
