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

}  // namespace
}  // namespace votequorum_test
