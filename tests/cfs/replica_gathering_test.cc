#include "cfs/core/replica/replica_gathering.h"

#include <gtest/gtest.h>

namespace {

using namespace std::chrono_literals;

constexpr totem::Instant kStart{1s};

TEST(Gathering, OneCallerNeverWaits) {
    cfs::Gathering gathering;
    EXPECT_TRUE(gathering.complete(kStart, 1, 0));
    gathering.sent();
    gathering.answered(kStart + 4ms, 4ms);
    EXPECT_TRUE(gathering.complete(kStart + 4ms, 1, 0));
}

TEST(Gathering, NothingIsSentWhileMoreIsUnderWayThanWaits) {
    const cfs::Gathering gathering;
    EXPECT_TRUE(gathering.complete(kStart, 1, 1));
    EXPECT_FALSE(gathering.complete(kStart, 1, 2));
    EXPECT_TRUE(gathering.complete(kStart, 2, 2));
}

TEST(Gathering, WhoWereAnsweredTogetherAreExpectedForHalfOfWhatItTook) {
    cfs::Gathering gathering;
    for (int i = 0; i < 3; ++i) {
        gathering.answered(kStart, 4ms);
    }
    EXPECT_FALSE(gathering.complete(kStart + 1ms, 2, 0));
    EXPECT_TRUE(gathering.complete(kStart + 1ms, 3, 0));
    EXPECT_EQ(gathering.until(), kStart + 2ms);
    EXPECT_TRUE(gathering.complete(gathering.until(), 1, 0));
    gathering.sent();
    EXPECT_TRUE(gathering.complete(kStart + 1ms, 1, 0));
}

TEST(Gathering, WhoWereAnsweredLongBeforeAreNotExpected) {
    cfs::Gathering gathering;
    gathering.answered(kStart, 4ms);
    gathering.answered(kStart + 2ms, 4ms);
    EXPECT_TRUE(gathering.complete(kStart + 2ms, 1, 0));
}

}  // namespace
