// The disk that keeps the ring numbers is slow or hangs while a ring is to form. It is waited
// for, but only for 50 ms (properties.md M1, M2; protocol.md, "Start, and ring numbers").
#include <gtest/gtest.h>

#include "tests/support/mini_ring.h"

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using totem::NodeId;
using totem::Trace;
using totem::TraceKind;
using totem::testing::Flight;
using totem::testing::MiniRing;
using totem::testing::to_text;

// Node 3 comes back from a boot with a number far above the others' bounds, and the disk of node
// `stuck` stands still. That node misses its first frames, so it learns the number late.
void boot_third_while_stuck(MiniRing& ring, std::uint32_t stuck) {
    ring.kill(3);
    ASSERT_TRUE(ring.form({1, 2}));
    ring.set_disk(3, 1'000'000);
    ring.options().stuck_disk = NodeId{stuck};
    ring.drop = [&ring, stuck, until = ring.now() + milliseconds(40)](const Flight& flight) {
        return flight.from == NodeId{3} && flight.to == NodeId{stuck} && ring.now() < until;
    };
    ring.start(3);
}

TEST(DiskFaults, AStartWaitsBrieflyForTheDisk) {
    MiniRing::Options options;
    options.persist = seconds(5);
    MiniRing ring(options);
    int frames = 0;
    ring.watch = [&](const Flight&) { ++frames; };
    ring.start(1);
    ring.start(2);
    ring.run_for(milliseconds(49));
    EXPECT_EQ(frames, 0);
    ring.run_for(milliseconds(2));
    EXPECT_GT(frames, 0);
    EXPECT_TRUE(ring.form({1, 2}, milliseconds(500)));
}

// Node 1 can form the next ring at once and takes node 2 along, whose bound is far below.
TEST(DiskFaults, ACommitTokenWaitsForTheDisk) {
    MiniRing::Options options;
    options.mask = totem::kTraceAll;
    MiniRing ring(options);
    int waited = 0;
    ring.on_trace = [&](NodeId node, const Trace& trace) {
        waited += node == NodeId{2} && trace.kind == TraceKind::kPersistWaited ? 1 : 0;
    };
    ring.start_all(3);
    ASSERT_TRUE(ring.form({1, 2, 3}));
    boot_third_while_stuck(ring, 2);
    ASSERT_TRUE(ring.run_until([&] { return waited == 1; }, seconds(30)));
    ring.run_for(milliseconds(10));
    EXPECT_FALSE(ring.formed({1, 2, 3}));
    ring.input(2, totem::Persisted{.ring_seq = 2'000'000});
    EXPECT_TRUE(ring.form({1, 2, 3}, milliseconds(20)));
}

TEST(DiskFaults, AMemberWhoseDiskStandsStillJoinsEveryRing) {
    for (const std::uint32_t stuck : {2U, 1U}) {
        MiniRing ring;
        ring.start_all(3);
        ASSERT_TRUE(ring.form({1, 2, 3}));
        ring.options().stuck_disk = NodeId{stuck};
        for (std::uint64_t boot = 1; boot <= 3; ++boot) {
            ring.kill(3);
            ASSERT_TRUE(ring.form({1, 2}));
            ring.set_disk(3, boot * 1'000'000);
            ring.start(3);
            EXPECT_TRUE(ring.form({1, 2, 3}, milliseconds(150))) << stuck << ", boot " << boot;
            EXPECT_GT(ring.node(stuck).ring().seq, ring.disk(stuck));
        }
    }
}

// The same boot, but every disk is slow for longer than it takes to exclude a node.
TEST(DiskFaults, MembersThatAllWaitForTheirDisksStayTogether) {
    for (const int stall : {8, 12}) {
        MiniRing ring;
        ring.start_all(3);
        ASSERT_TRUE(ring.form({1, 2, 3}));
        ring.kill(3);
        ASSERT_TRUE(ring.form({1, 2}));
        ring.forget_histories();
        ring.set_disk(3, 1'000'000);
        ring.start(3);
        ring.options().persist = seconds(stall);
        ASSERT_TRUE(ring.form({1, 2, 3}, milliseconds(150))) << stall;
        const auto ring_name = to_text(ring.node(1).ring());
        for (const std::uint32_t id : {1U, 2U}) {
            EXPECT_EQ(ring.history(id),
                      (std::vector{"trans " + ring_name + " members=(1,2) left=()",
                                   "regular " + ring_name + " members=(1,2,3) joined=(3)"}))
                << id << ", " << stall << " s";
        }
    }
}

TEST(DiskFaults, ADiskThatHangsWithoutAChangeHurtsNobody) {
    MiniRing ring;
    ring.start_all(3);
    ASSERT_TRUE(ring.form({1, 2, 3}));
    ring.options().stuck_disk = NodeId{2};
    ring.forget_histories();
    ring.run_for(seconds(60));
    EXPECT_EQ(ring.history(2), std::vector<std::string>{});
}

// Lost commit tokens make the log name the firewall.
TEST(DiskFaults, AStallIsOneWaitAndNoLostToken) {
    for (const std::uint32_t stuck : {2U, 1U}) {
        MiniRing::Options options;
        options.mask = totem::kTraceAll;
        MiniRing ring(options);
        ring.start_all(3);
        ASSERT_TRUE(ring.form({1, 2, 3}));
        int waited = 0;
        ring.on_trace = [&](NodeId node, const Trace& trace) {
            waited += node == NodeId{stuck} && trace.kind == TraceKind::kPersistWaited ? 1 : 0;
        };
        boot_third_while_stuck(ring, stuck);
        ring.run_for(seconds(60));
        EXPECT_LE(waited, 1) << stuck;
        EXPECT_TRUE(ring.formed({1, 2, 3})) << stuck;
        EXPECT_EQ(ring.node(stuck).stats().commit_token_lost, 0U) << stuck;
    }
}

}  // namespace
