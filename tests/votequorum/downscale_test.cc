// allow_downscale: who leaves in order is not expected any more (properties.md Q13).
#include <gtest/gtest.h>

#include "tests/votequorum/cluster.h"

namespace {

using votequorum::Outcome;
using votequorum_test::Cluster;
using votequorum_test::ids;
using votequorum_test::NodeId;

// Five nodes on one ring, configured for three votes.
class Downscale : public ::testing::Test {
  protected:
    void SetUp() override { start_all(); }
    void start_all() {
        for (const std::uint32_t node : {1, 2, 3, 4, 5}) {
            start(node);
        }
        ASSERT_TRUE(cluster.quorate({1, 2, 3, 4, 5}));
    }
    void start(std::uint32_t node) {
        options.self = NodeId{node};
        cluster.start(options);
        cluster.at(node).votes.track(5);
    }
    void shrink_to_three() {
        cluster.say_farewell(NodeId{5});
        cluster.say_farewell(NodeId{4});
        ASSERT_TRUE(cluster.quorate({1, 2, 3}));
    }
    std::uint32_t expected() { return cluster.at(1).votes.ballot().self().expected_votes; }

    votequorum::Options options{.expected_votes = 3, .allow_downscale = true};
    Cluster cluster;
};

TEST_F(Downscale, FollowsLeavesDownToWhatIsConfigured) {
    cluster.say_farewell(NodeId{5});
    EXPECT_EQ(expected(), 4U);
    EXPECT_EQ(cluster.at(1).out.notices.back().text, "allow_downscale");
    cluster.say_farewell(NodeId{4});
    cluster.say_farewell(NodeId{3});
    EXPECT_TRUE(cluster.quorate({1, 2}));
    EXPECT_EQ(expected(), 3U);
    EXPECT_EQ(cluster.at(1).votes.ballot().most_expected(), 5U);
    cluster.say_farewell(NodeId{2});
    EXPECT_FALSE(cluster.quorate({1}));
}

TEST_F(Downscale, DoesNotFollowDeaths) {
    EXPECT_TRUE(cluster.quorate({1, 2, 3}));
    EXPECT_FALSE(cluster.quorate({1, 2}));
}

TEST_F(Downscale, GivesNoQuorumWhereThereWasNone) {
    options.expected_votes = 1;
    start_all();
    EXPECT_FALSE(cluster.quorate({1, 2}));
    cluster.say_farewell(NodeId{2});
    EXPECT_FALSE(cluster.at(1).quorate());
}

TEST_F(Downscale, NeedsTheOptionOnBothSides) {
    options.allow_downscale = false;
    start(1);
    ASSERT_TRUE(cluster.quorate({1, 2, 3, 4, 5}));
    cluster.say_farewell(NodeId{1});
    EXPECT_EQ(cluster.at(2).votes.ballot().self().expected_votes, 5U);
    cluster.say_farewell(NodeId{5});
    EXPECT_EQ(expected(), 5U);
}

// As when several are stopped at once, and the first one ends the ring.
TEST_F(Downscale, ALeaveThatARingOvertakesIsSaidAgain) {
    auto& leaver = cluster.at(5);
    leaver.votes.leave(leaver.out);
    leaver.out.sent.clear();
    EXPECT_TRUE(leaver.votes.taking_leave());
    cluster.form(ids({1, 2, 3, 5}));
    EXPECT_FALSE(leaver.votes.taking_leave());
    EXPECT_EQ(expected(), 3U);
}

// Nodes 1 and 2 hear of both leaves and go on as two of three; node 3 has heard of none.
TEST_F(Downscale, WhoLeavesMakesNoSecondSideQuorate) {
    for (const std::uint32_t node : {4, 5}) {
        cluster.at(node).votes.leave(cluster.at(node).out);
        EXPECT_FALSE(cluster.at(node).quorate());
    }
    cluster.settle(ids({1, 2, 4, 5}));
    EXPECT_TRUE(cluster.quorate({1, 2}));
    EXPECT_FALSE(cluster.quorate({3, 4, 5}));
}

TEST_F(Downscale, WhoReturnsIsExpectedAgain) {
    shrink_to_three();
    start(4);
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4}));
    EXPECT_EQ(expected(), 4U);
}

TEST_F(Downscale, AReloadCallsNobodyBack) {
    shrink_to_three();
    auto& node = cluster.at(1);
    for (const std::uint32_t fewest : {3, 2, 4}) {
        options.expected_votes = fewest;
        node.votes.reconfigure(options, node.out);
        cluster.settle(ids({1, 2, 3}));
        EXPECT_EQ(expected(), std::max(fewest, 3U));
    }
}

TEST_F(Downscale, WithoutQuorumAllAreExpectedUntilAnAdministratorSaysOtherwise) {
    shrink_to_three();
    EXPECT_FALSE(cluster.quorate({1}));
    EXPECT_FALSE(cluster.quorate({1, 2}));
    auto& node = cluster.at(1);
    EXPECT_EQ(node.votes.set_expected(3, node.out), Outcome::kSent);
    cluster.settle(ids({1, 2}));
    EXPECT_TRUE(node.quorate());
}

}  // namespace
