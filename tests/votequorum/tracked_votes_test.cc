// expected_votes_tracking: what was once expected is expected at the next start, whatever the file
// says.
#include <gtest/gtest.h>

#include "tests/votequorum/cluster.h"

namespace {

using totem::group::HostRequest;
using votequorum::Outcome;
using votequorum_test::Cluster;
using votequorum_test::ids;
using votequorum_test::NodeId;
using votequorum_test::TestNode;

class TrackedVotes : public ::testing::Test {
  protected:
    // Configured for three votes.
    void start(std::uint32_t node, std::uint32_t most) {
        cluster.start({.self = NodeId{node}, .expected_votes = 3});
        cluster.at(node).votes.track(most);
    }
    // What the host was asked to keep since the last call; 0: nothing.
    static std::uint32_t kept(TestNode& node) {
        std::uint32_t votes = 0;
        for (const HostRequest& request : std::exchange(node.out.host, {})) {
            EXPECT_EQ(request.kind, HostRequest::Kind::kKeepVotes);
            EXPECT_GT(request.votes, votes);
            votes = request.votes;
        }
        return votes;
    }
    Cluster cluster;
};

TEST_F(TrackedVotes, TheFirstStartExpectsTheListedVotes) {
    cluster.start({.self = NodeId{3},
                   .expected_votes = 1,
                   .listed = ids({1, 2, 3}),
                   .listed_votes = {{NodeId{1}, 1}, {NodeId{2}, 1}, {NodeId{3}, 1}}});
    cluster.at(3).votes.track(0);
    EXPECT_FALSE(cluster.quorate({3}));
    EXPECT_EQ(kept(cluster.at(3)), 3U);
}

TEST_F(TrackedVotes, TheMostIsKeptAndNeverLess) {
    for (const std::uint32_t node : {1, 2, 3, 4, 5}) {
        start(node, 0);
    }
    cluster.form(ids({1}));
    EXPECT_EQ(kept(cluster.at(1)), 3U);
    cluster.form(ids({1, 2, 3}));
    EXPECT_EQ(kept(cluster.at(1)), 0U);
    cluster.form(ids({1, 2, 3, 4, 5}));
    EXPECT_EQ(kept(cluster.at(1)), 5U);
    EXPECT_EQ(cluster.at(1).votes.runtime_keys().ev_tracking_barrier, 5U);

    auto& node = cluster.at(1);
    node.votes.reconfigure(node.votes.ballot().options(), node.out);
    cluster.settle(ids({1, 2, 3, 4, 5}));
    EXPECT_EQ(node.votes.ballot().self().expected_votes, 5U) << "the file says three";
}

// Two of the five have started anew, with a file that knows of three nodes only.
TEST_F(TrackedVotes, ADetachedPartNeedsAMajorityOfTheMost) {
    start(1, 5);
    start(2, 5);
    cluster.form(ids({1, 2}));
    EXPECT_EQ(cluster.at(1).votes.ballot().threshold(), 3U);
    EXPECT_FALSE(cluster.at(1).quorate());
}

// One that remembers is enough, although it is not quorate either.
TEST_F(TrackedVotes, OneRemembersForAll) {
    start(1, 3);
    start(2, 5);
    cluster.form(ids({1, 2}));
    EXPECT_FALSE(cluster.at(1).quorate());
    EXPECT_FALSE(cluster.at(2).quorate());
    EXPECT_EQ(kept(cluster.at(1)), 0U) << "it has not seen them itself";
}

TEST_F(TrackedVotes, NoCommandGoesBelow) {
    start(1, 5);
    cluster.form(ids({1}));
    auto& node = cluster.at(1);
    EXPECT_EQ(node.votes.set_expected(1, node.out), Outcome::kRefused);
    EXPECT_EQ(node.votes.set_expected(5, node.out), Outcome::kSent);
}

TEST_F(TrackedVotes, AQuorateNodeKnowsBetter) {
    for (const std::uint32_t node : {1, 2, 3}) {
        start(node, 0);
    }
    cluster.form(ids({1, 2, 3}));
    cluster.crash(NodeId{3});
    start(3, 6);
    cluster.form(ids({1, 2, 3}));
    EXPECT_TRUE(cluster.at(3).quorate());
    EXPECT_EQ(cluster.at(3).votes.ballot().self().expected_votes, 3U);
}

}  // namespace
