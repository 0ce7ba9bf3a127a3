// When a restarted cfsd may join its group again.
#include "totem/api/rejoin_pause.h"

#include <gtest/gtest.h>

namespace rejoin_pause_test {

using namespace std::chrono_literals;
using totem::Instant;
using totem::group::GroupName;
using totem::ipc::RejoinPause;

constexpr Instant kLeft{100s};

RejoinPause after_stay(const GroupName& group, totem::Duration stay) {
    RejoinPause pause;
    pause.on_rotation(100ms);
    pause.on_join(group, kLeft - stay);
    pause.on_leave(group, kLeft);
    return pause;
}

TEST(RejoinPause, FollowsTheLatestRotationUpToALimit) {
    const GroupName replicas(totem::kReplicaGroup);
    RejoinPause pause = after_stay(replicas, 1s);
    EXPECT_TRUE(pause.delays_join(replicas, kLeft + 1199ms));
    EXPECT_FALSE(pause.delays_join(replicas, kLeft + 1200ms));
    pause.on_rotation(5s);
    EXPECT_TRUE(pause.delays_join(replicas, kLeft + 11s));
    EXPECT_FALSE(pause.delays_join(replicas, kLeft + 12s));
    pause.on_rotation({});
    EXPECT_FALSE(pause.delays_join(replicas, kLeft));
}

TEST(RejoinPause, BeginsAnewWithEachChangeOfTheGroupUntilTheJoin) {
    const GroupName replicas(totem::kReplicaGroup);
    RejoinPause pause = after_stay(replicas, 1s);
    pause.on_change(replicas, kLeft + 1s);
    EXPECT_TRUE(pause.delays_join(replicas, kLeft + 2s));
    pause.on_join(replicas, kLeft + 3s);
    pause.on_leave(replicas, kLeft + 9s);
    pause.on_change(replicas, kLeft + 9s);
    EXPECT_FALSE(pause.delays_join(replicas, kLeft + 9s));
}

TEST(RejoinPause, SparesASingleRestartAndOtherGroups) {
    const GroupName replicas(totem::kReplicaGroup);
    const GroupName other(totem::kPmxcfsGroup);
    EXPECT_FALSE(after_stay(replicas, 1200ms).delays_join(replicas, kLeft));
    EXPECT_FALSE(after_stay(replicas, 1s).delays_join(other, kLeft));
    EXPECT_FALSE(after_stay(other, 1s).delays_join(replicas, kLeft));
}

}  // namespace rejoin_pause_test
