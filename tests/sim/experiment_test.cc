// Experiments: what a scenario file says is what happens, and what happened is judged rightly.
#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim/experiment/observation.h"
#include "sim/experiment/scenario_file.h"
#include "sim/scenario/units.h"
#include "tests/sim/scratch_file.h"

namespace experiment_test {

using namespace std::chrono_literals;

std::string write_file(const std::string& text, const std::string& extension = ".toml") {
    std::string path = sim::scratch_file("experiment" + extension);
    std::ofstream(path) << text;
    return path;
}

sim::Experiment load(const std::string& text) {
    const auto experiment = sim::load_experiment(write_file(text));
    EXPECT_TRUE(experiment) << experiment.error();
    return experiment ? *experiment : sim::Experiment{};
}

// From the line number on.
std::string error_of(const std::string& text) {
    const std::string path = write_file(text);
    const auto experiment = sim::load_experiment(path);
    return experiment ? "no error" : experiment.error().substr(path.size() + 1);
}

sim::Duration median_delivery(const sim::Observation& observation) {
    std::vector<sim::Duration> latencies;
    latencies.reserve(observation.messages.size());
    for (const sim::MessageSample& sample : observation.messages) {
        latencies.push_back(sample.latency);
    }
    return sim::percentile(latencies, 50).value_or(1h);
}

sim::Duration first_change_of_ring(const std::vector<sim::NodeState>& states) {
    const auto found = std::ranges::find_if(
        states, [&](const sim::NodeState& state) { return state.ring != states[0].ring; });
    return found == states.end() ? 1h : found->at;
}

TEST(Units, AreRead) {
    EXPECT_EQ(*sim::parse_duration("8ms"), 8ms);
    EXPECT_EQ(*sim::parse_duration(" 1.5 s"), 1500ms);
    EXPECT_EQ(*sim::parse_duration("2min"), 120s);
    EXPECT_EQ(*sim::parse_duration("0"), 0s);
    EXPECT_EQ(*sim::parse_percent("0.5%"), 5000U);
    EXPECT_EQ(*sim::parse_percent("0.00001%"), 1U);
    EXPECT_EQ(*sim::parse_bandwidth("100Mbit"), 100'000'000U);
    EXPECT_EQ(*sim::parse_bandwidth("1 Gbit/s"), 1'000'000'000U);
    EXPECT_EQ(*sim::parse_bandwidth("10Gbps"), 10'000'000'000U);
    EXPECT_EQ(*sim::parse_size("4KiB"), 4096U);
    EXPECT_DOUBLE_EQ(*sim::parse_rate("30/min"), 0.5);
    EXPECT_EQ(sim::duration_text(3650ms), "3.65 s");
    EXPECT_EQ(sim::duration_text(999'900us), "1 s");
}

TEST(Units, AreNeverGuessed) {
    for (const char* text :
         {"8", "", "ms", "-1s", "1,5s", "8m", "1e3ms", "nan s", "inf s", "9999h"}) {
        EXPECT_FALSE(sim::parse_duration(text)) << text;
    }
    EXPECT_FALSE(sim::parse_percent("0.5"));
    EXPECT_FALSE(sim::parse_percent("101%"));
    EXPECT_FALSE(sim::parse_bandwidth("100MB"));
}

TEST(ExperimentFile, NamesLineAndFieldOfAnError) {
    const std::string fault = "nodes = 3\n[[fault]]\nat = '1s'\n";
    const std::vector<std::pair<std::string, std::string>> cases = {
        {"nodes = 3\ntoken = 3000", "2: token = 3000: belongs below a line [totem]"},
        {"nodes = 3\nlenght = '5s'", "2: unknown key lenght; known: title, length"},
        {"nodes = 129", "1: nodes = 129: must be a whole number from 1 to 128"},
        {"nodes = 3\nlength = '49h'",
         "2: length = \"49h\": must be more than 0 s and at most 172800 s"},
        {"nodes = 3\nlength = 60", "2: length = 60: must be a time in"},
        {"nodes = 3\nlength = 60s", "2: length = 60s: "},
        {"length = '5s'", "1: nodes is missing"},
        {"nodes = 3\n[[link]]\nloss = 0.5", "3: link.loss = 0.5: must be a percentage"},
        {"nodes = 3\n[[link]]\nbetween = [1, 'C']",
         "3: link.between = \"C\": there is no node or site \"C\""},
        {"nodes = 3\n[[link]]\nnetwork = 1", "3: link.network = 1: must be one of the cluster's"},
        {"nodes = 3\n[sites]\nA = [1, 2]\nB = '2-3'",
         "4: sites.B = \"2-3\": node2 is already in site A"},
        {"nodes = 3\n[totem]\ntoken = '5ms'",
         "3: totem.token = \"5ms\": must be whole milliseconds"},
        {"nodes = 2\n[quorum]\ntwo_node = true\ndevice = 'lms'", "2: totemd would not start"},
        {"nodes = 3\n[workload]\nwrites = '90000/s'",
         "2: with this workload a run may last at most"},
        {"nodes = 3\n[workload]\nmessages = 'flood'", "2: a flood may last 10 s"},
        {"config = 'absent.conf'", "1: config = \"absent.conf\": "},
        {fault + "kind = 'crash'", "4: fault.kind = \"crash\": must be partition, cut"},
        {fault + "kind = 'kill'", "2: fault.nodes is missing"},
        {fault + "kind = 'kill'\nloss = '1%'", "5: unknown key fault.loss"},
        {fault + "kind = 'partition'\nsides = [[1, 2], [2]]",
         "4: fault.kind = \"partition\": node2 is on two sides"},
        {fault + "kind = 'device-down'",
         "4: fault.kind = \"device-down\": the cluster has no quorum device"},
        {"nodes = 3\n[[expect]]\nthat = 'writable'\nafter = 'cut'",
         "4: expect.after = \"cut\": must be a time"},
        {"nodes = 3\n[[expect]]\nthat = 'writable'\nwithin = '2min'",
         "3: expect.that = \"writable\": it reaches to 120 s"},
    };
    for (const auto& [text, error] : cases) {
        EXPECT_EQ(error_of(text).substr(0, error.size()), error) << text;
    }
}

TEST(ExperimentFile, IsReadAsWindowsSavesIt) {
    const sim::Experiment read = load("\xEF\xBB\xBFnodes = 2\r\n[[link]]\r\nrtt = \"8ms\"\r\n");
    EXPECT_EQ(read.cluster.nodes.size(), 2U);
    ASSERT_EQ(read.links.size(), 1U);
    EXPECT_EQ(read.links[0].quality.latency, 4ms);
}

TEST(ExperimentFile, IsToldFromASeedFile) {
    EXPECT_TRUE(sim::is_scenario_file(write_file("nodes = 3\nlength = '5s'")));
    EXPECT_TRUE(sim::is_scenario_file(write_file("nodes = 3\n[[fault]]\nat = '5s'")));
    EXPECT_FALSE(sim::is_scenario_file(write_file("nodes = 3\nseed = 4\n[quorum]")));
    for (const auto& entry :
         std::filesystem::directory_iterator(QUORATE_SOURCE_DIR "/sim/scenarios")) {
        EXPECT_FALSE(sim::is_scenario_file(entry.path().string())) << entry.path();
    }
}

TEST(Experiment, ExamplesMeetTheirExpectations) {
    std::size_t count = 0;
    for (const auto& entry :
         std::filesystem::directory_iterator(QUORATE_SOURCE_DIR "/sim/examples")) {
        if (entry.path().extension() != ".toml") {
            continue;
        }
        ++count;
        ASSERT_TRUE(sim::is_scenario_file(entry.path().string())) << entry.path();
        const auto experiment = sim::load_experiment(entry.path().string());
        ASSERT_TRUE(experiment) << experiment.error();
        const sim::Observation seen = sim::run_experiment(*experiment);
        EXPECT_TRUE(seen.formed && !seen.expectations.empty()) << entry.path();
        EXPECT_FALSE(seen.violation) << entry.path() << seen.violation->text;
        for (const sim::ExpectationResult& result : seen.expectations) {
            EXPECT_TRUE(result.met) << entry.path() << result.text << ": " << result.detail;
        }
    }
    EXPECT_GE(count, 12U);
}

TEST(Experiment, TheSameFileAndSeedGiveTheSameRunOnAnyThread) {
    sim::Experiment experiment = load(
        "nodes = 3\nlength = '15s'\ntotem.secauth = true\nlink = {jitter = '1ms', loss = '1%'}\n"
        "fault = {kind = 'kill', at = '1s', for = '9s', nodes = 2}");
    const auto run = [&experiment] {
        std::string log;
        const auto seen = sim::run_experiment(
            experiment, {.log = [&log](const std::string& line) { log += line + "\n"; }});
        return log + std::to_string(seen.trace_hash);
    };
    auto other_thread = std::async(std::launch::async, run);
    const std::string first = run();
    EXPECT_EQ(other_thread.get(), first);
    EXPECT_NE(first.find("1.000 s  Fault begins: totemd killed on node2\n"), std::string::npos)
        << first;
    EXPECT_NE(first.find("node1, node3: in ring 2 of node1, node3\n"), std::string::npos) << first;
    ++experiment.seed;
    EXPECT_NE(run(), first);
}

// The token is 1000 + 100 ms, and consensus 1.2 times that. The last token came just before the
// fault.
TEST(Experiment, TakesTimersVotesAndIdsFromTheConfiguration) {
    const std::string config = write_file(
        "totem {\nversion: 2\ntransport: udpu\nsecauth: off\ntoken: 1000\ntoken_coefficient: "
        "100\nfast_exclusion: no\n}\n"
        "quorum {\nprovider: corosync_votequorum\n}\nnodelist {\n"
        "node {\nnodeid: 70\nname: big\nring0_addr: 192.0.2.1\nquorum_votes: 3\n}\n"
        "node {\nnodeid: 5\nring0_addr: 192.0.2.2\n}\nnode {\nnodeid: 9\nring0_addr: "
        "192.0.2.3\n}\n}\n",
        ".conf");
    sim::Experiment experiment = load("config = '" + config +
                                      "'\nlength = '5s'\nworkload.messages = '500/s'\n"
                                      "fault = {kind = 'partition', at = '1s', sides = [70]}");
    for (experiment.seed = 1; experiment.seed <= 3; ++experiment.seed) {
        const sim::Observation seen = sim::run_experiment(experiment);
        ASSERT_EQ(seen.nodes.size(), 3U);
        EXPECT_NEAR(std::chrono::duration<double>(first_change_of_ring(seen.nodes[0])).count(),
                    1 + 1.1 + 1.32, 0.03);
        EXPECT_FALSE(seen.nodes[0].back().quorate);
        EXPECT_TRUE(seen.nodes[2].back().writable);
    }
}

TEST(Experiment, LinksDelayAndLimitFrames) {
    const auto run = [](const std::string& lines) {
        return sim::run_experiment(
            load("nodes = 2\nlength = '2s'\nworkload.files = false\n" + lines));
    };
    EXPECT_LT(median_delivery(run("")), 1ms);
    // Half a rotation until the token comes, and one hop.
    const auto far = median_delivery(run("link.latency = '10ms'"));
    EXPECT_GT(far, 10ms);
    EXPECT_LT(far, 31ms);
    const sim::Observation narrow =
        run("workload.messages = 'flood'\nworkload.message_size = '1kB'\nworkload.senders = "
            "1\nlink.bandwidth = '8Mbit'");
    EXPECT_GT(narrow.messages.size(), 1500U);
    EXPECT_LT(narrow.messages.size(), 2100U);
}

// No acknowledgement may fall where the node is called not writable, and none takes long elsewhere.
TEST(Experiment, WritableAgreesWithTheWrites) {
    const sim::Observation seen = sim::run_experiment(
        load("nodes = 3\nlength = '12s'\nworkload = {writes = '50/s', senders = 1}\n"
             "fault = {kind = 'power-off', at = '1s', nodes = 3}"));
    const std::vector<sim::NodeState>& states = seen.nodes[0];
    ASSERT_TRUE(states.back().writable);
    EXPECT_EQ(std::ranges::find(states, false, &sim::NodeState::writable)->at, 1s);
    const auto after = std::ranges::find_if(
        seen.writes, [](const sim::WriteSample& write) { return write.at > 1s; });
    ASSERT_NE(after, seen.writes.end());
    EXPECT_GE(after->at + after->latency, states.back().at);
    EXPECT_LT(after->at + after->latency, states.back().at + 100ms);
    EXPECT_TRUE(seen.failed_writes.empty());
}

TEST(Experiment, SaysWhyAnExpectationIsNotMet) {
    const sim::Observation seen = sim::run_experiment(load(
        "nodes = 2\nlength = '20s'\nquorum.two_node = true\n"
        "fault = [{kind = 'partition', at = '1s', for = '15s', sides = [1, 2]},\n"
        "{kind = 'disk-full', at = '16s', nodes = 1}]\n"
        "expect = [{that = 'writable', nodes = 1, after = '1s', within = '1s'},\n"
        "{that = 'read-only', nodes = 2, after = '1s', within = '1s'}, {that = 'no-split-brain'},\n"
        "{that = 'no-membership-change'}, {that = 'write-p99', at_most = '1h'},\n"
        "{that = 'delivery-p99', at_most = '10ms'}, {that = 'not-quorate', after = '1s', within = "
        "'9s'},\n"
        "{that = 'writable'}, {that = 'one-ring', after = '1s', within = '9s'}]"));
    const std::vector<std::string> details = {"only after 3.",
                                              "node2 took writes at 16 s",
                                              "both had quorum",
                                              "left its ring at 3.",
                                              "writes failed",
                                              " samples",
                                              "node1 had quorum at 16 s",
                                              "node1 was read-only (",
                                              "node1 was in a ring of node1 at 16 s"};
    ASSERT_EQ(seen.expectations.size(), details.size());
    for (std::size_t index = 0; index < details.size(); ++index) {
        EXPECT_FALSE(seen.expectations[index].met) << index;
        EXPECT_NE(seen.expectations[index].detail.find(details[index]), std::string::npos)
            << seen.expectations[index].detail;
    }
    EXPECT_FALSE(seen.passed());
}

// Ten minutes with QUORATE_FULL. Every 5 s another host stands still, for up to half of `token`.
TEST(Experiment, LossAndPausesExcludeNobodyOf32Nodes) {
    sim::Experiment experiment = load("nodes = 32\nlink.loss = '1%'\nworkload.writes = '0.2/s'");
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet
    experiment.length = std::getenv("QUORATE_FULL") != nullptr ? 600s : 10s;
    for (std::uint32_t turn = 0; turn * 5s < experiment.length; ++turn) {
        experiment.timeline.push_back({.kind = sim::Incident::Kind::kFreeze,
                                       .at = turn * 5s + turn * 37 % 150 * 1ms,
                                       .lasts = 1500ms / (turn % 2 == 0 ? 1 : 1 + turn % 5),
                                       .nodes = {turn * 7 % 32}});
    }
    ASSERT_EQ(sim::check_experiment(experiment).error_or(""), "");
    const sim::Observation seen = sim::run_experiment(experiment);
    ASSERT_TRUE(seen.formed && seen.passed());
    EXPECT_TRUE(seen.failed_writes.empty());
    for (const std::vector<sim::NodeState>& states : seen.nodes) {
        EXPECT_EQ(first_change_of_ring(states), 1h);
        EXPECT_TRUE(std::ranges::all_of(states, &sim::NodeState::quorate));
    }
}

TEST(Experiment, ANodeStaysDownWhileAnyFaultHoldsIt) {
    const sim::Observation seen = sim::run_experiment(load(
        "nodes = 3\nlength = '6s'\nfault = [{kind = 'stop', at = '1s', for = '2s', nodes = 1},\n"
        "{kind = 'power-off', at = '2s', for = '3s', nodes = 1}]"));
    const auto down = std::ranges::find(seen.nodes[0], false, &sim::NodeState::up);
    const auto up = std::ranges::find(down, seen.nodes[0].end(), true, &sim::NodeState::up);
    ASSERT_NE(up, seen.nodes[0].end());
    EXPECT_EQ(up->at, 5s);
}

}  // namespace experiment_test
