// How long readers wait after the start of cfsd.
#include "cfs/daemon/catch_up_wait.h"

#include <gtest/gtest.h>

namespace cfs {
namespace {

class CatchingUp : public ::testing::Test {
  protected:
    bool waits(int milliseconds, Obstacle obstacle, bool in_sync = false) {
        Status status;
        status.obstacle = obstacle;
        status.in_sync = in_sync;
        return wait.goes_on(Instant{} + std::chrono::milliseconds{milliseconds}, status, cluster);
    }

    int warnings = 0;
    ClusterInfo cluster{.nodes = {{"n1", NodeId{1}}}};
    CatchUpWait wait{Instant{}, [this](const std::string&) { ++warnings; }};
};

TEST_F(CatchingUp, ReadersWaitUntilTheNodeHasTheClustersFiles) {
    EXPECT_TRUE(waits(3000, Obstacle::kStarting));
    EXPECT_TRUE(waits(4000, Obstacle::kExchange));
    EXPECT_TRUE(waits(8000, Obstacle::kStalled));
    EXPECT_TRUE(waits(9000, Obstacle::kBehind));
    EXPECT_FALSE(waits(9100, Obstacle::kExchange, true));
    EXPECT_FALSE(waits(20000, Obstacle::kExchange));
    EXPECT_EQ(warnings, 0);
}

TEST_F(CatchingUp, ALastingReasonEndsTheWaitAtOnce) {
    for (const Obstacle obstacle :
         {Obstacle::kNoQuorum, Obstacle::kInsufficient, Obstacle::kFounding, Obstacle::kDiskFull}) {
        wait = CatchUpWait(Instant{}, [this](const std::string&) { ++warnings; });
        EXPECT_FALSE(waits(0, obstacle));
    }
    EXPECT_EQ(warnings, 0);
}

TEST_F(CatchingUp, ASlowTransferEndsTheWaitWithOneWarning) {
    EXPECT_TRUE(waits(9999, Obstacle::kBehind));
    EXPECT_FALSE(waits(10000, Obstacle::kBehind));
    EXPECT_FALSE(waits(10001, Obstacle::kBehind));
    EXPECT_EQ(warnings, 1);
}

TEST_F(CatchingUp, ASilentRingDaemonEndsTheWaitSooner) {
    cluster = {};
    EXPECT_TRUE(waits(1999, Obstacle::kStarting));
    EXPECT_FALSE(waits(2000, Obstacle::kStarting));
    EXPECT_EQ(warnings, 1);
}

}  // namespace
}  // namespace cfs
