// A replica catches up from donors that answer late.
#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "tests/cfs/running_cluster.h"

namespace {

using namespace std::chrono_literals;
using cfs::testing::RunningCluster;

TEST(ReplicaCatchUp, DonorsThatAreOnlySlowGetMoreTime) {
    RunningCluster cluster;
    cluster.power_cut(3);
    cluster.run(20ms);
    cluster.make(1, "a");
    cluster.run(50ms);
    cluster.power_on(3);
    cluster.node(3).paused = true;
    cluster.heal();
    cluster.run(300ms);
    cluster.node(3).paused = false;
    // The donors read their messages only every 3 s.
    for (int round = 0; round < 12 && !cluster.has(3, "a"); ++round) {
        cluster.node(1).paused = cluster.node(2).paused = true;
        cluster.run(3s);
        cluster.node(1).paused = cluster.node(2).paused = false;
        cluster.node(3).paused = true;
        cluster.run(1ms);
        cluster.node(3).paused = false;
    }
    EXPECT_TRUE(cluster.has(3, "a"));
    cluster.run(200ms);
    cluster.check_final();
}

TEST(ReplicaCatchUp, ASlowDonorThatIsNeededIsNotInterrupted) {
    RunningCluster cluster;
    cluster.power_cut(3);
    cluster.run(20ms);
    cluster.make(1, "a");
    cluster.run(50ms);
    const std::uint64_t epoch = cluster.status(1).epoch;
    cluster.power_cut(2);
    cluster.power_on(3);
    cluster.heal();
    // Each reply takes 3 s.
    for (int round = 0; round < 12 && !cluster.replica(3).writable(); ++round) {
        cluster.node(1).paused = true;
        cluster.run(3s);
        cluster.node(1).paused = false;
        cluster.node(3).paused = true;
        cluster.run(5ms);
        cluster.node(3).paused = false;
    }
    EXPECT_TRUE(cluster.has(3, "a"));
    EXPECT_EQ(cluster.status(3).epoch, epoch + 1);
    EXPECT_FALSE(cluster.told(3, cfs::Notice::Kind::kMemberSilent));
}

TEST(ReplicaCatchUp, ProgressAndTheSummaryCountWhatEveryDonorHasSent) {
    RunningCluster cluster;
    cluster.power_cut(3);
    cluster.run(20ms);
    for (int i = 0; i < 300; ++i) {
        cluster.make(1, std::string(100, 'f') + std::to_string(i));
    }
    cluster.run(100ms);
    cluster.power_on(3);
    cluster.node(3).paused = true;
    cluster.heal();
    cluster.run(300ms);
    cluster.node(3).paused = false;
    cfs::Fetched shown;
    for (int step = 0; step < 100'000 && !cluster.replica(3).writable(); ++step) {
        if (!cluster.act(0)) {
            cluster.node(2).paused = true;  // so that no step of the next transfer goes unseen
            cluster.run(100ms);
            cluster.node(2).paused = false;
        }
        if (const cfs::Status& status = cluster.status(3);
            status.obstacle == cfs::Obstacle::kBehind) {
            ASSERT_GE(status.fetched.bytes, shown.bytes);
            ASSERT_GE(status.fetched.total, shown.total);
            shown = status.fetched;
        }
        cluster.node(1).paused = shown.bytes > 10'000;
    }
    ASSERT_GT(shown.bytes, 20'000U) << "from the second donor";
    const auto& notices = cluster.node(3).notices;
    const auto synced = std::ranges::find(notices, cfs::Notice::Kind::kSynced, &cfs::Notice::kind);
    ASSERT_NE(synced, notices.end());
    const std::string bytes = synced->detail.substr(synced->detail.rfind(',') + 1);
    EXPECT_GE(std::stoull(bytes), shown.bytes) << synced->detail;
}

}  // namespace
