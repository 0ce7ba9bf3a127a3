// The checkers of the steps of a change of corosync.conf, each on a made-up history.
#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "sim/checkers/booting_keepers.h"
#include "sim/checkers/config_convergence.h"
#include "sim/checkers/config_installs.h"
#include "sim/checkers/config_reloads.h"
#include "sim/cluster/plan_check.h"
#include "sim/trace/config_record.h"
#include "sim/trace/promise_record.h"
#include "sim/world/confirmation_check.h"

namespace sim::config_checkers_test {
namespace {

using namespace std::chrono_literals;
namespace change = reconfig::change;
using Input = QuorumInput::Kind;
using Step = ConfigStep::Kind;

// Of three nodes. Node 1 has `votes`, and is the keeper if they are several.
ClusterConfig file(std::uint32_t version, std::uint32_t votes) {
    ClusterConfig config{version, 0b111, {}};
    config.votes.give(0, votes);
    config.keepers = votes > 1 ? 0b001 : 0;
    config.edit = version;
    return config;
}

class Steps : public ::testing::Test {
  public:
    [[nodiscard]] Where at(std::uint32_t node) const { return {Instant{now}, node, 1}; }
    [[nodiscard]] QuorumView view(std::uint32_t node, NodeMask members, std::uint32_t expected,
                                  bool quorate) const {
        const RingId ring{NodeId{1}, static_cast<std::uint64_t>(members)};
        return {at(node), quorate, false, ring, ring, members, expected, expected};
    }
    [[nodiscard]] std::string property() const {
        return findings.first().value_or(Violation{}).property;
    }

    Duration now{};
    Findings findings;
    Options options = [] {
        Options three;
        three.nodes = 3;
        three.profile = "config-sleep-files";
        three.layer = Layer::kStack;
        return three;
    }();
};

class Reloads : public Steps {
  public:
    // Nodes 1 and 2 form a ring.
    void form(const ClusterConfig& first, const ClusterConfig& next) {
        for (const std::uint32_t node : {0U, 1U}) {
            checker.on(ConfigLoaded{at(node), first});
            checker.on(view(node, 0b011, first.total(), true));
        }
        checker.on(ConfigStep{at(0), Step::kWritten, next, first});
        checker.on(ConfigLoaded{at(1), next, true});
    }

    ConfigReloads checker{findings, options};
};

TEST_F(Reloads, CostNoQuorumThatBothFilesGive) {
    form(file(1, 1), file(2, 2));
    checker.on(view(1, 0b011, 4, true));
    EXPECT_EQ(property(), "");
    checker.on(view(1, 0b011, 4, false));
    EXPECT_EQ(property(), "K7");
}

TEST_F(Reloads, WaitForAMemberOnlyForTenSeconds) {
    form(file(1, 1), file(2, 2));
    now = 10s;
    checker.on(view(1, 0b011, 4, false));
    EXPECT_EQ(property(), "");
}

TEST_F(Reloads, CostNoQuorumOnceTheMemberThatGainsVotesHasLoadedThem) {
    form(file(1, 1), file(2, 2));
    checker.on(ConfigLoaded{at(0), file(2, 2), true});
    now = 10s;
    checker.on(view(1, 0b011, 4, false));
    EXPECT_EQ(property(), "K7");
}

TEST_F(Reloads, LeaveNoOldVotesAgainstTheNewSum) {
    form(file(1, 2), file(2, 1));
    checker.on(view(1, 0b011, 3, true));
    EXPECT_EQ(property(), "");
    checker.on(view(0, 0b011, 3, true));
    EXPECT_EQ(property(), "K7");
}

TEST_F(Reloads, GiveNoQuorumThatNoFileGives) {
    form(file(1, 2), file(2, 1));
    checker.on(view(0, 0b001, 3, true));
    EXPECT_EQ(property(), "K7");
}

class Installs : public Steps {
  public:
    // Node 1 writes the file, and `disks` store it.
    void write_and_install(NodeMask disks) {
        constexpr std::string_view kText = "the file";
        const auto wish = std::make_shared<FileWish>();
        const auto bytes = std::as_bytes(std::span(kText));
        wish->name = "corosync.conf";
        wish->data.assign(bytes.begin(), bytes.end());
        const FileAsked asked{at(0), kTickets, wish};
        ledger.on(asked);
        checker.on(asked);
        cfs::Record record;
        record.position = {1, 1};
        record.kind = 1;
        record.time = kTickets;
        ledger.on(FileApplied{at(0), {}, &record});
        for (std::uint32_t node = 0; node < 3; ++node) {
            if ((disks & mask_of(node)) != 0) {
                ledger.on(FileStored{at(node), {record.position, record.state}, 1});
            }
        }
        checker.on(ConfigStep{.where = at(0), .kind = Step::kInstalled, .text = kText});
    }

    FileLedger ledger{3, {}};
    ConfigInstalls checker{findings, ledger, 3};
};

TEST_F(Installs, MayFollowAQuorumOfDisks) {
    write_and_install(0b110);
    EXPECT_EQ(property(), "");
}

TEST_F(Installs, NeedAQuorumOfDisks) {
    write_and_install(0b001);
    EXPECT_EQ(property(), "K8");
}

TEST_F(Installs, NeverGoBack) {
    checker.on(ConfigStep{at(0), Step::kInstalled, file(2, 1), file(3, 1)});
    EXPECT_EQ(property(), "K8");
}

TEST_F(Installs, BringAMajorityNoFileFromOutside) {
    checker.on(ConfigLoaded{at(0), file(1, 1)});
    checker.on(ConfigLoaded{at(2), file(2, 1)});
    checker.on(view(0, 0b101, 3, true));
    checker.on(ConfigStep{at(0), Step::kFetched, file(2, 1), file(1, 1)});
    EXPECT_EQ(property(), "");
    checker.on(view(0, 0b011, 3, true));
    checker.on(ConfigStep{at(0), Step::kFetched, file(2, 1), file(1, 1)});
    EXPECT_EQ(property(), "K8");
}

TEST_F(Installs, SaveADiscardedEdit) {
    checker.on(ConfigStep{at(0), Step::kWritten, file(2, 1), file(1, 1), true});
    checker.on(ConfigStep{at(1), Step::kWritten, file(3, 1), file(2, 1)});
    checker.on(ConfigStep{at(2), Step::kWritten, file(4, 1), file(1, 1)});
    checker.on(ConfigLoaded{at(0), file(2, 1)});
    checker.on(ConfigStep{at(0), Step::kFetched, file(3, 1), file(2, 1)});
    checker.on(ConfigStep{at(0), Step::kFetched, file(4, 1), file(2, 1), false, true});
    EXPECT_EQ(property(), "");
    checker.on(ConfigStep{at(0), Step::kFetched, file(4, 1), file(2, 1)});
    EXPECT_EQ(property(), "K8");
}

TEST_F(Installs, NeedNoCopyOfAnEditThatCfsdHasReplacedOnTheWayToThatFile) {
    checker.on(ConfigStep{at(0), Step::kWritten, file(2, 1), file(1, 1), true});
    checker.on(ConfigStep{at(2), Step::kWritten, file(4, 1), file(1, 1)});
    checker.on(ConfigLoaded{at(1), file(2, 1)});
    checker.on(ConfigStep{at(0), Step::kInstalled, file(4, 1), file(2, 1)});
    checker.on(ConfigStep{at(1), Step::kFetched, file(4, 1), file(2, 1)});
    checker.on(ConfigStep{at(0), Step::kWritten, file(5, 1), file(4, 1)});
    checker.on(ConfigStep{at(1), Step::kFetched, file(5, 1), file(2, 1)});
    EXPECT_EQ(property(), "");
    checker.on(ConfigStep{at(2), Step::kWritten, file(6, 1), file(1, 1)});
    checker.on(ConfigStep{at(1), Step::kFetched, file(6, 1), file(2, 1)});
    EXPECT_EQ(property(), "K8");
}

class Keepers : public Steps {
  public:
    // Node 2 runs `other`, and node 1 boots behind a port that forwards after `late`.
    void boot_beside(const ClusterConfig& other, Duration late) {
        const Fault port{.kind = fault::Cut{{0b001, 0b110}, true}};
        checker.on(FaultChanged{at(0), &port, true});
        checker.on(ConfigLoaded{at(1), file(5, 4)});
        checker.on(ConfigLoaded{at(1), other, true});
        checker.on(QuorumInput{at(1), Input::kConfirmed, other.version});
        checker.on(view(1, 0b110, other.total(), other.keepers == 0));
        now = 1s;
        checker.on(ConfigLoaded{at(0), file(5, 4)});
        checker.on(ConfigStep{at(0), Step::kBooted, file(5, 4)});
        if (late < 60s) {
            now += late;
            checker.on(FaultChanged{at(0), &port, false});
        }
    }
    std::string after_gain(Duration later, NodeMask members = 0b001) {
        now += later;
        checker.on(view(0, members, 6, true));
        return property();
    }
    static ClusterConfig forced() {
        ClusterConfig config = file(6, 1);
        config.rival = true;
        return config;
    }

    BootingKeepers checker{findings, 3};
};

TEST_F(Keepers, WaitForALatePort) {
    boot_beside(file(9, 1), 60s);
    EXPECT_EQ(after_gain(29s), "K9");
}

TEST_F(Keepers, StopWaitingAfterThirtySeconds) {
    boot_beside(file(9, 1), 60s);
    EXPECT_EQ(after_gain(30s), "");
}

TEST_F(Keepers, StopWaitingInARingWithAnotherNode) {
    boot_beside(file(5, 4), 4s);
    EXPECT_EQ(after_gain(1s, 0b011), "");
}

TEST_F(Keepers, JoinTheNodesThatTheyHear) {
    boot_beside(file(5, 4), 4s);
    EXPECT_EQ(after_gain(1s), "K9");
}

TEST_F(Keepers, GainNoQuorumBesideALaterFile) {
    boot_beside(file(9, 1), 4s);
    EXPECT_EQ(after_gain(1s), "K9");
}

TEST_F(Keepers, GainNoQuorumBesideOverriddenSleepers) {
    boot_beside(forced(), 4s);
    EXPECT_EQ(after_gain(40s), "K9");
}

TEST_F(Keepers, GiveUpTheirFilesToOverriddenSleepers) {
    boot_beside(forced(), 4s);
    ConfigStep copy{.where = at(0), .kind = Step::kCopied, .file = forced(), .drops_files = true};
    checker.on(copy);
    EXPECT_EQ(property(), "");
    copy.drops_files = false;
    checker.on(copy);
    EXPECT_EQ(property(), "K9");
}

TEST_F(Steps, SleepingNeedsNoChoiceOfFilesWithoutAnOverride) {
    ConfigConvergence overridden(findings, options);
    overridden.on(QuorumInput{at(0), Input::kOverride, 1});
    overridden.on(FileSideChosen{at(0)});
    EXPECT_EQ(property(), "");
    ConfigConvergence plain(findings, options);
    plain.on(FileSideChosen{at(0)});
    EXPECT_EQ(property(), "K3");
}

TEST_F(Steps, AWakeIsRepeatedOnlyAfterAChoiceOfFiles) {
    constexpr std::uint32_t kWake = 5;
    options.quorum.device_votes = 1;
    ConfigConvergence chosen(findings, options);
    chosen.on(FileSideChosen{at(0)});
    chosen.on(QuorumInput{at(0), Input::kRemedy, kWake});
    EXPECT_EQ(property(), "");
    ConfigConvergence plain(findings, options);
    plain.on(QuorumInput{at(0), Input::kRemedy, kWake});
    EXPECT_EQ(property(), "K3");
}

TEST_F(Steps, HalfOfTheVotesConfirmNoFileUnderAnOverride) {
    for (const std::uint32_t expected : {4U, 2U}) {
        std::string running = "old";
        ConfirmationCheck check(
            findings, 3, [&](std::uint32_t node) { return node == 0 ? running : "old"; },
            [&](std::uint32_t /*node*/) { return running; });
        for (const std::uint32_t version : {1U, 2U}) {
            check.on(ConfigLoaded{at(0), file(version, 2), version == 2});
            check.on(QuorumInput{at(0), Input::kConfirmed, version});
            check.on(view(0, expected == 4 ? 0b111 : 0b001, expected, true));
            running = "new";
        }
        EXPECT_EQ(property(), expected == 4 ? "" : "K4");
    }
}

TEST_F(Steps, AFileThatAllNodesRunIsConfirmed) {
    std::string third = "file";
    ConfirmationCheck check(
        findings, 3, [](std::uint32_t /*node*/) { return "file"; },
        [&](std::uint32_t node) { return node == 2 ? third : "file"; });
    check.on(ConfigLoaded{at(0), file(1, 1)});
    check.on(Settled{at(0), 0b111, true});
    EXPECT_EQ(property(), "");
    third.clear();
    check.on(Settled{at(0), 0b111, true});
    EXPECT_EQ(property(), "K4");
}

TEST(Plans, WaitForTheMembersAndTheirReplicas) {
    PlanTruth truth{.from = file(1, 1), .to = file(1, 2), .members = 0b111, .stored = 0b111};
    truth.behind = 0b100;
    EXPECT_FALSE(wrong_decision(change::Write{}, truth));
    truth.outdated = 0b100;
    EXPECT_FALSE(wrong_decision(change::Done{}, truth));
    truth.behind = 0b011;
    EXPECT_TRUE(wrong_decision(change::Write{}, truth));
    EXPECT_TRUE(wrong_decision(change::Done{}, truth));
    truth.behind = 0;
    EXPECT_FALSE(wrong_decision(change::Write{}, truth));
    truth.to.listed = 0b1111;
    EXPECT_TRUE(wrong_decision(change::Write{}, truth));
}

TEST(Plans, OverrideOnlyRemovedNodes) {
    PlanTruth truth{.from = file(1, 1), .to = {1, 0b001, {}}, .members = 0b001};
    EXPECT_FALSE(wrong_decision(change::SetExpected{1}, truth));
    truth.to.listed = 0b011;
    EXPECT_TRUE(wrong_decision(change::SetExpected{1}, truth));
}

TEST(Plans, EachConditionOfAStepOfSleepingCounts) {
    const PlanTruth sound{.from = file(1, 2), .to = file(1, 3), .members = 0b111, .stored = 0b011};
    EXPECT_FALSE(wrong_sleep_step(sound));
    const auto slips = std::to_array<void (*)(PlanTruth&)>({
        [](PlanTruth& truth) { truth.to = file(1, 4); },
        [](PlanTruth& truth) { truth.to.keepers = 0; },
        [](PlanTruth& truth) { truth.stored = 0b001; },
        [](PlanTruth& truth) { truth.outdated = 0b100; },
        [](PlanTruth& truth) { truth.overridden = true; },
        [](PlanTruth& truth) { truth.epoch_open = false; },
        [](PlanTruth& truth) { truth.behind = 0b001; },
        [](PlanTruth& truth) { truth.to.asleep = 0b001; },
        [](PlanTruth& truth) { truth.from.asleep = truth.behind = 0b100; },
        [](PlanTruth& truth) {
            truth.to = file(1, 1);
            truth.from.asleep = truth.to.asleep = 0b110;
        },
    });
    for (const auto& slip : slips) {
        PlanTruth truth = sound;
        slip(truth);
        EXPECT_TRUE(wrong_sleep_step(truth)) << &slip - slips.data();
    }
}

TEST(Plans, SleepingEndsWithTheFewestExtraVotesOnTheKeepersDisk) {
    for (const std::uint32_t votes : {2U, 3U, 4U, 5U}) {
        PlanTruth truth{.from = file(1, votes), .stored = 0b001};
        truth.from.asleep = 0b110;
        EXPECT_EQ(wrong_sleep_result(truth, 0b100) == nullptr, votes == 4) << votes;
        truth.stored = 0b110;
        EXPECT_TRUE(wrong_sleep_result(truth, 0b100));
    }
}

}  // namespace
}  // namespace sim::config_checkers_test
