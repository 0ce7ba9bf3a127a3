// Changes of corosync.conf beside an unwell node, in whole runs, and the checker that judges them.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim/checkers/config_convergence.h"
#include "sim/model/quorum_rules.h"
#include "sim/model/untidy_faults.h"
#include "sim/trace/config_record.h"
#include "sim/world/world.h"

namespace sim::config_test {
namespace {

using namespace std::chrono_literals;
using Edit = fault::EditByHand::Edit;
using Kind = QuorumInput::Kind;

constexpr NodeMask kNode3 = 0b00100;
constexpr NodeMask kNode4 = 0b01000;
constexpr NodeMask kNode5 = 0b10000;

class Files : public Checker {
  public:
    explicit Files(Findings& findings) : Checker("files", findings) {}

    using Checker::on;
    void on(const ConfigLoaded& event) override { loaded.at(event.where.node) = event; }
    void on(const QuorumInput& event) override {
        // A removed node that is switched on again is told to leave.
        constexpr auto kLeave =
            static_cast<std::uint32_t>(reconfig::rejoin::Remedy::Action::kLeave);
        commands += event.kind == Kind::kRemedy && event.value != kLeave ? 1 : 0;
        fetched |= event.kind == Kind::kFetched ? mask_of(event.where.node) : 0;
    }

    void on(const QuorumView& event) override {
        if (event.where.node == 0 && !event.synchronising && event.where.at < Instant{60s}) {
            losses += std::exchange(quorate, event.quorate) && !event.quorate ? 1 : 0;
        }
    }

    std::vector<ConfigLoaded> loaded{5};
    bool quorate = false;  // node 1
    int losses = 0;        // of its quorum, in the first minute
    int commands = 0;
    NodeMask fetched = 0;
};

class ConfigChange : public ::testing::Test {
  public:
    // Returns the node list that node 3 ends with.
    NodeMask run(NodeMask unlisted, const Schedule& schedule) {
        Options options = draw_options(1, 5, 60s, "config-files", Layer::kStack);
        options.votes = {};
        options.two_node = options.wait_for_all = false;
        options.quorum = {};
        options.quorum.unlisted = unlisted;
        options.sends_config = true;
        options.loss_per_mille = 0;
        World world(options, schedule);
        const auto& files = world.recorder().add_checker<Files>();
        const Outcome outcome = world.run();
        EXPECT_EQ(outcome.violation.value_or(Violation{}).evidence, "");
        commands = files.commands;
        fetched = files.fetched;
        last = files.loaded.at(2).config;
        return last.listed;
    }
    static Fault cut_3(Duration lasts) { return {3s, lasts, fault::Cut{{kNode3, 0b11011}, true}}; }
    static Schedule edit_on_3(Edit edit) {
        return {cut_3(15s),
                {7s, {}, fault::Expect{kNode3, 1}},
                {9s, {}, fault::EditByHand{kNode3, edit, 0b00001}}};
    }

    int commands = 0;
    NodeMask fetched = 0;
    ClusterConfig last;
};

TEST(Sleeping, NoStepCostsTheKeeperItsQuorum) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
    const std::uint64_t seeds = std::getenv("QUORATE_FULL") != nullptr ? 4 : 2;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        Options options = draw_options(seed, 5, 120s, "config-sleep-files", Layer::kStack);
        options.votes = {};
        options.loss_per_mille = 0;
        World world(options, {{5s, 35s, fault::Sleep{0b11110}}});
        const auto& files = world.recorder().add_checker<Files>();
        EXPECT_EQ(world.run().violation.value_or(Violation{}).evidence, "");
        EXPECT_GE(files.loaded.at(0).config.version, 14U);
        EXPECT_EQ(files.losses, 0) << seed;
    }
}

TEST_F(ConfigChange, ANodeThatWasCutOffDuringARemovalCatchesUp) {
    EXPECT_EQ(run(0, {cut_3(15s), {7s, 10s, fault::RemoveNode{kNode5}}}), 0b01111U);
    EXPECT_EQ(fetched, kNode3);
    EXPECT_EQ(commands, 0);
}

TEST_F(ConfigChange, ANodeJoinsBesideAStoppedCfsdOrAFullDisk) {
    for (const FaultKind& trouble :
         {FaultKind{fault::ClientCrash{kNode3, kCfsd}}, FaultKind{fault::DiskFull{kNode3}}}) {
        EXPECT_EQ(run(kNode4 | kNode5, {{3s, 20s, trouble}, {7s, 10s, fault::AddNode{kNode4}}}),
                  0b01111U);
        EXPECT_EQ(fetched, kNode3);
        EXPECT_EQ(commands, 0);
    }
}

TEST_F(ConfigChange, AnEditUnderAnOverrideGivesWayToTheMajoritys) {
    Schedule schedule = edit_on_3(Edit::kListing);
    schedule.push_back({9s, 8s, fault::AddNode{kNode4}});
    EXPECT_EQ(run(kNode4 | kNode5, schedule), 0b01111U);
    EXPECT_EQ(fetched, kNode3);
    EXPECT_EQ(commands, 0);
}

TEST_F(ConfigChange, OtherVotesUnderAnOverrideGiveWayWithoutACommand) {
    EXPECT_EQ(run(kNode4 | kNode5, edit_on_3(Edit::kVote)), 0b00111U);
    EXPECT_EQ(last.total(), 3U);
    EXPECT_EQ(commands, 0);
}

class ConfigChecker : public ::testing::Test {
  public:
    static Where at(Duration time) { return {Instant{time}, 0, 1}; }
    void ring(Duration time, NodeMask members) {
        Configured event;
        event.where = at(time);
        event.regular = true;
        event.members = members;
        checker.on(event);
        checker.on(QuorumView{at(time), true, false, {}, {}, members});
    }
    [[nodiscard]] std::string property() const {
        return findings.first().value_or(Violation{}).property;
    }

    Findings findings;
    Options options = [] {
        Options drawn = draw_options(1, 3, 60s, "config", Layer::kStack);
        drawn.sends_config = true;
        return drawn;
    }();
    ConfigConvergence checker{findings, options};
};

TEST_F(ConfigChecker, AQuorateRingMayOnlyGrowOnceFaultsAreOver) {
    ring(1s, 0b011);
    ring(100s, 0b011);
    checker.on(QuorumInput{at(101s), Kind::kFaultsEnd});
    ring(200s, 0b111);
    EXPECT_EQ(property(), "");
    ring(300s, 0b111);
    EXPECT_EQ(property(), "K2");
}

TEST_F(ConfigChecker, ACommandNeedsAReason) {
    checker.on(QuorumInput{at(1s), Kind::kRemedy, 1});
    EXPECT_EQ(property(), "K3");
}

// Edit 1 has no majority, edit 2 builds on it, and edit 3 does not. All nodes confirm `confirmed`.
std::string verdict_on_overruling(std::uint32_t confirmed, std::uint32_t in_tree, int commands,
                                  bool torn = false) {
    Findings findings;
    Options options = draw_options(1, 3, 60s, "config-files", Layer::kStack);
    options.sends_config = true;
    ConfigConvergence checker{findings, options};
    const auto file = [&options](std::uint32_t edit) {
        ClusterConfig config = first_config(options);
        config.version = 2;
        config.edit = edit;
        return config;
    };
    const Where where{Instant{1s}, 0, 1};
    checker.on(QuorumInput{where, Kind::kRivalEdit, 2});
    checker.on(ConfigStep{where, ConfigStep::Kind::kWritten, file(1), file(0)});
    checker.on(ConfigStep{where, ConfigStep::Kind::kWritten, file(2), file(1)});
    checker.on(ConfigStep{where, ConfigStep::Kind::kWritten, file(3), file(0)});
    for (std::uint32_t node = 0; node < 3; ++node) {
        checker.on(ConfigLoaded{.where = {Instant{1s}, node, 1}, .config = file(confirmed)});
        checker.on(QuorumInput{{Instant{1s}, node, 1}, Kind::kConfirmed, 2});
    }
    ClusterConfig overruled = file(in_tree);
    overruled.listed = torn ? 0 : overruled.listed;
    checker.on(ConfigStep{where, ConfigStep::Kind::kOverruled, overruled});
    for (int command = 0; command < commands; ++command) {
        checker.on(QuorumInput{where, Kind::kRemedy, 1});
    }
    return findings.first().value_or(Violation{}).property;
}

TEST(ConfigCheckerWithFiles, ATornFileInTheTreeExcusesOneCommand) {
    EXPECT_EQ(verdict_on_overruling(1, 3, 1, true), "");
    EXPECT_EQ(verdict_on_overruling(1, 3, 2, true), "K3");
    EXPECT_EQ(verdict_on_overruling(1, 3, 1, false), "K3");
}

TEST(ConfigCheckerWithFiles, OnlyAnUnconfirmedRivalInTheTreeExcusesOneCommand) {
    EXPECT_EQ(verdict_on_overruling(3, 1, 1), "");
    EXPECT_EQ(verdict_on_overruling(3, 2, 1), "");
    EXPECT_EQ(verdict_on_overruling(3, 2, 2), "K3");
    EXPECT_EQ(verdict_on_overruling(3, 0, 1), "K3");
    EXPECT_EQ(verdict_on_overruling(1, 2, 1), "K3");
}

TEST(ConfigFilesProfile, NeverWaitsForAVoteThatNoNodeHas) {
    int too_high = 0;
    for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
        Options options = draw_options(seed, 4, 60s, "config-files", Layer::kStack);
        draw_untidy_options(options);
        if (options.quorum.expected_votes > first_config(options).total()) {
            too_high += options.two_node ? 1 : 0;
            EXPECT_FALSE(waits_for_all(options)) << seed;
        }
    }
    EXPECT_GT(too_high, 0);
}

TEST_F(ConfigChecker, ADifferenceNeedsACommandThatEndsIt) {
    checker.on(QuorumInput{at(1s), Kind::kRivalEdit, 2});
    checker.on(QuorumInput{at(2s), Kind::kRemedy, 1});
    checker.on(QuorumInput{at(3s), Kind::kNoRemedy});
    EXPECT_EQ(property(), "");
    checker.on(QuorumInput{at(4s), Kind::kNoRemedy});
    EXPECT_EQ(property(), "K1");
}

}  // namespace
}  // namespace sim::config_test
