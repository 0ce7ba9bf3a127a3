// A replica catches up from donors that answer late.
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

}  // namespace
