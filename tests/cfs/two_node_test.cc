// With two_node either replica writes alone. Which history is kept when both did.
#include <gtest/gtest.h>

#include "tests/cfs/site.h"

namespace two_node_test {

using namespace std::chrono_literals;
using cfs::Obstacle;
using Paths = std::vector<std::string>;

class Pair : public cfs::testing::Site {
  public:
    Pair() : Site({1, 2}) {
        node(1).two_node = node(2).two_node = true;
        set_voting(options.voting);
        run(2s);
    }

    void both_write() {
        cut({{1}, {2}});
        EXPECT_TRUE(writes(1, "from1") && writes(2, "from2"));
    }
};

TEST(TwoNode, EitherNodeWritesAloneAsUnderAnOverride) {
    for (const std::uint32_t dead : {1U, 2U}) {
        const std::uint32_t survivor = 3 - dead;
        Pair pair;
        EXPECT_FALSE(pair.status(survivor).override_epoch);
        pair.power_cut(dead);
        EXPECT_TRUE(pair.writes(survivor, "a"));
        EXPECT_TRUE(pair.status(survivor).override_epoch);
        pair.restart(survivor);
        EXPECT_TRUE(pair.writes(survivor, "b"));
        pair.power_on(dead);
        pair.meet();
        EXPECT_TRUE(pair.all_have("b"));
        EXPECT_FALSE(pair.status(survivor).override_epoch);
        EXPECT_EQ(pair.saved(1) + pair.saved(2), 0U);
    }
}

TEST(TwoNode, WithoutTheOptionOnlyTheTieBreakNodeWrites) {
    cfs::testing::Site site({1, 2});
    site.cut({{1}, {2}});
    EXPECT_TRUE(site.writes(1, "a"));
    EXPECT_EQ(site.status(2).obstacle, Obstacle::kInsufficient);
}

TEST(TwoNode, ANodeWritesWhileTheOtherCfsdIsStoppedOrItsDiskIsFull) {
    Pair stopped;
    stopped.kill(1);
    EXPECT_TRUE(stopped.writes(2, "a"));
    Pair full;
    full.node(1).disk_full = true;
    EXPECT_TRUE(full.writes(2, "a"));
    full.node(1).disk_full = false;
    full.run(5s);
    EXPECT_TRUE(full.all_have("a"));
}

// One node is unplugged and runs on. The other does the work, and reboots.
TEST(TwoNode, ARestartDoesNotCostTheWorkingNodeItsFiles) {
    for (const std::uint32_t working : {1U, 2U}) {
        Pair pair;
        pair.both_write();
        pair.restart(working);
        EXPECT_TRUE(pair.writes(working, "restarted"));
        pair.meet();
        EXPECT_TRUE(pair.all_have("restarted"));
        EXPECT_EQ(pair.saved_paths(3 - working), Paths{"/from" + std::to_string(3 - working)});
    }
}

TEST(TwoNode, IfBothWroteTheHigherVersionWins) {
    for (const bool restarted : {false, true}) {
        Pair pair;
        pair.both_write();
        ASSERT_TRUE(pair.writes(2, "more"));
        if (restarted) {
            pair.restart(1);
            pair.restart(2);
        }
        pair.meet();
        EXPECT_TRUE(pair.all_have("from2"));
        EXPECT_EQ(pair.saved_paths(1), Paths{"/from1"});
    }
}

TEST(TwoNode, WithEqualVersionsTheLaterChangeWins) {
    Pair pair;
    pair.both_write();
    pair.meet();
    EXPECT_TRUE(pair.all_have("from2"));
    EXPECT_EQ(pair.saved_paths(1), Paths{"/from1"});
}

// Node 1 breaks the tie in a shared epoch, so its disk alone has acknowledged the write.
TEST(TwoNode, ALastWriteOfTheTieBreakNodeDoesNotBeatTheSurvivor) {
    for (const bool restarted : {false, true}) {
        Pair pair;
        pair.node(2).paused = true;
        ASSERT_TRUE(pair.writes(1, "last"));
        pair.power_cut(1);
        std::erase_if(pair.node(2).inbox, [](const auto& event) { return !event.view; });
        pair.node(2).paused = false;
        pair.run(1s);
        ASSERT_TRUE(pair.writes(2, "a") && pair.writes(2, "b"));
        if (restarted) {
            pair.restart(2);
        }
        pair.power_on(1);
        pair.meet();
        EXPECT_TRUE(pair.has(2, "a"));
        EXPECT_EQ(pair.status(2).obstacle, Obstacle::kNone);
        EXPECT_EQ(pair.saved_paths(1), Paths{"/last"});
    }
}

TEST(TwoNode, AfterABootANodeWaitsForTheOtherCfsd) {
    Pair pair;
    pair.kill(2);
    ASSERT_TRUE(pair.writes(1, "a"));
    pair.kill(1);
    pair.start(2);
    pair.run(4s);
    EXPECT_FALSE(pair.replica(2).writable());
    pair.start(1);
    pair.run(1s);
    EXPECT_TRUE(pair.all_have("a"));
}

TEST(TwoNode, AnEmptiedNodeDoesNotWriteAlone) {
    Pair pair;
    pair.power_cut(1);
    pair.restart(2, true);
    pair.run(15s);
    EXPECT_EQ(pair.status(2).obstacle, Obstacle::kFounding);
}

}  // namespace two_node_test
