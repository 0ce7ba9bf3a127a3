// Quarantine of a peer whose contact keeps breaking, and the budget for heartbeats.
#include <algorithm>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/link/contact_ring.h"

namespace link_test {
namespace {

// Node 3 is so far away that 25 round trips take kTimeout.
class QuarantineTest : public ::testing::Test {
  public:
    QuarantineTest() {
        for (const unsigned node : {1U, 2U, 3U}) {
            ring.at(node).quorum = 2;
        }
        pass(kTimeout, nothing);
    }

    void pass(Duration time, const std::function<bool(const Packet&)>& drops) {
        ring.delay_of = [drops, far = distant](const Packet& p) {
            const Duration delay = p.from == far || p.to == far ? kTimeout / 50 : Fabric::kDelay;
            return drops(p) ? std::nullopt : std::optional(delay);
        };
        ring.run(time);
    }
    // Just too short for fast exclusion.
    void break_line(Duration up = kTimeout * 4 / 10) {
        pass(kTimeout * 9 / 10, between(3, {1, 2}));
        pass(up, nothing);
    }
    bool passes(const totem::FrameRef& frame) {
        ring.at(1).frames.clear();
        ring.send(3, 0, frame);
        ring.run(kTimeout / 40);
        return !ring.at(1).frames.empty();
    }
    bool admitted() { return passes(ring.data(1)); }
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

    unsigned distant = 3;
    Ring ring{3};
};

// Another node's last contact before the outage is a little newer, and comes after the first
// charge.
TEST(Steadiness, LateGossipDoesNotSplitOneBreakInTwo) {
    using namespace std::chrono_literals;
    totem::link::Config config;
    config.detection = 3s;
    const auto timing = totem::link::Timing::of(config);
    totem::link::Steadiness peer;
    const Instant last{100s};
    peer.on_contact(last + 240ms, last, timing);
    peer.on_round_trip(240ms);
    peer.charge(last + 630ms, 100ms, timing);
    peer.on_contact(last + 640ms, last + 60ms, timing);
    for (Instant now = last + 730ms; now < last + 10s; now += 100ms) {
        peer.charge(now, 100ms, timing);
    }
    EXPECT_FALSE(peer.unsteady());
}

// After the outage, another node's contact is heard of first, and is two units old by then.
TEST(Steadiness, WaitingForTheDirectAnswerIsNoFurtherBreak) {
    using namespace std::chrono_literals;
    totem::link::Config config;
    config.detection = 3s;
    const auto timing = totem::link::Timing::of(config);
    totem::link::Steadiness peer;
    const Instant last{100s};
    peer.on_contact(last, last, timing);
    peer.on_round_trip(1ms);
    const Instant healed = last + 3 * timing.contact;
    for (Instant now = last + 3 * timing.unit; now < healed; now += timing.unit) {
        peer.charge(now, timing.unit, timing);
    }
    peer.on_contact(healed, healed - 2 * timing.unit, timing);
    peer.charge(healed + timing.unit, timing.unit, timing);
    EXPECT_FALSE(peer.unsteady());
    peer.charge(healed + 3 * timing.unit, timing.unit, timing);
    EXPECT_TRUE(peer.unsteady());
}

TEST_F(QuarantineTest, ADistantPeerIsNotBlamedForAnsweringLastAfterEachStall) {
    const auto slower = [](const Packet& p) {
        return std::optional(p.from == 3 || p.to == 3 ? kTimeout / 16 : Fabric::kDelay);
    };
    ring.delay_of = slower;
    ring.run(10 * kTimeout);
    for (int stalls = 0; stalls < 10; ++stalls) {
        pass(2 * kTimeout, [](const Packet& /*any*/) { return true; });
        ring.delay_of = slower;
        ring.run(kTimeout / 2);
    }
    EXPECT_FALSE(ever_quarantined(1));
    EXPECT_FALSE(ever_quarantined(2));
}

TEST_F(QuarantineTest, BeginsWithTheSecondBreakAndEndsWhenContactIsSteady) {
    break_line();
    EXPECT_TRUE(admitted());
    EXPECT_TRUE(ring.undisturbed());
    break_line();
    EXPECT_FALSE(admitted());
    EXPECT_EQ(ring.excluded(1), Nodes{3});
    EXPECT_EQ(ring.at(1).layer->contacts().peers.back().withdrawal,
              totem::link::Withdrawal::kQuarantined);
    pass(kTimeout, nothing);
    EXPECT_TRUE(admitted());
    EXPECT_TRUE(ever_quarantined(2));
    EXPECT_FALSE(ever_quarantined(3));
}

TEST_F(QuarantineTest, IsKnownToTheQuarantinedNodeAlsoDuringItsBreaks) {
    for (int time = 0; time < 4; ++time) {
        break_line();
    }
    EXPECT_EQ(own_quarantines(3), std::vector{1});
    pass(2 * kTimeout, nothing);
    EXPECT_EQ(own_quarantines(3), (std::vector{1, 0}));
    EXPECT_TRUE(own_quarantines(1).empty());
}

TEST_F(QuarantineTest, IsForgottenByAQuarantinedNodeThatStaysCutOff) {
    break_line();
    break_line();
    pass(11 * kTimeout, between(3, {1, 2}));
    EXPECT_EQ(own_quarantines(3), (std::vector{1, 0}));
}

TEST_F(QuarantineTest, IsSharedByTheSteadyNodes) {
    ring.at(1).quorum = 3;  // so only node 2 blames the breaks on node 3
    break_line();
    break_line(kTimeout / 10);
    ring.at(1).quorum = 2;
    pass(kTimeout / 5, nothing);
    EXPECT_FALSE(admitted());
    pass(kTimeout, nothing);
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, SparesAPeerThatIsSteadyBetweenItsBreaks) {
    for (int time = 0; time < 4; ++time) {
        break_line(kTimeout * 12 / 10);
    }
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, LastsThroughShortOutagesOnlyIfTheyLeaveTooLittleTime) {
    break_line();
    break_line(kTimeout / 4);
    for (int time = 0; time < 4; ++time) {
        pass(kTimeout * 6 / 10, between(3, {1, 2}));
        pass(kTimeout / 4, nothing);
    }
    EXPECT_FALSE(admitted());
    for (int time = 0; time < 8; ++time) {
        pass(kTimeout * 4 / 10, between(3, {1, 2}));
        pass(kTimeout * 4 / 10, nothing);
    }
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, BeginsAfterShortOutagesThatLeaveTooLittleTime) {
    for (int time = 0; time < 30; ++time) {
        pass(kTimeout * 6 / 10, between(3, {1, 2}));
        pass(kTimeout / 4, nothing);
    }
    EXPECT_EQ(ring.at(1).layer->contacts().peers.back().withdrawal,
              totem::link::Withdrawal::kQuarantined);
}

TEST_F(QuarantineTest, SparesAPeerWhoseShortOutagesLeaveHalfOfTheTime) {
    for (int time = 0; time < 30; ++time) {
        pass(kTimeout * 45 / 100, between(3, {1, 2}));
        pass(kTimeout * 45 / 100, nothing);
    }
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, SparesAPeerWhoseRoundTripSuddenlyGrows) {
    ring.delay_of = [](const Packet& p) {
        return std::optional<Duration>(p.from == 3 || p.to == 3 ? kTimeout * 4 / 10
                                                                : Fabric::kDelay);
    };
    ring.run(20 * kTimeout);
    EXPECT_FALSE(ever_quarantined(1));
}

TEST_F(QuarantineTest, GoesOnWhileASoundNodeIsOutsideTheRing) {
    break_line();
    break_line(kTimeout / 10);
    const totem::NodeList both(std::vector{NodeId{1}, NodeId{3}});
    ring.send(1, 0, encode(ring.pool(), totem::Join{NodeId{1}, NodeId{1}, 0, both, {}}));
    EXPECT_FALSE(admitted());
}

TEST_F(QuarantineTest, APeerThatAnotherMemberAdmitsALittleSoonerIsNotExcludedAgain) {
    break_line();
    break_line(kTimeout * 3 / 4);
    ASSERT_FALSE(admitted());
    ring.at(1).inputs.clear();
    ring.form_ring(false);
    pass(kTimeout, nothing);
    EXPECT_EQ(ring.excluded(1), Nodes{});
}

TEST_F(QuarantineTest, EndsWithARestart) {
    break_line();
    break_line(kTimeout / 10);
    ring.restart(3);
    pass(kTimeout / 5, nothing);
    EXPECT_TRUE(admitted());
}

// Node 1 does not see the restart, and would be the only member that quarantines node 3.
TEST_F(QuarantineTest, EndsForAPeerThatOnlyAnotherMemberReaches) {
    break_line();
    break_line(kTimeout / 10);
    pass(kTimeout * 9 / 10, between(3, {1, 2}));
    ASSERT_TRUE(quarantined_by(1));
    ring.restart(3);
    pass(kTimeout * 6 / 10, between(3, {1}));
    EXPECT_FALSE(quarantined_by(2));
    EXPECT_FALSE(quarantined_by(1));
}

TEST_F(QuarantineTest, SparesAPeerThatQuorumNeeds) {
    ring.at(1).quorum = 3;
    break_line();
    break_line();
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, SparesAPeerIfTheQuorumOfTheRestIsContested) {
    ring.at(1).quorum = ring.at(2).quorum = std::nullopt;
    break_line();
    break_line();
    EXPECT_TRUE(admitted());
}

TEST_F(QuarantineTest, StallsOfTheWholeNetworkAreNotBlamedOnTheFarthestNode) {
    for (auto stall = kTimeout / 2; stall < 2 * kTimeout; stall += 10ms) {
        pass(stall, [](const Packet&) { return true; });
        pass(kTimeout * 4 / 10, nothing);
    }
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2) || ever_quarantined(3));
}

TEST_F(QuarantineTest, APeerThatHasJustReturnedCannotAccuseASteadyMember) {
    const totem::FrameRef join =
        encode(ring.pool(), totem::Join{NodeId{3}, NodeId{3}, Fabric::kRing.seq,
                                        totem::NodeList(ring.at(3).config.nodes),
                                        totem::NodeList(std::vector{NodeId{2}})});
    break_line();
    EXPECT_FALSE(passes(join));
    pass(3 * kTimeout, nothing);
    EXPECT_TRUE(passes(join));
}

// Node 3 is near, and node 1 so far away that 25 round trips take kTimeout.
class QuarantineBesideADistantNode : public QuarantineTest {
  public:
    void SetUp() override {
        distant = 1;
        for (const unsigned node : {1U, 2U, 3U}) {
            ring.at(node).config.token = kTimeout * 12 / 10;
            ring.restart(node);
        }
        ring.form_ring(true);
        pass(2 * kTimeout, nothing);
    }
    void end_ring(Duration up) {
        pass(2 * kTimeout, between(3, {1, 2}));
        pass(up, nothing);
    }
};

TEST_F(QuarantineBesideADistantNode, LastsAsLongAsTheirRingNeeds) {
    end_ring(kTimeout * 4 / 10);
    end_ring(kTimeout * 4 / 10);
    EXPECT_TRUE(quarantined_by(1) && quarantined_by(2));
    pass(kTimeout, nothing);
    EXPECT_FALSE(quarantined_by(1) || quarantined_by(2));
}

TEST_F(QuarantineBesideADistantNode, SparesAPeerThatIsSteadyBetweenItsBreaks) {
    for (int time = 0; time < 4; ++time) {
        end_ring(kTimeout * 12 / 10);
    }
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2));
}

TEST_F(QuarantineBesideADistantNode, SparesAPeerWhoseBreaksEndNoRing) {
    for (int time = 0; time < 30; ++time) {
        break_line(kTimeout / 4);
    }
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2));
}

TEST_F(QuarantineBesideADistantNode, SparesAPeerInALocalNetwork) {
    distant = 0;
    pass(kTimeout, nothing);
    for (int time = 0; time < 4; ++time) {
        end_ring(kTimeout * 4 / 10);
    }
    EXPECT_FALSE(ever_quarantined(1) || ever_quarantined(2));
}

TEST(Budget, LastingLossAddsNoHeartbeats) {
    Ring ring(3, 3000ms, 2);
    const auto sent_to_3 = [&ring] {
        ring.sent.clear();
        ring.run(30s);
        return std::ranges::count(ring.sent, 3U, &Packet::to);
    };
    const auto usual = sent_to_3();
    ring.lose(3, 30);
    EXPECT_LT(sent_to_3(), usual);
}

TEST(Budget, ADeadPathIsReportedWithinHalfOfTheTokenTimeoutWhenItIsSpent) {
    Ring ring(3, 0ms, 2);
    ring.lose(3, 30);
    ring.run(5s);
    ring.delay_of = dropping([](const Packet& p) { return p.from == 3 || network_one(p); });
    ring.run(kTimeout / 2);
    EXPECT_EQ(ring.path(1, 2, 1).state, totem::link::PathState::kDown);
}

void raise_alarms(Ring& ring, int alarms) {
    for (int alarm = 0; alarm < alarms; ++alarm) {
        ring.step(1, [&ring](auto& layer, auto& out) {
            layer.on_interface(ring.now(), {.link = {}, .up = true}, out);
        });
        ring.run(70ms);
    }
}

// Jitter lets a token overtake its messages, so a healthy ring keeps asking for early rounds.
TEST(Budget, FalseAlarmsDoNotDelayLeavingADeadPath) {
    for (int alarms = 300; alarms < 312; ++alarms) {
        Ring ring(3, 3000ms, 2);
        raise_alarms(ring, alarms);
        ring.delay_of = dropping(network_one);
        ring.run(110ms);
        EXPECT_FALSE(ring.path(1, 2, 1).in_use) << alarms;
    }
}

TEST(Budget, APeerThatLosesOnAllPathsGetsNoCopiesOfTokens) {
    Ring ring(3, 3000ms, 2);
    ring.lose(3, 30);
    ring.run(10s);
    ring.sent.clear();
    ring.send(2, 3, ring.token(1, 1));
    ring.run(6ms);
    const auto token_to_3 = [](const Packet& p) { return p.of_ring() && p.to == 3; };
    EXPECT_EQ(std::ranges::count_if(ring.sent, token_to_3), 2) << "the token and its first repeat";
}

}  // namespace
}  // namespace link_test
