// Quarantine of a peer whose contact keeps breaking.
#include <algorithm>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/link/contact_ring.h"

namespace link_test {
namespace {

// Node 3 is far away. The ring gets no work done unless a test sets `serves`.
class QuarantineTest : public ::testing::Test {
  public:
    QuarantineTest() {
        for (const unsigned node : {1U, 2U, 3U}) {
            ring.at(node).quorum = 2;
        }
        pass(kTimeout, nothing);
    }

    void pass(Duration time, const std::function<bool(const Packet&)>& drops) {
        ring.delay_of = [drops](const Packet& p) {
            const Duration delay = p.from == 3 || p.to == 3 ? kTimeout / 50 : Fabric::kDelay;
            return drops(p) ? std::nullopt : std::optional(delay);
        };
        for (Duration left = time; left > 0s; left -= 100ms) {
            ring.run(std::min<Duration>(left, 100ms));
            for (const unsigned node : {1U, 2U, 3U}) {
                ring.at(node).layer->on_token(ring.now(), {serves, {}, {}});
            }
        }
    }
    // Just too short for fast exclusion.
    void break_line(Duration up = kTimeout * 4 / 10) {
        pass(kTimeout * 9 / 10, between(3, {1, 2}));
        pass(up, nothing);
    }
    void flap(Duration time) {
        for (const Instant end = ring.now() + time; ring.now() < end;) {
            break_line();
        }
    }
    void restart(int times, Duration up) {
        for (int time = 0; time < times; ++time) {
            ring.restart(3);
            pass(up, nothing);
        }
    }
    void starve() {
        flap(16s);
        ASSERT_TRUE(quarantined_by(1) && quarantined_by(2));
    }
    bool admitted() {
        ring.at(1).frames.clear();
        ring.send(3, 0, ring.data(1));
        ring.run(kTimeout / 40);
        return !ring.at(1).frames.empty();
    }
    bool quarantined_by(unsigned node) {
        return ring.at(node).layer->contacts().peers.back().withdrawal ==
               totem::link::Withdrawal::kQuarantined;
    }
    bool ever_quarantined(unsigned node) {
        return std::ranges::any_of(ring.at(node).traces, [node](const totem::Trace& trace) {
            return trace.kind == TraceKind::kWithdrawn && trace.peer != NodeId{node};
        });
    }
    // What `node` has traced about itself: 1 for the start of a quarantine, and 0 for its end.
    std::vector<int> own_quarantines(unsigned node) {
        std::vector<int> changes;
        for (const totem::Trace& trace : ring.at(node).traces) {
            if (trace.kind == TraceKind::kWithdrawn && trace.peer == NodeId{node}) {
                changes.push_back(trace.a != 0 ? 1 : 0);
            }
        }
        return changes;
    }

    bool serves = false;
    Ring ring{3};
};

TEST_F(QuarantineTest, BeginsWhenTheRingStarvesAndEndsWhenContactIsSteady) {
    flap(11s);
    EXPECT_TRUE(admitted());
    EXPECT_TRUE(ring.undisturbed());
    flap(5s);
    EXPECT_FALSE(admitted());
    EXPECT_EQ(ring.excluded(1), Nodes{3});
    serves = true;
    pass(9s, nothing);
    EXPECT_FALSE(admitted());
    pass(2s, nothing);
    EXPECT_TRUE(admitted());
    EXPECT_FALSE(ever_quarantined(3));
}

TEST_F(QuarantineTest, SparesAPeerWhileTheRingServes) {
    serves = true;
    flap(60s);
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, LeavesASingleBreakToTheTimers) {
    pass(20s, nothing);
    pass(8s, between(3, {1, 2}));
    pass(1s, nothing);
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, SparesAPeerWhoseBreaksAddUpToLittle) {
    pass(20s, nothing);
    flap(3s);
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, EndsLaterIfTheRingStarvesWithoutThePeerToo) {
    starve();
    pass(20s, nothing);
    EXPECT_FALSE(admitted());
    pass(6s, nothing);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, LastsWhileNoReturnIsLongEnoughForATry) {
    starve();
    serves = true;
    for (int time = 0; time < 20; ++time) {
        break_line(700ms);
        EXPECT_FALSE(admitted());
    }
    break_line(1600ms);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, EndsDuringAnOutageIfTheLastReturnWasLongEnough) {
    starve();
    serves = true;
    break_line(6s);
    EXPECT_TRUE(quarantined_by(1) && quarantined_by(2));
    pass(4500ms, between(3, {1, 2}));
    EXPECT_FALSE(quarantined_by(1) || quarantined_by(2));
}

TEST_F(QuarantineTest, GivesNoTryWhileTheOthersDoNotServe) {
    starve();
    serves = true;
    pass(1s, nothing);
    serves = false;
    pass(15s, nothing);
    EXPECT_FALSE(admitted());
    serves = true;
    pass(1s, nothing);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, GivesNoTryAfterAWaitThatTheOthersCannotAfford) {
    starve();
    flap(20s);
    serves = true;
    for (int time = 0; time < 5; ++time) {
        break_line(20s);
        EXPECT_FALSE(admitted());
    }
    pass(6s, nothing);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, BeginsAgainIfTheTryStarvesTheRing) {
    starve();
    serves = true;
    pass(11s, nothing);
    ASSERT_TRUE(admitted());
    serves = false;
    starve();
}

TEST_F(QuarantineTest, IsKnownToTheQuarantinedNodeAlsoDuringItsBreaks) {
    starve();
    serves = true;
    flap(5s);
    EXPECT_EQ(own_quarantines(3), std::vector{1});
    pass(11s, nothing);
    EXPECT_EQ(own_quarantines(3), (std::vector{1, 0}));
    EXPECT_TRUE(own_quarantines(1).empty());
}

TEST_F(QuarantineTest, IsForgottenIfTheNodeStaysCutOff) {
    starve();
    pass(11 * kTimeout, between(3, {1, 2}));
    EXPECT_EQ(own_quarantines(3), (std::vector{1, 0}));
    EXPECT_FALSE(quarantined_by(1));
}

TEST_F(QuarantineTest, IsSharedByTheSteadyNodes) {
    ring.at(1).quorum = 3;  // so only node 2 blames the breaks on node 3
    flap(16s);
    ring.at(1).quorum = 2;
    serves = true;
    EXPECT_FALSE(admitted());
    pass(11s, nothing);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, SparesAPeerWhoseRoundTripSuddenlyGrows) {
    ring.delay_of = [](const Packet& p) {
        return std::optional<Duration>(p.from == 3 || p.to == 3 ? kTimeout * 4 / 10
                                                                : Fabric::kDelay);
    };
    ring.run(20 * kTimeout);
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, TakesARoundTripOfSecondsForABreak) {
    ring.delay_of = [](const Packet& p) {
        return std::optional<Duration>(p.from == 3 || p.to == 3 ? 1s : Fabric::kDelay);
    };
    ring.run(20s);
    EXPECT_TRUE(quarantined_by(1) && quarantined_by(2));
}

TEST_F(QuarantineTest, GoesOnWhileASoundNodeIsOutsideTheRing) {
    starve();
    const totem::NodeList both(std::vector{NodeId{1}, NodeId{3}});
    ring.send(1, 0, encode(ring.pool(), totem::Join{NodeId{1}, NodeId{1}, 0, both, {}}));
    EXPECT_FALSE(admitted());
}

TEST_F(QuarantineTest, APeerThatAnotherMemberAdmitsALittleSoonerIsNotExcludedAgain) {
    starve();
    serves = true;
    pass(10s, nothing);
    ASSERT_FALSE(admitted());
    ring.at(1).inputs.clear();
    ring.form_ring(false);
    pass(kTimeout, nothing);
    EXPECT_EQ(ring.excluded(1), Nodes{});
}

TEST_F(QuarantineTest, OutlastsARestart) {
    starve();
    restart(1, kTimeout / 5);
    EXPECT_FALSE(admitted());
    serves = true;
    pass(11s, nothing);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, TakesRestartsWithoutSilenceForBreaks) {
    restart(32, 500ms);
    EXPECT_TRUE(quarantined_by(1) && quarantined_by(2));
    serves = true;
    restart(40, 500ms);
    EXPECT_FALSE(admitted());
}

TEST_F(QuarantineTest, SparesAPeerThatRestartsWhileTheRingServes) {
    serves = true;
    restart(60, 500ms);
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, WaitsLongerAfterUpToThreeRestarts) {
    for (int time = 0; time < 3; ++time) {
        pass(2s, between(3, {1, 2}));
        restart(1, 7s);
    }
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2));
    pass(2s, between(3, {1, 2}));
    EXPECT_TRUE(quarantined_by(1) && quarantined_by(2));
}

TEST_F(QuarantineTest, BeginsAtTheSecondRestartIfTheThirdWouldBeTooLate) {
    restart(1, 15s);
    EXPECT_FALSE(ever_quarantined(1));
    restart(1, 1s);
    EXPECT_TRUE(quarantined_by(1) && quarantined_by(2));
}

TEST_F(QuarantineTest, TakesARebootForASingleBreak) {
    pass(20s, between(3, {1, 2}));
    restart(1, 5s);
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2));
}

TEST_F(QuarantineTest, BlamesNoRestartWithoutASteadyQuorum) {
    ring.at(1).quorum = ring.at(2).quorum = 3;
    restart(40, 500ms);
    ring.at(1).quorum = ring.at(2).quorum = 2;
    pass(1s, nothing);
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2));
}

// Node 1 does not see the restart.
TEST_F(QuarantineTest, EndsForAPeerThatOnlyAnotherMemberReaches) {
    starve();
    pass(kTimeout * 9 / 10, between(3, {1, 2}));
    ring.restart(3);
    serves = true;
    pass(11s, between(3, {1}));
    EXPECT_FALSE(quarantined_by(2));
    EXPECT_FALSE(quarantined_by(1));
}

// On a congested line, only the heartbeats to one member may pass for a while.
TEST_F(QuarantineTest, GoesOnWhileThePeerAnswersOnlyAMemberThatFollows) {
    ring.at(2).quorum = 3;
    flap(16s);
    ring.at(2).quorum = 2;
    pass(2s, between(3, {1}));
    EXPECT_TRUE(quarantined_by(1) && quarantined_by(2));
}

TEST_F(QuarantineTest, TheNodeBehindTheLineBlamesNoPeerHoweverLongItFlaps) {
    for (int time = 0; time < 200; ++time) {
        pass(kTimeout / 5, between(3, {1}));
        break_line();
    }
    EXPECT_FALSE(ever_quarantined(3));
}

// Node 3 always answers one of the others, so their gossip is never old for long.
TEST_F(QuarantineTest, CountsTheBreaksThatGossipHidesOnceTheRingStarves) {
    const auto lose_in_turn = [this](int times) {
        for (int time = 0; time < times; ++time) {
            pass(300ms, between(3, {1}));
            pass(300ms, between(3, {2}));
        }
    };
    serves = true;
    lose_in_turn(40);
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2));
    serves = false;
    lose_in_turn(50);
    EXPECT_TRUE(quarantined_by(1) && quarantined_by(2));
    EXPECT_FALSE(ever_quarantined(3));
}

TEST_F(QuarantineTest, AFewLostHeartbeatsAfterAnOutageAreNoSecondBreak) {
    pass(20s, nothing);
    pass(8s, between(3, {1, 2}));
    pass(1s, nothing);
    pass(300ms, between(3, {1}));
    pass(1s, nothing);
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, ANodeInQuarantineBlamesNoPeer) {
    starve();
    for (int time = 0; time < 5; ++time) {
        pass(kTimeout * 9 / 10, between(1, {2, 3}));
        pass(kTimeout * 4 / 10, nothing);
    }
    EXPECT_FALSE(ever_quarantined(3));
}

TEST_F(QuarantineTest, IsSuspendedWhenASoundNodeFails) {
    starve();
    pass(kTimeout * 12 / 10, between(2, {1, 3}));
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, SparesAPeerThatQuorumNeeds) {
    ring.at(1).quorum = 3;
    flap(30s);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, SparesAPeerIfTheQuorumOfTheRestIsContested) {
    ring.at(1).quorum = ring.at(2).quorum = std::nullopt;
    flap(30s);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, StallsOfTheWholeNetworkAreNotBlamedOnTheFarthestNode) {
    const auto slower = [](const Packet& p) {
        return std::optional(p.from == 3 || p.to == 3 ? kTimeout / 16 : Fabric::kDelay);
    };
    ring.delay_of = slower;
    ring.run(10 * kTimeout);
    for (auto stall = kTimeout / 2; stall < 2 * kTimeout; stall += 10ms) {
        pass(stall, [](const Packet&) { return true; });
        ring.delay_of = slower;
        ring.run(kTimeout / 2);
    }
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2) || ever_quarantined(3));
}

}  // namespace
}  // namespace link_test
