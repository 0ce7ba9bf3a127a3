// A replica whose disk is slow, full, nearly full, or failed.
#include <algorithm>

#include <gtest/gtest.h>

#include "tests/cfs/running_cluster.h"

namespace {

using cfs::Notice;
using cfs::Obstacle;
using cfs::Refusal;
using cfs::testing::RunningCluster;
using totem::NodeId;
using namespace std::chrono_literals;

TEST(ReplicaDisk, AFullDiskLeavesAndComesBack) {
    RunningCluster cluster;
    cluster.node(2).disk_full = true;
    const auto other = cluster.make(1, "a");
    cluster.run(50ms);
    EXPECT_EQ(cluster.status(2).obstacle, Obstacle::kDiskFull);
    EXPECT_EQ(cluster.refusal(cluster.make(2, "b")), Refusal::kDiskFull);
    EXPECT_TRUE(cluster.done(other));
    EXPECT_TRUE(cluster.told(2, Notice::Kind::kDiskFull));
    EXPECT_EQ(cluster.status(1).members, (std::vector{NodeId{1}, NodeId{3}}));
    cluster.node(2).disk_full = false;
    cluster.run(2100ms);
    EXPECT_TRUE(cluster.told(2, Notice::Kind::kDiskRoom));
    EXPECT_EQ(cluster.status(1).members.size(), 3U);
}

TEST(ReplicaDisk, AFailedStoreLeavesForGood) {
    RunningCluster cluster;
    cluster.input(2, cfs::StoreFailed{{cfs::StoreErrorKind::kFailed, "disk: gone"}});
    const auto ticket = cluster.make(1, "a");
    cluster.run(20s);
    EXPECT_TRUE(cluster.done(ticket));
    EXPECT_EQ(cluster.status(2).obstacle, Obstacle::kStoreFailed);
    EXPECT_EQ(cluster.refusal(cluster.make(2, "b")), Refusal::kNotWritable);
}

// What readers have seen is kept for them until the others have given it back.
TEST(ReplicaDisk, ReadersDoNotGoBackWhenItIsReadAgain) {
    RunningCluster cluster;
    cluster.node(2).disk_full = true;
    cluster.make(1, "a");
    cluster.run(50ms);
    ASSERT_TRUE(cluster.has(2, "a"));
    cluster.node(2).disk_full = false;
    cluster.split({{1, 3}, {2}});
    cluster.run(2100ms);
    EXPECT_TRUE(cluster.told(2, Notice::Kind::kDiskRoom));
    EXPECT_TRUE(cluster.has(2, "a"));
    cluster.make(1, "b");
    cluster.node(2).changed.clear();
    cluster.heal();
    cluster.run(1s);
    EXPECT_TRUE(cluster.has(2, "b"));
    EXPECT_FALSE(cluster.node(2).changed.empty());
    EXPECT_TRUE(cluster.all_writable());
}

// Every return is a change of the group for all members.
TEST(ReplicaDisk, RoomForTheProbeOnlyIsTriedMoreAndMoreRarely) {
    RunningCluster cluster;
    cluster.split({{1, 3}, {2}});
    cluster.run(300ms);
    cluster.make(1, "a");
    cluster.run(50ms);
    cluster.node(2).no_room_to_adopt = true;
    cluster.heal();
    cluster.run(62s);
    const auto returns = std::ranges::count_if(cluster.node(2).notices, [](const Notice& notice) {
        return notice.kind == Notice::Kind::kDiskRoom;
    });
    EXPECT_GE(returns, 3);
    EXPECT_LE(returns, 5);
    cluster.node(2).no_room_to_adopt = false;
    cluster.run(65s);
    EXPECT_TRUE(cluster.has(2, "a"));
    EXPECT_TRUE(cluster.all_writable());
}

TEST(ReplicaProgress, AWriteWaitsUntilAllShowItButOnlyForTheDisksOfAMajority) {
    for (const std::uint32_t slow : {1U, 3U}) {
        RunningCluster cluster;
        cluster.node(slow).disk_stuck = true;
        const auto ticket = cluster.make(1, "a");
        cluster.run(5ms);
        EXPECT_TRUE(cluster.done(ticket));
        EXPECT_TRUE(cluster.has(slow, "a"));
        cluster.run(110ms);
        EXPECT_EQ(cluster.status(2).lagging, std::vector{NodeId{slow}});
    }
}

TEST(ReplicaProgress, OnCorosyncTheWriterSendsOneMessageAndEachOtherNodeTwo) {
    RunningCluster cluster({.unvouched = {1, 2, 3}});
    cluster.run(50ms);
    const std::size_t before = cluster.multicasts;
    const auto ticket = cluster.make(1, "a");
    cluster.run(5ms);
    EXPECT_TRUE(cluster.done(ticket));
    EXPECT_EQ(cluster.multicasts - before, 5U);
    cluster.run(200ms);
    EXPECT_TRUE(cluster.status(2).lagging.empty());
}

TEST(ReplicaProgress, TheWriterReportsAtOnceWhenTheOthersAreNoQuorumWithoutIt) {
    RunningCluster cluster;
    cluster.kill(3);
    cluster.run(500ms);
    const auto ticket = cluster.make(1, "a");
    cluster.run(2ms);
    EXPECT_TRUE(cluster.done(ticket));
}

}  // namespace
