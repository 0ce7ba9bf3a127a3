// auto_tie_breaker (properties.md Q12): of two halves, the one with the chosen node keeps quorum.
#include "votequorum/core/tie_breaker.h"

#include <gtest/gtest.h>

#include "tests/votequorum/cluster.h"

namespace {

using votequorum::TieBreaker;
using votequorum_test::Cluster;
using votequorum_test::ids;
using votequorum_test::Nodes;
using votequorum_test::Options;
using Kind = TieBreaker::Kind;

TEST(TieBreakingNode, IsChosenAmongThoseThatWereThere) {
    EXPECT_EQ(TieBreaker{}.among(ids({1, 2})), std::nullopt);
    EXPECT_EQ(TieBreaker{Kind::kLowest}.among(ids({2, 3})), totem::NodeId{2});
    EXPECT_EQ(TieBreaker{Kind::kHighest}.among(ids({2, 3})), totem::NodeId{3});
    EXPECT_EQ(TieBreaker{Kind::kHighest}.among({}), std::nullopt);
    const TieBreaker list{Kind::kList, ids({4, 2, 3})};
    EXPECT_EQ(list.among(ids({1, 2, 3})), totem::NodeId{2});
    EXPECT_EQ(list.among(ids({1, 5})), std::nullopt);
}

TEST(FormerVotes, TakeAMajorityOrTheHalfThatHasKeptQuorum) {
    votequorum::FormerVotes::Table four;
    for (const totem::NodeId node : ids({1, 2, 3, 4})) {
        four[node] = 1;
    }
    votequorum::FormerVotes former(four, ids({1, 2}));
    EXPECT_TRUE(former.suffice(ids({2, 3, 4})));
    EXPECT_TRUE(former.suffice(ids({1, 2, 5})));
    EXPECT_FALSE(former.suffice(ids({3, 4, 5})));
    former.on_quorum_lost();
    EXPECT_FALSE(former.suffice(ids({1, 2, 5})));
}

class TieBreakerTest : public ::testing::Test {
  protected:
    void start(std::uint32_t nodes, TieBreaker tie_breaker, bool wait_for_all = false) {
        options_ = {.expected_votes = nodes,
                    .wait_for_all = wait_for_all,
                    .tie_breaker = std::move(tie_breaker)};
        cluster.start_all(nodes, options_);
    }
    void restart(std::uint32_t node) {
        cluster.crash(totem::NodeId{node});
        options_.self = totem::NodeId{node};
        cluster.start(options_);
    }
    Cluster cluster;

  private:
    Options options_;
};

TEST_F(TieBreakerTest, TheHalfWithTheLowestNodeKeepsQuorum) {
    start(4, {Kind::kLowest});
    EXPECT_FALSE(cluster.quorate({1, 2})) << "no half starts a cluster";
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4}));
    EXPECT_TRUE(cluster.quorate({1, 2}));
    EXPECT_FALSE(cluster.quorate({3, 4}));
    EXPECT_EQ(cluster.at(1).votes.ballot().threshold(), 3U);
    EXPECT_FALSE(cluster.quorate({1}));
}

TEST_F(TieBreakerTest, QuorumIsNotInterruptedOnTheWay) {
    start(4, {Kind::kHighest});
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4}));
    cluster.at(4).views.clear();
    EXPECT_TRUE(cluster.quorate({1, 4}));
    for (const auto& view : cluster.at(4).views) {
        EXPECT_TRUE(view.quorate);
    }
    EXPECT_FALSE(cluster.quorate({2, 3}));
}

// A node that is down decides nothing, nor does it when it comes back to the other half.
TEST_F(TieBreakerTest, TheNodeIsOneOfThoseThatWereThere) {
    for (const TieBreaker& tie_breaker :
         {TieBreaker{Kind::kLowest}, TieBreaker{Kind::kList, ids({1, 2})}}) {
        start(4, tie_breaker);
        EXPECT_TRUE(cluster.quorate({1, 2, 3, 4}));
        EXPECT_FALSE(cluster.quorate({1}));
        EXPECT_TRUE(cluster.quorate({2, 3, 4}));
        EXPECT_TRUE(cluster.quorate({2, 3}));
        EXPECT_FALSE(cluster.quorate({4}));
        EXPECT_FALSE(cluster.quorate({1, 4}));
        EXPECT_TRUE(cluster.at(2).quorate());
    }
}

TEST_F(TieBreakerTest, AHalfThatLostQuorumDoesNotRegainIt) {
    start(4, {Kind::kLowest});
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4}));
    EXPECT_TRUE(cluster.quorate({1, 2}));
    EXPECT_FALSE(cluster.quorate({1}));
    restart(2);
    EXPECT_FALSE(cluster.quorate({1, 2}));
    EXPECT_TRUE(cluster.quorate({1, 2, 3}));
}

// Two of five may go on only when the others cannot be three together.
TEST_F(TieBreakerTest, OddVotes) {
    start(5, {Kind::kLowest}, true);
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4, 5}));
    EXPECT_FALSE(cluster.quorate({1, 2}));
    EXPECT_TRUE(cluster.quorate({3, 4, 5}));
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4, 5}));
    EXPECT_TRUE(cluster.quorate({1, 2, 3}));
    EXPECT_FALSE(cluster.quorate({4}));
    EXPECT_FALSE(cluster.quorate({5}));
    EXPECT_TRUE(cluster.quorate({1, 2}));
    EXPECT_FALSE(cluster.quorate({3}));
    EXPECT_FALSE(cluster.quorate({3, 4, 5})) << "they wait for all";
}

// A real peer says that it is quorate in the synchronisation in which it loses that.
TEST_F(TieBreakerTest, APeersWordGivesNoQuorumToTheOtherHalf) {
    start(4, {Kind::kLowest});
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4}));
    votequorum::Ballot ballot = cluster.at(3).votes.ballot();
    ballot.keep_only(ids({3, 4}));
    ballot.decide(votequorum::Ballot::Gain::kForbidden);
    ballot.admit(ids({3, 4}),
                 {{totem::NodeId{3}, {totem::NodeId{3}, 1, 4, 0}},
                  {totem::NodeId{4}, {totem::NodeId{4}, 1, 4, votequorum::kFlagQuorate}}});
    ballot.decide(votequorum::Ballot::Gain::kAllowed);
    EXPECT_FALSE(ballot.quorate());
}

TEST_F(TieBreakerTest, ARecordFromBeforeHigherExpectedVotesGivesNoQuorumBack) {
    start(4, {Kind::kLowest});
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4}));
    EXPECT_TRUE(cluster.quorate({1, 2}));
    votequorum::Ballot ballot = cluster.at(1).votes.ballot();
    ballot.set_expected(6);
    ballot.decide(votequorum::Ballot::Gain::kAllowed);
    ASSERT_FALSE(ballot.quorate());
    ballot.learn({totem::NodeId{2}, 2, 4, votequorum::kFlagQuorate});
    ballot.decide(votequorum::Ballot::Gain::kAllowed);
    EXPECT_FALSE(ballot.quorate());
}

TEST_F(TieBreakerTest, TwoNodeIsOutOfForceBesideIt) {
    cluster.start_all(2, {.two_node = true, .tie_breaker = {Kind::kLowest}});
    EXPECT_TRUE(cluster.quorate({1, 2}));
    EXPECT_FALSE(cluster.at(1).votes.ballot().two_node());
    EXPECT_FALSE(cluster.quorate({2}));
    EXPECT_TRUE(cluster.quorate({1}));
    EXPECT_EQ(cluster.at(1).votes.runtime_keys().atb_type, Kind::kLowest);
}

}  // namespace
