// The disk that keeps the ring numbers is slow or hangs while a ring is to form: who waits for
// whom, and who excludes whom (properties.md M1, M2; protocol.md, "Start, and ring numbers").
#include <array>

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
// `stuck` stands still.
void boot_third_while_stuck(MiniRing& ring, std::uint32_t stuck) {
    ring.kill(3);
    ring.set_disk(3, 1'000'000);
    ring.options().stuck_disk = NodeId{stuck};
    ring.start(3);
}

TEST(DiskFaults, ANodeIsSilentUntilItsNumberIsDurable) {
    MiniRing::Options options;
    options.persist = seconds(5);
    MiniRing ring(options);
    int frames = 0;
    ring.watch = [&](const Flight&) { ++frames; };
    ring.start(1);
    ring.start(2);
    ring.run_for(milliseconds(4990));
    EXPECT_EQ(frames, 0);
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
    ring.run_for(milliseconds(100));
    EXPECT_FALSE(ring.formed({1, 2, 3}));
    ring.input(2, totem::Persisted{.ring_seq = 2'000'000});
    EXPECT_TRUE(ring.form({1, 2, 3}, seconds(1)));
}

// A boot is no reason to end a ring that nobody can replace by another yet.
TEST(DiskFaults, ARingStandsUntilItsMembersCanFormTheNextOne) {
    MiniRing ring;
    ring.start_all(2);
    ASSERT_TRUE(ring.form({1, 2}));
    ring.set_disk(3, 1'000'000);
    ring.start(3);
    ring.options().persist = seconds(60);
    for (int second = 0; second < 59; ++second) {
        ring.run_for(seconds(1));
        for (const std::uint32_t id : {1U, 2U}) {
            ASSERT_EQ(ring.node(id).state(), totem::State::kOperational) << second;
            ASSERT_FALSE(ring.adrift(id)) << second;
        }
    }
    EXPECT_TRUE(ring.form({1, 2, 3}, seconds(5)));
}

// The others go on without it, whoever is the representative.
TEST(DiskFaults, AMemberWhoseDiskStandsStillHoldsUpNobodyForLong) {
    for (const std::uint32_t stuck : {2U, 1U}) {
        MiniRing ring;
        const std::vector<std::uint32_t> others{3 - stuck, 3};
        ring.start(1);
        ring.start(2);
        ring.start(3);
        ASSERT_TRUE(ring.form({1, 2, 3}));
        boot_third_while_stuck(ring, stuck);
        EXPECT_TRUE(ring.form(others, seconds(10))) << "stuck: " << stuck;
    }
}

// The same boot, but every disk is slow for longer than it takes to exclude a node. Who waits for
// its own disk cannot tell that another member failed.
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
        ASSERT_TRUE(ring.form({1, 2, 3})) << stall;
        const auto ring_name = to_text(ring.node(1).ring());
        for (const std::uint32_t id : {1U, 2U}) {
            EXPECT_EQ(ring.history(id),
                      (std::vector{"trans " + ring_name + " members=(1,2) left=()",
                                   "regular " + ring_name + " members=(1,2,3) joined=(3)"}))
                << id << ", " << stall << " s";
        }
    }
}

// Neither a ring nor an accusation comes of a disk that never answers, whatever the others do.
TEST(DiskFaults, MembersWhoseDisksNeverReturnExcludeNobody) {
    MiniRing ring;
    ring.start_all(2);
    ASSERT_TRUE(ring.form({1, 2}));
    ring.forget_histories();
    ring.set_disk(3, 1'000'000);
    ring.start(3);
    ring.options().persist = std::chrono::hours(1);
    ASSERT_TRUE(ring.form({3}, seconds(30))) << "it waits for nobody";
    ring.run_for(seconds(600));
    EXPECT_EQ(ring.history(1), std::vector<std::string>{});
    EXPECT_EQ(ring.history(2), std::vector<std::string>{});
}

// Others go on without a node whose disk hangs. It gets no configuration that says so, so it has to
// know by itself, and not later than their ring exists.
TEST(DiskFaults, WhoMayHaveBeenExcludedForItsDiskKnowsInTime) {
    for (const std::uint32_t stuck : {2U, 1U}) {
        MiniRing ring;
        ring.start_all(3);
        ASSERT_TRUE(ring.form({1, 2, 3}));
        boot_third_while_stuck(ring, stuck);
        ring.run_for(seconds(3));
        EXPECT_FALSE(ring.adrift(stuck)) << "nobody can have excluded it";
        ASSERT_TRUE(ring.form({3 - stuck, 3}, seconds(10)));
        EXPECT_TRUE(ring.adrift(stuck));
        EXPECT_FALSE(ring.adrift(3));
        ring.run_for(seconds(60));
        EXPECT_TRUE(ring.adrift(stuck));
        ring.input(stuck, totem::Persisted{.ring_seq = 2'000'000});
        ASSERT_TRUE(ring.form({1, 2, 3}, seconds(10)));
        EXPECT_FALSE(ring.adrift(stuck));
    }
}

// properties.md M9: what is refused changes nothing, here or in the services above.
TEST(DiskFaults, ARefusedFrameIsNoReasonToSaySo) {
    MiniRing ring;
    ring.start_all(3);
    ASSERT_TRUE(ring.form({1, 2, 3}));
    boot_third_while_stuck(ring, 2);
    ring.run_for(seconds(60));
    ASSERT_TRUE(ring.adrift(2));
    totem::FramePool pool;
    totem::Effects effects;
    const std::array<std::byte, 1> rubbish{};
    ring.node(2).step(ring.now(), totem::Received{.frame = pool.copy(rubbish)}, effects);
    EXPECT_FALSE(effects.adrift);
}

TEST(DiskFaults, ADiskThatHangsWithoutAChangeHurtsNobody) {
    MiniRing ring;
    ring.start_all(3);
    ASSERT_TRUE(ring.form({1, 2, 3}));
    ring.options().stuck_disk = NodeId{2};
    ring.forget_histories();
    ring.run_for(seconds(60));
    EXPECT_FALSE(ring.adrift(2));
    EXPECT_EQ(ring.history(2), std::vector<std::string>{});
}

// The log gets a line for each wait, and lost commit tokens make it name the firewall.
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
        EXPECT_EQ(waited, 1) << stuck;
        EXPECT_EQ(ring.node(stuck).stats().commit_token_lost, 0U) << stuck;
    }
}

}  // namespace
