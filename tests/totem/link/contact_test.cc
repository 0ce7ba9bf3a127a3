// Contact between nodes: fast exclusion, relaying and early repeats.
#include <algorithm>
#include <chrono>
#include <set>
#include <variant>

#include <gtest/gtest.h>

#include "tests/totem/link/contact_ring.h"

namespace link_test {
namespace {

TEST(Exclusion, TakesTheSameTimeAtAnySize) {
    for (const unsigned nodes : {2U, 3U, 16U}) {
        Ring ring(nodes);
        ring.at(nodes).running = false;
        ring.run(kTimeout * 99 / 100);
        EXPECT_EQ(ring.excluded(1), Nodes{}) << nodes;
        ring.run(kTimeout * 12 / 100);
        EXPECT_EQ(ring.excluded(1), Nodes{nodes}) << nodes;
    }
}

TEST(Exclusion, BothSidesOfACutExcludeEachOther) {
    for (auto phase = 0ms; phase < 50ms; phase += 7ms) {
        Ring ring(5);
        ring.run(phase);
        ring.delay_of = dropping([](const Packet& p) { return (p.from > 2) != (p.to > 2); });
        ring.run(2 * kTimeout);
        EXPECT_EQ(ring.excluded(3), (Nodes{1, 2}));
        EXPECT_EQ(ring.excluded(1), (Nodes{3, 4, 5}));
    }
}

TEST(Exclusion, AMemberThatFallsSilentLaterHasItsTimeToo) {
    Ring ring(5);
    ring.at(5).running = false;
    ring.run(kTimeout * 3 / 10);
    ring.isolate(4);
    ring.run(kTimeout * 9 / 10);
    EXPECT_EQ(ring.excluded(1), Nodes{5});
    ring.run(kTimeout * 21 / 100);
    EXPECT_EQ(ring.excluded(1), (Nodes{4, 5}));
}

TEST(Exclusion, ANodeThatCannotReceiveIsExcludedAndThenNotHeard) {
    Ring ring(3);
    ring.delay_of = dropping([](const Packet& p) { return p.to == 3; });
    ring.run(kTimeout * 111 / 100);
    EXPECT_EQ(ring.excluded(1), Nodes{3});
    ring.introduce(3);
    ring.send(3, 0, ring.data(1));
    ring.run(10ms);
    EXPECT_TRUE(ring.at(1).frames.empty());
    ring.delay_of = dropping(nothing);
    ring.run(100ms);
    ASSERT_EQ(ring.at(1).frames.size(), 1U);
    EXPECT_TRUE(totem::decode_merge_detect(ring.at(1).frames.front().frame.bytes()));
}

TEST(Exclusion, AStallOfTheNetworkOrOfOneHostBelowEightTenthsChangesNothing) {
    for (auto phase = 0ms; phase < 50ms; phase += 7ms) {
        Ring ring(4);
        ring.run(phase);
        ring.delay_of = dropping([](const Packet&) { return true; });
        ring.run(kTimeout * 8 / 10);
        ring.delay_of = dropping(nothing);
        ring.run(kTimeout + phase);
        ring.at(2).running = false;
        ring.run(kTimeout * 8 / 10);
        ring.at(2).running = true;
        ring.run(2 * kTimeout);
        EXPECT_TRUE(ring.undisturbed()) << phase.count();
    }
}

TEST(Exclusion, APausedNodeAccusesNobody) {
    Ring ring(3);
    ring.at(3).running = false;
    ring.run(3 * kTimeout);
    ring.at(3).running = true;
    ring.run(2 * kTimeout);
    EXPECT_TRUE(ring.at(3).inputs.empty());
}

// Node 2 knows that 3 and 4 are both silent, and waits for Totem's timers. If node 1 excluded only
// the one that it has heard, its consensus timer would restart, and the two would miss each other.
TEST(Exclusion, ACandidateThatWasNeverHeardCountsTowardsNoQuorum) {
    Ring ring(4);
    ring.at(1).quorum = 3;
    ring.at(3).running = false;
    ring.run(3 * kTimeout);
    ring.restart(1);
    ring.introduce(1);
    ring.introduce(2);
    ring.introduce(4);
    ring.run(kTimeout);
    ring.at(1).inputs.clear();
    ring.at(4).running = false;
    const totem::Join join{
        NodeId{1}, NodeId{1}, Fabric::kRing.seq, totem::NodeList(ring.at(1).config.nodes), {}};
    ring.send(1, 1, encode(ring.pool(), join));
    ring.run(2 * kTimeout);
    EXPECT_EQ(ring.excluded(1), Nodes{});
}

TEST(Exclusion, IsOffWhenSwitchedOffOrAMemberHasOtherSettings) {
    Ring off(3, 0ms);
    Ring mixed(3);
    mixed.set_detection(2, 2 * kTimeout);
    for (Ring* ring : {&off, &mixed}) {
        ring->run(kTimeout);
        ring->at(3).running = false;
        ring->run(10 * kTimeout);
        EXPECT_TRUE(ring->undisturbed());
        EXPECT_FALSE(ring->at(1).layer->contacts().fast_exclusion);
    }
}

TEST(Admission, NeedsNewContactWithANodeThatTheRingGaveUpBeforeItLapsed) {
    Ring ring(3);
    const auto give_up_node_3 = [&ring] {
        const totem::Join join{NodeId{1}, NodeId{1}, Fabric::kRing.seq,
                               totem::NodeList(ring.at(1).config.nodes),
                               totem::NodeList(std::vector{NodeId{3}})};
        ring.send(1, 1, encode(ring.pool(), join));
    };
    const auto heard = [&ring](std::uint32_t seq) {
        const totem::FrameRef frame = ring.data(seq);
        ring.send(3, 0, frame);
        ring.run(1ms);
        return ring.receives(1, frame);
    };
    give_up_node_3();
    EXPECT_TRUE(heard(1)) << "contact is fresh";

    ring.delay_of = dropping([](const Packet& p) { return p.to == 3; });
    ring.run(kTimeout * 8 / 10);
    EXPECT_TRUE(heard(2));
    give_up_node_3();
    EXPECT_FALSE(heard(3));

    ring.delay_of = dropping(nothing);
    ring.run(kTimeout / 10);
    EXPECT_TRUE(heard(4));
}

TEST(Admission, DropsNothingInARingWithANodeThatLacksTheLayer) {
    Ring ring(3);
    ring.at(3).running = false;
    const totem::MergeDetect unmarked{NodeId{3}, NodeId{3}, Fabric::kRing};
    ring.step(1, [&](auto& layer, auto& out) {
        layer.receive(ring.now(), {{}, encode(ring.pool(), unmarked), NodeId{3}}, out);
    });
    ring.delay_of = dropping([](const Packet& p) { return !p.of_ring(); });
    ring.run(2 * kTimeout);
    ring.send(2, 1, ring.token(1, 1));
    ring.run(1ms);
    EXPECT_TRUE(ring.receives(1, ring.token(1, 1)));
}

TEST(Admission, PassesTheFramesOfAPeerThatDoesNotListThisNode) {
    Fabric fabric(2, 1, true);
    fabric.at(2).config.nodes = {NodeId{2}, NodeId{3}};
    fabric.restart(2);
    fabric.introduce(2);
    fabric.run(1ms);
    EXPECT_EQ(fabric.at(1).frames.size(), 1U);
}

TEST(Relaying, BridgesAPairThatIsCutInOneOrBothDirections) {
    for (const bool both : {false, true}) {
        Ring ring(5);
        ring.delay_of = dropping([both](const Packet& p) {
            return (p.from == 1 && p.to == 2) || (both && p.from == 2 && p.to == 1);
        });
        ring.run(20 * kTimeout);
        const totem::FrameRef largest = ring.data(1, ring.at(1).config.frame_max);
        ring.sent.clear();
        ring.send(1, 0, largest);
        ring.run(1ms);
        EXPECT_TRUE(ring.receives(2, largest));
        EXPECT_TRUE(std::ranges::all_of(
            ring.sent, [&](const Packet& p) { return p.frame.size() <= largest.size(); }));
        EXPECT_TRUE(ring.undisturbed());
        EXPECT_EQ(ring.path(1, 2, 0).state, totem::link::PathState::kDown);
        EXPECT_EQ(ring.path(1, 2, 0).out.loss_percent, 100);
        ring.delay_of = dropping(nothing);
        ring.run(2 * kTimeout);
        const std::vector<totem::Trace>& traces = ring.at(1).traces;
        ASSERT_EQ(traces.size(), 2U);
        EXPECT_EQ(traces.front().kind, TraceKind::kRelayed);
        EXPECT_GT(traces.front().a, 2U);
        EXPECT_EQ(traces.back().a, 0U);
    }
}

TEST(Relaying, ReportsItsEndWhenThePeerReturnsWithoutTheLayer) {
    Ring ring(3);
    ring.delay_of = dropping([](const Packet& p) { return p.from + p.to == 3; });
    ring.run(20 * kTimeout);
    ring.at(2).running = false;
    const totem::MergeDetect unmarked{NodeId{2}, NodeId{2}, Fabric::kRing};
    ring.step(1, [&](auto& layer, auto& out) {
        layer.receive(ring.now(), {{}, encode(ring.pool(), unmarked), NodeId{2}}, out);
    });
    ring.run(2 * kTimeout);
    std::vector<std::uint64_t> relays;
    for (const totem::Trace& trace : ring.at(1).traces) {
        if (trace.kind == TraceKind::kRelayed) {
            relays.push_back(trace.a);
        }
    }
    EXPECT_EQ(relays, (std::vector<std::uint64_t>{3, 0}));
}

TEST(Relaying, CrossesAChainAndNoticesWhenItBreaks) {
    Ring ring(6);
    ring.delay_of =
        dropping([](const Packet& p) { return p.from != p.to + 1 && p.to != p.from + 1; });
    ring.run(10 * kTimeout);
    ring.send(1, 6, ring.token(1, 1));
    ring.run(1ms);
    EXPECT_TRUE(ring.receives(6, ring.token(1, 1)));
    EXPECT_TRUE(ring.undisturbed());
    ring.at(5).running = false;
    ring.run(kTimeout * 111 / 100);
    EXPECT_EQ(ring.excluded(1), (Nodes{5, 6}));
}

TEST(Relaying, SeveralNetworksDoNotMultiplyAFrameAtEachHop) {
    Ring ring(6, kTimeout, 3);
    ring.delay_of =
        dropping([](const Packet& p) { return p.from != p.to + 1 && p.to != p.from + 1; });
    ring.run(10 * kTimeout);
    ring.at(6).frames.clear();
    ring.send(1, 0, ring.data(1));
    ring.run(1ms);
    EXPECT_EQ(ring.at(6).frames.size(), 1U);
}

TEST(Relaying, UsesPathsThatHaveJustBeenRepaired) {
    Ring ring(5);
    for (const unsigned hub : {4U, 1U}) {
        ring.delay_of = dropping([hub](const Packet& p) { return p.from != hub && p.to != hub; });
        ring.run(hub == 4 ? 10 * kTimeout : kTimeout / 2);
    }
    ring.send(2, 3, ring.token(2, 1));
    ring.run(1ms);
    EXPECT_TRUE(ring.receives(3, ring.token(2, 1)));
}

// Nodes 1 and 3 lose node 4 at once, and node 2, which still has it, was late a moment ago.
TEST(Relaying, TwoNodesDoNotRouteThroughEachOther) {
    Ring ring(4);
    for (int time = 0; time < 6; ++time) {
        ring.delay_of = dropping(between(4, {2}));
        ring.run(kTimeout * 8 / 10);
        ring.delay_of = dropping(nothing);
        ring.run(kTimeout / 10);
    }
    ring.delay_of = dropping(between(4, {1, 3}));
    ring.run(kTimeout * 6 / 10);
    ring.send(3, 4, ring.token(3, 1));
    ring.run(1ms);
    EXPECT_TRUE(ring.receives(4, ring.token(3, 1)));
}

TEST(Relaying, SendsNoCopiesThroughNodesThatAreJustAsLate) {
    Ring ring(4);
    ring.delay_of = [](const Packet&) { return std::optional<Duration>(kTimeout * 15 / 100); };
    ring.run(3 * kTimeout);
    ring.sent.clear();
    ring.send(1, 0, ring.data(1));
    EXPECT_EQ(ring.sent.size(), 3U);
}

TEST(Relaying, ADeadNodeIsNotReportedAsRelayed) {
    Ring ring(5);
    ring.at(5).running = false;
    ring.run(5 * kTimeout);
    EXPECT_TRUE(ring.at(1).traces.empty());
}

TEST(Repeats, ALostTokenAndALostHoldCancelComeWithinMilliseconds) {
    Ring ring(3);
    const totem::FrameRef cancel =
        encode(ring.pool(), totem::HoldCancel{.from = NodeId{2}, .ring = Fabric::kRing});
    ring.delay_of = dropping([](const Packet& p) { return p.of_ring(); });
    ring.send(2, 3, ring.token(1, 1));
    ring.send(2, 0, cancel);
    ring.run(6ms);
    ring.delay_of = dropping(nothing);
    ring.run(10ms);
    EXPECT_TRUE(ring.receives(3, ring.token(1, 1)));
    EXPECT_TRUE(ring.receives(1, cancel));
    ring.send(1, 2, ring.token(3, 1));
    ring.run(1ms);
    ring.at(3).frames.clear();
    ring.run(kTimeout);
    EXPECT_TRUE(ring.at(3).frames.empty());
}

TEST(Repeats, StayQuickWhenMostRotationsHaveALoss) {
    Ring ring(2);
    for (std::uint32_t pass = 1; pass < 400; pass += 2) {
        ring.send(1, 2, ring.token(pass, pass));
        ring.run(pass % 10 == 1 ? 200us : 100ms);
        ring.send(2, 1, ring.token(pass + 1, pass));
        ring.run(200us);
    }
    ring.send(1, 2, ring.token(401, 401));
    ring.run(1ms);
    ring.at(2).frames.clear();
    ring.run(15ms);
    EXPECT_TRUE(ring.receives(2, ring.token(401, 401)));
}

TEST(Repeats, AnIdleMemberRepeatsOnlyWhenACopyComes) {
    Ring ring(3);
    for (std::uint32_t pass = 1; pass <= 6; ++pass) {
        ring.send(2, 3, ring.token(pass, 1));
    }
    ring.run(1ms);
    ring.at(3).frames.clear();
    ring.run(kTimeout);
    EXPECT_TRUE(ring.at(3).frames.empty());
    ring.send(1, 2, ring.token(5, 1));
    ring.run(1ms);
    EXPECT_TRUE(ring.receives(3, ring.token(6, 1)));
}

}  // namespace
}  // namespace link_test
