// Whether files are shown as writable, and whether a change may be asked for, by what is in the
// way.
#include "cfs/daemon/published.h"

#include <gtest/gtest.h>

#include "cfs/core/tree/state.h"
#include "cfs/daemon/instants.h"

namespace {

using cfs::Obstacle;
using cfs::Published;
using cfs::Status;

class PublishedTest : public ::testing::Test {
  protected:
    struct Seen {
        bool writable = false, accepting = false;
        friend bool operator==(const Seen&, const Seen&) = default;
    };
    Seen after(Obstacle obstacle, bool holding = false) {
        Status status;
        status.holding = holding;
        status.obstacle = obstacle;
        published_.publish(std::move(status));
        return {published_.writable(), published_.accepting()};
    }

    Published published_{"n1", cfs::State{}.snapshot(), [](bool) {}};
};

constexpr std::array kRefusing{
    Obstacle::kStarting, Obstacle::kNoQuorum,    Obstacle::kForeign, Obstacle::kInsufficient,
    Obstacle::kBehind,   Obstacle::kConflict,    Obstacle::kVoting,  Obstacle::kEarlierVotes,
    Obstacle::kNewer,    Obstacle::kStoreFailed, Obstacle::kStopped, Obstacle::kOlder};

TEST_F(PublishedTest, NothingIsShownAsWritableOnceTheLeaseHasEnded) {
    published_.publish_lease_end(cfs::clock_now() + std::chrono::hours{1});
    EXPECT_TRUE(after(Obstacle::kNone).writable);
    published_.publish_lease_end(cfs::clock_now());
    EXPECT_FALSE(published_.writable());
}

TEST_F(PublishedTest, ANodeIsNewIfTheLastListLackedItsIdOrGaveItAnotherName) {
    using cfs::NodeId;
    const auto new_after = [this](std::vector<cfs::ClusterNode> nodes) {
        published_.publish(cfs::ClusterInfo{.nodes = std::move(nodes)});
        return published_.take_new_nodes();
    };
    const cfs::ClusterNode one{"n1", NodeId{1}};
    const cfs::ClusterNode two{"n2", NodeId{2}};
    EXPECT_TRUE(new_after({one, two}).empty());
    EXPECT_TRUE(new_after({}).empty());  // the ring daemon restarts
    EXPECT_TRUE(new_after({one, two}).empty());
    EXPECT_TRUE(new_after({one}).empty());
    EXPECT_EQ(new_after({one, two}), std::set{two.id});
    published_.publish_address(two.id, "10.0.0.2");
    EXPECT_EQ(new_after({one, {"other", two.id, false, "10.0.0.9"}}), std::set{two.id});
    EXPECT_EQ(published_.cluster().nodes.back().address, "10.0.0.9");
}

TEST_F(PublishedTest, NothingIsAskedForBeforeTheFirstStatus) {
    EXPECT_FALSE(published_.writable());
    EXPECT_FALSE(published_.accepting());
}

TEST_F(PublishedTest, WhileChangesAreHeldModesFollowQuorum) {
    EXPECT_EQ(after(Obstacle::kNone), (Seen{true, true}));
    EXPECT_EQ(after(Obstacle::kStalled, true), (Seen{true, true}));
    EXPECT_EQ(after(Obstacle::kNoQuorum, true), (Seen{false, true}));
    EXPECT_EQ(after(Obstacle::kNoQuorum), (Seen{false, false}));
}

TEST_F(PublishedTest, WhileMembersExchangeChangesWaitAndModesStay) {
    EXPECT_EQ(after(Obstacle::kNone), (Seen{true, true}));
    EXPECT_EQ(after(Obstacle::kExchange), (Seen{true, true}));
    EXPECT_EQ(after(Obstacle::kExchange), (Seen{true, true}));
    EXPECT_EQ(after(Obstacle::kNone), (Seen{true, true}));
}

TEST_F(PublishedTest, WhatRefusesDoesSoAtOnceAlsoAfterAnExchange) {
    for (const Obstacle obstacle : kRefusing) {
        after(Obstacle::kNone);
        EXPECT_EQ(after(obstacle), Seen{}) << to_string(obstacle);
        after(Obstacle::kNone);
        after(Obstacle::kExchange);
        EXPECT_EQ(after(obstacle), Seen{}) << to_string(obstacle);
        EXPECT_EQ(after(Obstacle::kExchange), (Seen{false, true}))
            << "it may end well, and does not show so before";
    }
}

// The replica says ENOSPC. It has left the group, so it cannot vouch for quorum.
TEST_F(PublishedTest, OfAFullDiskTheReplicaTells) {
    EXPECT_EQ(after(Obstacle::kDiskFull), (Seen{false, true}));
}

}  // namespace
