// When a node stays out of the ring by itself, and when it returns.
#include <algorithm>
#include <memory>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/link/contact_ring.h"

namespace link_test {
namespace {

TEST(Withdrawal, AMemberWithHeavyLossLeavesIsNamedAndReturns) {
    Ring ring(5);
    ring.lose(5, 60);
    ring.run(12 * kTimeout);
    EXPECT_EQ(ring.withdrawal(5), Withdrawal::kUnresponsive);
    EXPECT_EQ(ring.at(1).layer->contacts().peers.back().withdrawal, Withdrawal::kUnresponsive);
    ring.delay_of = dropping(nothing);
    ring.send(5, 0, ring.data(1));
    ring.run(5 * kTimeout);
    EXPECT_EQ(ring.withdrawal(5), Withdrawal::kNone);
    EXPECT_TRUE(ring.at(1).frames.empty());
    EXPECT_EQ(ring.excluded(1), Nodes{5});
}

TEST(Withdrawal, LastsFifteenSecondsAtMostAndIsFollowedByThirtyInTheRing) {
    Ring ring(5);
    ring.lose(5, 70);
    std::vector<int> changes;  // in seconds
    for (int second = 0; second < 120; ++second) {
        ring.run(1s);
        if ((ring.withdrawal(5) != Withdrawal::kNone) == (changes.size() % 2 == 0)) {
            changes.push_back(second);
        }
    }
    ASSERT_GE(changes.size(), 5U);
    for (std::size_t index = 1; index < changes.size(); ++index) {
        const int lasted = changes[index] - changes[index - 1];
        EXPECT_TRUE(index % 2 == 1 ? lasted <= 16 : lasted >= 29) << index << ": " << lasted;
    }
}

TEST(Withdrawal, NobodyLeavesForLightLossLossEverywhereOrIfTheRestNeedIt) {
    Ring light(5);
    light.lose(5, 30);
    Ring everywhere(5);
    everywhere.lose(0, 65);
    Ring needed(5);
    needed.at(1).running = needed.at(2).running = false;
    needed.lose(5, 65);
    for (Ring* ring : {&light, &everywhere, &needed}) {
        ring->run(30 * kTimeout);
        EXPECT_TRUE(std::ranges::none_of(ring->at(5).traces, [](const totem::Trace& trace) {
            return trace.kind == TraceKind::kWithdrawn &&
                   trace.a == static_cast<std::uint64_t>(Withdrawal::kUnresponsive);
        }));
    }
    EXPECT_TRUE(light.undisturbed());
}

// Each of its paths is often silent for a whole timeout, which must not pass for a repaired cut.
TEST(Withdrawal, AMemberOfALargerRingThatLosesNearlyEverythingLeaves) {
    Ring ring(12);
    ring.lose(12, 85);
    ring.run(4 * kTimeout);
    EXPECT_EQ(ring.withdrawal(12), Withdrawal::kUnresponsive);
}

TEST(Withdrawal, RepairedCutsDoNotAddUpWithAStall) {
    Ring ring(5);
    for (const Nodes& peers : {Nodes{1, 2}, Nodes{3, 4}}) {
        ring.delay_of = dropping(between(5, peers));
        ring.run(2 * kTimeout);
    }
    ring.delay_of = dropping(nothing);
    ring.run(kTimeout / 2);
    ring.isolate(5);
    ring.run(kTimeout * 75 / 100);
    ring.delay_of = dropping(nothing);
    ring.run(kTimeout);
    EXPECT_TRUE(ring.undisturbed());
}

TEST(Withdrawal, HeavyLossOnEveryNetworkCountsThoughHeartbeatsGetThrough) {
    Ring ring(3, kTimeout, 2);
    ring.lose(3, 60);
    ring.run(12 * kTimeout);
    EXPECT_EQ(ring.withdrawal(3), Withdrawal::kUnresponsive);
    ring.delay_of = dropping(network_one);
    ring.run(6 * kTimeout);
    EXPECT_EQ(ring.withdrawal(3), Withdrawal::kNone);
}

TEST(Withdrawal, EndsWhenTheOthersChangeTheirSettings) {
    Ring ring(5);
    ring.lose(5, 60);
    ring.run(12 * kTimeout);
    ASSERT_EQ(ring.withdrawal(5), Withdrawal::kUnresponsive);
    const auto alone = std::make_unique<totem::CommitToken>();
    alone->from = NodeId{5};
    alone->addresses.insert(NodeId{5});
    alone->entries.push_back({});
    ring.send(5, 5, encode(ring.pool(), *alone));
    for (unsigned node = 1; node <= 4; ++node) {
        ring.set_detection(node, 2 * kTimeout);
    }
    ring.delay_of = dropping(nothing);
    ring.run(2 * kTimeout);
    EXPECT_EQ(ring.withdrawal(5), Withdrawal::kNone);
}

TEST(Withdrawal, IsNotHeldAgainstANodeThatReturnsThroughARelay) {
    Ring ring(5);
    ring.lose(5, 60);
    ring.run(12 * kTimeout);
    ASSERT_EQ(ring.excluded(1), Nodes{5});
    ring.delay_of = dropping([](const Packet& p) { return p.from == 5 && p.to == 1; });
    ring.run(5 * kTimeout);
    ring.at(1).inputs.clear();
    ring.form_ring(true);
    ring.run(5 * kTimeout);
    EXPECT_EQ(ring.excluded(1), Nodes{});
    EXPECT_EQ(ring.at(1).layer->contacts().peers.back().withdrawal, Withdrawal::kNone);
}

TEST(Withdrawal, OneCutCountsOnceWhileTheRingDelaysItsJoin) {
    Ring ring(5);
    ring.at(5).joins = false;
    ring.isolate(5);
    ring.run(kTimeout * 3 / 2);
    EXPECT_EQ(ring.withdrawal(5), Withdrawal::kNone);
}

TEST(Withdrawal, ANodeThatIsCutOffThreeTimesInARowWaitsAndWaitsLongerAfterThreeMore) {
    Ring ring(3);
    for (const int hold : {1, 2}) {
        for (int time = 0; time < 3; ++time) {
            EXPECT_EQ(ring.withdrawal(3), Withdrawal::kNone);
            ring.form_ring(true);
            ring.run(kTimeout);
            ring.isolate(3);
            ring.run(3 * kTimeout);
            ring.delay_of = dropping(nothing);
            ring.run(kTimeout * 8 / 10);
        }
        ring.run((hold - 1) * kTimeout);
        EXPECT_EQ(ring.withdrawal(3), Withdrawal::kFlapping);
        ring.run(kTimeout / 2);
        EXPECT_EQ(ring.withdrawal(3), Withdrawal::kNone);
    }
}

}  // namespace
}  // namespace link_test
