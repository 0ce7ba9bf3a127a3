// The parts of the administrator's commands that need no run, or only short ones.
#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <set>

#include <gtest/gtest.h>

#include "sim/ask/failures.h"
#include "sim/ask/measure.h"
#include "sim/ask/setup.h"
#include "sim/ask/timeouts.h"
#include "sim/ask/words.h"
#include "sim/experiment/reason.h"
#include "sim/network/neighbours.h"
#include "sim/report/answer.h"
#include "sim/scenario/worker_processes.h"
#include "sim/scenario/workers.h"
#include "tests/sim/scratch_file.h"

namespace sim::ask {
namespace {

using namespace std::chrono_literals;

Experiment lossy(std::uint32_t nodes, Duration latency, std::uint32_t loss_ppm) {
    return *make_experiment({.nodes = nodes, .link = {.latency = latency, .loss_ppm = loss_ppm}});
}

TEST(AskSetup, LinkOptionsApplyBetweenSitesOnly) {
    const Experiment experiment =
        *make_experiment({.nodes = 5, .sites = "2", .link = {.latency = 8ms, .loss_ppm = 5000}});
    EXPECT_EQ(sites_of(experiment.cluster), (std::vector<NodeList>{{0, 1, 2}, {3, 4}}));
    EXPECT_EQ(path_of(experiment, {0, 2}).latency, kLanLatency);
    EXPECT_EQ(path_of(experiment, {0, 2}).loss_ppm, 0U);
    EXPECT_EQ(path_of(experiment, {2, 3}).latency, 8ms);
    EXPECT_EQ(path_of(experiment, {4, 0}).loss_ppm, 5000U);
    EXPECT_EQ(rotation_of(experiment).time, 16ms + 3 * kLanLatency + 5 * Hardware{}.processing);
}

TEST(AskSetup, SidesAreNamedByIdNameRangeOrSite) {
    const Cluster cluster =
        make_experiment({.nodes = 6, .sites = "east=1-3 / west=4,node5,6"})->cluster;
    EXPECT_EQ(*parse_sides(cluster, "west"), (std::vector<NodeList>{{3, 4, 5}, {0, 1, 2}}));
    EXPECT_EQ(*parse_sides(cluster, "node2, 1/3-4"),
              (std::vector<NodeList>{{0, 1}, {2, 3}, {4, 5}}));
    EXPECT_EQ(ids_of(cluster, {0, 2, 3, 4, 5}), "1,3-6");
}

TEST(AskSetup, AFileOnAProxmoxNodeGetsTheDefaultOfCfsd) {
    const auto follows = [](const std::string& program, const std::string& line, ask::Setup setup) {
        setup.root = scratch_file("host-with-" + program);
        std::filesystem::create_directories(setup.root + "/usr/bin");
        std::ofstream(setup.root + "/usr/bin/" + program) << '\n';
        setup.config = setup.nodes ? "" : setup.root + "/corosync.conf";
        std::ofstream(setup.root + "/corosync.conf")
            << "totem {\nversion: 2\ncluster_name: test\n}\nnodelist {\n"
            << "node {\nnodeid: 1\nring0_addr: 10.0.0.1\n}\n"
            << "node {\nnodeid: 2\nring0_addr: 10.0.0.2\n}\n}\n"
            << "quorum {\nprovider: corosync_votequorum\n"
            << line << "\n}\n";
        return make_experiment(setup)->follows_quorum();
    };
    EXPECT_TRUE(follows("pmxcfs.distrib", "", {}));
    EXPECT_TRUE(follows("pveversion", "", {}));
    EXPECT_FALSE(follows("ls", "", {}));
    EXPECT_TRUE(follows("ls", "", {.compare = true}));
    EXPECT_FALSE(follows("pmxcfs.distrib", "", {.nodes = 3}));
    EXPECT_FALSE(follows("pmxcfs.distrib", "files_follow_quorum: no", {}));
    EXPECT_FALSE(follows("pmxcfs.distrib", "", {.files_follow_quorum = false}));
    EXPECT_TRUE(follows("ls", "files_follow_quorum: no", {.files_follow_quorum = true}));
}

TEST(Reason, QuarantineOutranksTheRingsThatLedToIt) {
    const auto main_cause = [](Cause before, Duration quarantined_at) {
        Observation seen{.length = 60s};
        seen.nodes.push_back(
            {{.cause = before}, {.at = quarantined_at, .cause = before, .quarantined = true}});
        return reason_of({}, seen, 0, 0s, 60s).parts.front().cause;
    };
    EXPECT_EQ(main_cause(Cause::kNoRing, 35s), Cause::kQuarantine);
    EXPECT_EQ(main_cause(Cause::kNoRing, 50s), Cause::kNoRing);
    EXPECT_EQ(main_cause(Cause::kNoQuorum, 35s), Cause::kNoQuorum);
}

TEST(AskFailures, ASmallClusterHasEachSplitOnce) {
    for (std::uint32_t nodes = 2; nodes <= kExhaustiveNodesMax; ++nodes) {
        const auto splits =
            all_splits(default_cluster(nodes), 1000).value_or(std::vector<Incident>{});
        std::set<std::vector<NodeList>> distinct;
        for (const Incident& split : splits) {
            distinct.insert(split.sides);
        }
        EXPECT_EQ(splits.size(), (1U << (nodes - 1)) - 1);
        EXPECT_EQ(distinct.size(), splits.size());
    }
}

TEST(AskFailures, ALargeClusterHasOneSplitOfEachKind) {
    Cluster cluster = default_cluster(10);
    const auto count = [&] {
        return all_splits(cluster, 100).value_or(std::vector<Incident>{}).size();
    };
    EXPECT_EQ(count(), 5U);
    cluster.nodes[4].votes = 2;  // alone, or with one to eight others
    EXPECT_EQ(count(), 9U);
    cluster.quorum.auto_tie_breaker = true;
    EXPECT_EQ(count(), 2U * 2 * 2 * 8 / 2 - 1);
    EXPECT_FALSE(all_splits(cluster, 10));
}

TEST(AskMeasure, TimesAreThoseOfAllNodesTogether) {
    Observation seen;
    seen.nodes = {
        {{.at = 0s, .writable = true}, {.at = 1s}, {.at = 3s, .writable = true}},
        {{.at = 0s, .writable = true}, {.at = 2s}, {.at = 5s, .writable = true}, {.at = 9s}}};
    EXPECT_EQ(time_until(seen, {0}, {1s, 10s}, &NodeState::writable), 2s);
    EXPECT_EQ(time_until(seen, {0, 1}, {1s, 10s}, &NodeState::writable), 4s);
    EXPECT_EQ(time_until(seen, {0, 1}, {1s, 5s}, &NodeState::writable), std::nullopt);
    EXPECT_EQ(time_without(seen, {0, 1}, {0s, 10s}, &NodeState::writable), 5s);
}

TEST(AskTimeouts, MoreLossNeedsMoreRetransmits) {
    std::uint32_t before = 3;
    for (const std::uint32_t loss_ppm : {0U, 10'000U, 50'000U}) {
        Experiment experiment = lossy(5, 1ms, loss_ppm);
        const Rotation rotation = rotation_of(experiment);
        experiment.cluster.totem.timers = recommended_timers(experiment.cluster, rotation, 2s);
        const auto timers = experiment.cluster.timers();
        EXPECT_GT(timers.token_retransmits_before_loss, before);
        EXPECT_LT(mixed_failures_a_year(timers, rotation), 1);
        EXPECT_LT(false_failures_a_year(timers, rotation), 1);
        EXPECT_GE(pause_survived(timers, rotation), 2s);
        EXPECT_EQ(check_experiment(experiment).error_or(""), "");
        before = timers.token_retransmits_before_loss;
    }
}

TEST(AskTimeouts, LossThatWouldBreakAMixedRingOftenBreaksNoRingOfTotemds) {
    Experiment experiment = lossy(5, 5ms, 150'000);
    experiment.workload = {.messages_per_second = 5, .writes_per_second = 0, .files = false};
    experiment.length = 600s;
    const double runs_a_year = 365.0 * 24 * 6;
    const auto timers = experiment.cluster.timers();
    EXPECT_GT(mixed_failures_a_year(timers, rotation_of(experiment)) / runs_a_year, 1);
    EXPECT_LT(false_failures_a_year(timers, rotation_of(experiment)) / runs_a_year, 0.01);
    EXPECT_EQ(service_during(run_experiment(experiment), {0s, 600s}).ring_changes, 0U);
}

TEST(AskTimeouts, ThePauseThatIsCalledHarmlessIs) {
    Experiment experiment = lossy(3, 1ms, 0);
    experiment.workload = {.messages_per_second = 0, .writes_per_second = 0, .files = false};
    experiment.length = 15s;
    experiment.cluster.totem.timers.fast_exclusion = false;
    const auto timers = experiment.cluster.timers();
    const auto ring_changes = [&](std::uint32_t node, Duration at, Duration pause) {
        experiment.timeline = {
            {.kind = Incident::Kind::kFreeze, .at = at, .lasts = pause, .nodes = {node}}};
        return service_during(run_experiment(experiment), {0s, 15s}).ring_changes;
    };
    for (std::uint32_t step = 0; step < 24; ++step) {
        const Duration at = 1s + step * 40ms;
        EXPECT_EQ(ring_changes(step % 3, at, pause_survived(timers, rotation_of(experiment))), 0U);
        EXPECT_GT(ring_changes(step % 3, at, std::chrono::milliseconds{timers.token} + 1s), 0U);
    }
}

TEST(AskTimeouts, WithFastExclusionTheHarmlessPauseCostsNoMemberAndNoQuorum) {
    for (std::uint32_t step = 0; step < 48; ++step) {
        const std::uint32_t nodes = 2 + step / 24;
        Experiment experiment = lossy(nodes, 1ms, 0);
        experiment.workload = {.messages_per_second = 0, .writes_per_second = 0, .files = false};
        experiment.length = 15s;
        const Duration pause = pause_survived(experiment.cluster.timers(), rotation_of(experiment));
        experiment.timeline = {{.kind = Incident::Kind::kFreeze,
                                .at = 1s + step * 40ms,
                                .lasts = pause,
                                .nodes = {step % nodes}}};
        const auto whole = [nodes](const NodeState& state) {
            return state.quorate && state.members.size() == nodes;
        };
        EXPECT_EQ(time_without(run_experiment(experiment), {0, 1}, {0s, 15s}, whole), 0s) << step;
    }
}

TEST(AskReport, NamesStayText) {
    const std::string name = "</script><img src=x onerror=alert(1)><!--\x1b[2J\xC2\x9B\xFF";
    report::Answer answer;
    answer.title = name;
    answer.setup = answer.verdict = {name, name};
    answer.sections = {{name, name, {{name}, {{name}}}, {name}}};
    answer.figures = {{name, name}};
    answer.timeline =
        report::Timeline{name, 1, {{name, name, {{0, 1, {}, name}}, {}, {}}}, {{0, 1, name}}};
    answer.plots = {{.title = name, .series = {{name, {}}}, .marks = {{1, name}}}};
    for (const char* raw : {"<img", "\x1b", "\xC2\x9B"}) {
        EXPECT_EQ(report::to_html(answer, name).find(raw), std::string::npos) << raw;
    }
    EXPECT_EQ(report::to_text(answer).find_first_of("\x1b\x9B"), std::string::npos);
}

Duration unknown_after(std::uint64_t seed, Duration cut) {
    Neighbours neighbours(seed, 1, 2);
    Duration unknown{};
    for (Duration at{}; at < 120s; at += 10ms) {
        const bool whole = at < 10s || at >= 10s + cut;
        const bool known = neighbours.knows(totem::Instant{at}, {0, 0, 1}, [&] { return whole; });
        unknown += whole && !known ? 10ms : 0ms;
    }
    return unknown;
}

TEST(Neighbours, OnlyALongCutCostsTheAddressAndForAtMostASecond) {
    Duration sum{};
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
        EXPECT_EQ(unknown_after(seed, 1900ms), 0s);
        EXPECT_LE(unknown_after(seed, 60s), 1s);
        sum += unknown_after(seed, 60s);
    }
    EXPECT_GT(sum / 50, 300ms);
}

TEST(Neighbours, AfterALossOfCarrierTheHostWaitsForItsNextRequest) {
    Neighbours neighbours(1, 1, 2);
    const auto knows = [&](Duration at) {
        return neighbours.knows(totem::Instant{at}, {0, 0, 1}, [&] { return at >= 2200ms; });
    };
    neighbours.evict({}, {0, 0, 1});
    EXPECT_FALSE(knows(2100ms));
    EXPECT_FALSE(knows(2900ms));
    EXPECT_TRUE(knows(3s));
}

TEST(Workers, ResultsComeInOrderAndStopWhenAsked) {
    std::atomic<bool> second_done = false;
    std::vector<std::uint64_t> taken;
    run_in_order(1'000'000, 4, [&](std::uint64_t index) -> Finish {
        if (index == 0) {
            second_done.wait(false);
        } else if (index == 1) {
            second_done = true;
            second_done.notify_all();
        }
        return [&taken, index] {
            taken.push_back(index);
            return index < 499;
        };
    });
    std::vector<std::uint64_t> expected(500);
    std::ranges::iota(expected, 0U);
    EXPECT_EQ(taken, expected);
}

TEST(WorkerProcesses, ACrashEndsOnlyItsOwnWork) {
    const auto work = [](std::uint64_t index) {
        if (index == 1 || index == 2) {
            static_cast<void>(std::raise(SIGKILL));
        } else if (index == 4) {
            crash_if_worker({"check", "it has failed"});
        }
        return index == 5 ? std::string(1'000'000, 'x') : std::to_string(index);
    };
    const std::string killed = "crash: the simulator ended with signal 9";
    const std::vector<std::string> expected{
        "0", killed, killed, "3", "check: it has failed", std::string(1'000'000, 'x'), "6"};
    for (const unsigned jobs : {1U, 3U}) {
        std::vector<std::string> taken;
        const auto take = [&](std::uint64_t index, const WorkResult& result) {
            taken.push_back(result ? *result : result.error().kind + ": " + result.error().text);
            return index < 6;
        };
        EXPECT_EQ(run_in_processes(1'000'000, jobs, work, take).error_or(""), "");
        EXPECT_TRUE(taken == expected) << jobs;
    }
}

}  // namespace
}  // namespace sim::ask
