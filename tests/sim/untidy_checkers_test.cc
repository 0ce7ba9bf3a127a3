// The checkers of stale expected votes and of a dropped quorum device, each on a made-up history.
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "sim/checkers/config_convergence.h"
#include "sim/checkers/dropped_device.h"
#include "sim/checkers/two_sides.h"
#include "sim/model/quorum_rules.h"
#include "sim/trace/config_record.h"
#include "sim/trace/promise_record.h"

namespace sim::untidy_checkers_test {
namespace {

using namespace std::chrono_literals;
using Input = QuorumInput::Kind;

class MadeUpHistory : public ::testing::Test {
  public:
    [[nodiscard]] Where at(std::uint32_t node) const { return {Instant{now}, node, 1}; }
    // The members form a new ring.
    void form(Checker& checker, NodeMask members, std::uint32_t expected, bool quorate = true) {
        const RingId ring{NodeId{1}, rings += 4};
        const auto tell = [&](std::uint32_t node, bool synchronising) {
            if ((members & mask_of(node)) != 0) {
                checker.on(QuorumView{at(node), quorate, synchronising, ring, ring, members,
                                      expected, expected});
            }
        };
        for (const bool synchronising : {true, false}) {
            for (std::uint32_t node = 0; node < options.nodes; ++node) {
                tell(node, synchronising);
            }
        }
    }
    void boot(Checker& checker, std::uint32_t node, const ClusterConfig& file) const {
        checker.on(Failed{at(node)});
        checker.on(Started{at(node)});
        checker.on(ConfigLoaded{at(node), file});
    }
    [[nodiscard]] std::string property() const {
        return findings.first().value_or(Violation{}).property;
    }

    Options options;
    Findings findings;
    Duration now{};
    std::uint64_t rings = 0;
};

// Three nodes have met.
class StaleVotes : public MadeUpHistory {
  public:
    Checker& start(std::uint32_t expected_votes) {
        options.nodes = 3;
        options.quorum.expected_votes = expected_votes;
        Checker& checker = two_sides.emplace(findings, options);
        for (std::uint32_t node = 0; node < 3; ++node) {
            boot(checker, node, first_config(options));
        }
        form(checker, 0b111, 3);
        return checker;
    }

    std::optional<TwoSides> two_sides;
};

TEST_F(StaleVotes, GiveQuorumToANodeThatBootsAloneButNotToOneThatIsCutOff) {
    Checker& checker = start(1);
    form(checker, 0b110, 3);
    boot(checker, 0, first_config(options));
    form(checker, 0b001, 1);
    EXPECT_EQ(property(), "");
    form(checker, 0b111, 3);
    form(checker, 0b001, 1);
    EXPECT_EQ(property(), "Q2");
}

TEST_F(StaleVotes, ReturnWithAReloadOnlyIfAnAdministratorAsksForIt) {
    Checker& checker = start(1);
    const Fault reload{.kind = fault::Reload{0b001}};
    checker.on(FaultChanged{at(0), &reload, true});
    checker.on(ConfigLoaded{at(0), first_config(options), true});
    checker.on(FaultChanged{at(0), &reload, false});
    form(checker, 0b001, 1);
    EXPECT_EQ(property(), "");
    form(checker, 0b111, 3);
    checker.on(ConfigLoaded{at(0), first_config(options), true});
    form(checker, 0b001, 1);
    EXPECT_EQ(property(), "Q2");
}

// Node 1 has more votes than the file lists. Node 2 may lower the number in cmap, before node 1
// goes.
TEST_F(StaleVotes, InCmapMayWaitForAMemberWithMoreVotesThatIsNoMajority) {
    const auto verdict = [this](std::uint32_t votes, bool lowered, bool used_before = false) {
        findings = {};
        Checker& checker = start(0);
        checker.on(QuorumInput{at(0), Input::kOwnVotes, votes});
        form(checker, 0b111, votes + 2);
        ClusterConfig changed = first_config(options);
        changed.expected_in_cmap = 1;
        if (lowered) {
            checker.on(ConfigLoaded{at(1), changed, true});
        }
        if (used_before) {
            form(checker, 0b110, 3);
        }
        form(checker, 0b111, votes + 2);
        form(checker, 0b110, 3);
        return property();
    };
    EXPECT_EQ(verdict(2, true), "");
    EXPECT_EQ(verdict(2, false), "Q2");
    EXPECT_EQ(verdict(2, true, true), "Q2");
    EXPECT_EQ(verdict(3, true), "Q2");
}

TEST_F(StaleVotes, InCmapEndWhenAllNodesHaveMet) {
    Checker& checker = start(0);
    ClusterConfig changed = first_config(options);
    changed.expected_in_cmap = 1;
    form(checker, 0b001, 3, false);
    checker.on(QuorumInput{at(0), Input::kOverride, 1});
    checker.on(ConfigLoaded{at(0), changed, true});
    form(checker, 0b001, 1);
    form(checker, 0b111, 3);
    EXPECT_EQ(property(), "");
    form(checker, 0b001, 1);
    EXPECT_EQ(property(), "Q2");
}

TEST_F(StaleVotes, OfAHeavyNodeStayExpectedWhenItIsCutOff) {
    Checker& checker = start(0);
    checker.on(QuorumInput{at(0), Input::kOwnVotes, 3});
    form(checker, 0b111, 5);
    form(checker, 0b001, 5);
    EXPECT_EQ(property(), "");
    form(checker, 0b110, 3);
    EXPECT_EQ(property(), "Q2");
}

TEST_F(StaleVotes, ExcuseNoSecondSideOnceAReloadHasTakenThemBack) {
    Checker& checker = start(0);
    checker.on(QuorumInput{at(0), Input::kOwnVotes, 3});
    form(checker, 0b111, 5);
    checker.on(ConfigLoaded{at(0), first_config(options), true});
    form(checker, 0b111, 3);
    form(checker, 0b110, 3);
    form(checker, 0b001, 3);
    EXPECT_EQ(property(), "Q15");
}

// Nodes 1 and 2 have a device, and node 1 removes it.
class DeviceRemoval : public MadeUpHistory {
  public:
    Checker& start(std::uint32_t nodes = 2) {
        options.nodes = nodes;
        options.quorum.device_votes = 1;
        before = after = first_config(options);
        after.version = 2;
        after.edit = 1;
        after.device_votes = 0;
        after.device_removed = true;
        Checker& checker = dropped.emplace(findings, options);
        for (std::uint32_t node = 0; node < nodes; ++node) {
            boot(checker, node, before);
        }
        form(checker, all_nodes(nodes), nodes + 1);
        return checker;
    }
    void remove(Checker& checker, bool others_off) {
        form(checker, 0b01, before.total());
        checker.on(QuorumInput{at(0), Input::kRivalEdit, 2});
        checker.on(ConfigStep{at(0), ConfigStep::Kind::kWritten, after, before});
        checker.on(ConfigLoaded{at(0), after, true});
        if (others_off) {
            checker.on(QuorumInput{at(0), Input::kDeviceRemoved, 1});
        }
    }
    void fetch(Checker& checker, const ClusterConfig& file) const {
        checker.on(ConfigStep{at(1), ConfigStep::Kind::kFetched, file, before});
    }

    ClusterConfig before;
    ClusterConfig after;
    std::optional<DroppedDevice> dropped;
    std::optional<ConfigConvergence> convergence;
};

TEST_F(DeviceRemoval, ExcusesACommandOnlyIfTheOtherNodeRan) {
    start();
    options.files.on = true;
    for (const bool others_off : {false, true}) {
        Checker& checker = convergence.emplace(findings, options);
        remove(checker, others_off);
        checker.on(QuorumInput{at(0), Input::kRemedy, 1});
        EXPECT_EQ(property(), others_off ? "K3" : "");
    }
}

TEST_F(DeviceRemoval, IsNotUndone) {
    Checker& checker = start();
    remove(checker, true);
    checker.on(Settled{at(0), 0b11, false});
    EXPECT_EQ(property(), "");
    boot(checker, 0, before);
    checker.on(Settled{at(0), 0b11, false});
    EXPECT_EQ(property(), "K1");
}

TEST_F(DeviceRemoval, LeavesTheReturningNodeNoLastingQuorum) {
    Checker& checker = start();
    remove(checker, true);
    boot(checker, 1, before);
    form(checker, 0b10, 3);
    EXPECT_EQ(property(), "");
    checker.on(QuorumInput{at(1), Input::kRemedy, 3});
    EXPECT_EQ(property(), "Q15");
}

TEST_F(DeviceRemoval, IsTheOnlyFileThatARingWithTheDevicesVoteTakes) {
    Checker& checker = start();
    remove(checker, true);
    boot(checker, 1, before);
    form(checker, 0b10, 3);
    fetch(checker, after);
    EXPECT_EQ(property(), "");
    ClusterConfig other = before;
    other.edit = 2;
    checker.on(ConfigStep{at(0), ConfigStep::Kind::kWritten, other, before});
    fetch(checker, other);
    EXPECT_EQ(property(), "K8");
}

TEST_F(DeviceRemoval, IsNotTakenByAMajorityOfTheNodes) {
    Checker& checker = start(3);
    remove(checker, false);
    form(checker, 0b110, 4);
    fetch(checker, after);
    EXPECT_EQ(property(), "K8");
}

TEST_F(DeviceRemoval, CostsARingThatHasWorkedAllAlongNoQuorum) {
    Checker& checker = start();
    form(checker, 0b10, 3);
    const RingId ring{NodeId{1}, rings};
    remove(checker, false);
    now = 1h;
    checker.on(QuorumView{at(1), false, false, ring, ring, 0b10, 3, 3});
    checker.on(QuorumInput{at(1), Input::kRemedy, 3});
    EXPECT_EQ(property(), "K2");
}

TEST_F(DeviceRemoval, MayCostQuorumAfterALongLossButNotAfterAShortOne) {
    for (const Duration loss : {70s, 10s}) {
        Checker& checker = start();
        form(checker, 0b10, 3, false);
        now += loss;
        form(checker, 0b10, 3);
        const RingId ring{NodeId{1}, rings};
        remove(checker, false);
        now += 1h;
        checker.on(QuorumView{at(1), false, false, ring, ring, 0b10, 3, 3});
        checker.on(QuorumInput{at(1), Input::kRemedy, 3});
        EXPECT_EQ(property(), loss < 60s ? "K2" : "");
    }
}

}  // namespace
}  // namespace sim::untidy_checkers_test
