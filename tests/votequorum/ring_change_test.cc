// What votequorum has queued, or only half learnt, when its ring ends.
#include <algorithm>

#include <gtest/gtest.h>

#include "tests/votequorum/vote_quorum_test.h"

namespace votequorum_test {
namespace {

class RingChange : public VoteQuorumTest {
  protected:
    std::ptrdiff_t drops_logged(std::uint32_t node) {
        using totem::group::Notice;
        return std::ranges::count(cluster.at(node).out.notices, Notice::Kind::kCommandDropped,
                                  &Notice::kind);
    }
};

TEST_F(RingChange, DropsAnUnsentOverrideAndLogsIt) {
    cluster.start_all(5);
    EXPECT_FALSE(cluster.quorate({1}));
    EXPECT_EQ(cluster.at(1).votes.set_expected(1, cluster.at(1).out), votequorum::Outcome::kSent);
    EXPECT_FALSE(cluster.quorate({1, 2}));
    EXPECT_EQ(numbers(cluster.at(2)).expected, 5U);
    EXPECT_EQ(drops_logged(1), 1);
}

TEST_F(RingChange, DropsAnUnsentCancellationOfWaitForAll) {
    cluster.start_all(3, {.wait_for_all = true});
    EXPECT_FALSE(cluster.quorate({1}));
    EXPECT_EQ(cluster.at(1).votes.cancel_wait_for_all(cluster.at(1).out),
              votequorum::Outcome::kSent);
    EXPECT_FALSE(cluster.quorate({1, 2}));
    EXPECT_EQ(drops_logged(1), 1);
}

TEST_F(RingChange, LogsNoDropOfADeliveredCommand) {
    cluster.start_all(3);
    EXPECT_FALSE(cluster.quorate({1}));
    set_expected(1, 1, ids({1}));
    EXPECT_TRUE(cluster.quorate({1, 2}));
    EXPECT_EQ(drops_logged(1), 0);
}

TEST_F(RingChange, SendsTheVotesOfAReloadAgain) {
    cluster.start_all(4);
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4}));
    cluster.at(1).votes.reconfigure({.self = NodeId{1}, .expected_votes = 5}, cluster.at(1).out);
    EXPECT_TRUE(cluster.quorate({1, 2, 3}));
    EXPECT_EQ(numbers(cluster.at(2)).expected, 5U);
    EXPECT_EQ(drops_logged(1), 0);
}

// Nodes 3, 4 and 5 may have completed that ring, and then have a majority.
TEST_F(RingChange, AShrunkSideExpectsTheVotesOfAnOvertakenRing) {
    constexpr std::chrono::milliseconds kWindow{1000};
    cluster.start_all(5, {.wait_for_all = true, .last_man_standing = kWindow});
    EXPECT_TRUE(cluster.quorate({1, 2, 3, 4, 5}));
    EXPECT_TRUE(cluster.quorate({1, 2, 3}));
    cluster.wait(kWindow);
    cluster.settle(ids({1, 2, 3}));
    EXPECT_TRUE(cluster.quorate({1, 2}));
    cluster.form_and_abort(ids({1, 2, 3, 4, 5}));
    EXPECT_FALSE(cluster.quorate({1, 2}));
}

// Node 1 may have completed that ring, and then breaks the tie for its own half.
TEST_F(RingChange, AHalfNeedsTheTieBreakersOfBothRings) {
    const auto keeps_quorum = [](std::initializer_list<std::uint32_t> half) {
        Cluster four;
        four.start_all(4, {.tie_breaker = {votequorum::TieBreaker::Kind::kLowest}});
        EXPECT_TRUE(four.quorate({1, 2, 3, 4}));
        EXPECT_TRUE(four.quorate({2, 3, 4}));
        EXPECT_FALSE(four.quorate({1}));
        four.form_and_abort(ids({1, 2, 3, 4}));
        return four.quorate(half);
    };
    EXPECT_FALSE(keeps_quorum({2, 4}));
    EXPECT_TRUE(keeps_quorum({2, 3, 4}));
}

}  // namespace
}  // namespace votequorum_test
