// Writes wait where those of pmxcfs would, for a bounded time.
#include <gtest/gtest.h>

#include "tests/cfs/running_cluster.h"

namespace cfs::testing {
namespace {

using namespace std::chrono_literals;

class HeldWrites : public ::testing::Test {
  protected:
    HeldWrites() { configure(8s); }

    void configure(milliseconds ring_timeout, bool follows_quorum = false) {
        for (const std::uint32_t id : cluster.options.nodes) {
            cluster.input(id, VotingIs{.voting = cluster.node(id).voting,
                                       .follows_quorum = follows_quorum,
                                       .ring_timeout = ring_timeout});
        }
        cluster.run(100ms);
    }
    void set_other_disks_stuck(bool stuck) {
        cluster.node(2).disk_stuck = cluster.node(3).disk_stuck = stuck;
    }
    // Returns the ticket of a write on node 1 that was sent, and has no answer yet.
    std::uint64_t split_during_write(const std::string& name) {
        set_other_disks_stuck(true);
        const auto ticket = cluster.make(1, name);
        cluster.run(5ms);
        cluster.split({{1}, {2}, {3}});
        set_other_disks_stuck(false);
        cluster.run(1s);
        return ticket;
    }

    RunningCluster cluster;
};

TEST_F(HeldWrites, OutlastRepeatedLossesOfQuorum) {
    for (const std::string round : {"1", "2", "3"}) {
        const auto sent = split_during_write("sent" + round);
        EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kNoQuorum);
        const auto held = cluster.make(1, "held" + round);
        cluster.run(6s);
        cluster.heal();
        cluster.run(1s);
        EXPECT_TRUE(cluster.done(sent) && cluster.done(held));
    }
    cluster.check_final();
}

TEST_F(HeldWrites, FailAfterTheRingTimeoutWhateverRingsFormMeanwhile) {
    const auto sent = split_during_write("sent");
    const auto held = cluster.make(1, "held");
    cluster.run(4s);
    cluster.split({{1}, {2, 3}});
    cluster.run(3300ms);
    EXPECT_EQ(cluster.refusal(sent), Refusal::kUncertain);
    EXPECT_EQ(cluster.refusal(held), Refusal::kNotWritable);
    EXPECT_EQ(cluster.refusal(cluster.make(1, "late")), Refusal::kNotWritable);
    cluster.heal();
    cluster.run(1s);
    EXPECT_FALSE(cluster.has(1, "held"));
    cluster.check_final();
}

TEST_F(HeldWrites, EndWithTheirCaller) {
    const auto sent = cluster.make(1, "sent");
    cluster.split({{1}, {2, 3}});
    cluster.run(1s);
    const auto held = cluster.make(1, "held");
    const auto other = cluster.make(1, "other");
    cluster.input(1, CallerGone{sent});
    cluster.input(1, CallerGone{held});
    cluster.heal();
    cluster.run(1s);
    EXPECT_EQ(cluster.refusal(sent), Refusal::kUncertain);
    EXPECT_EQ(cluster.refusal(held), Refusal::kNotWritable);
    EXPECT_FALSE(cluster.has(2, "sent") || cluster.has(2, "held"));
    EXPECT_TRUE(cluster.done(other));
}

TEST_F(HeldWrites, AreNotSentWithoutALease) {
    cluster.run(1s);
    cluster.input(1, QuorumIs{});
    const std::size_t before = cluster.multicasts;
    const auto held = cluster.make(1, "held");
    cluster.run(5s);
    EXPECT_EQ(cluster.multicasts, before);
    cluster.input(1, QuorumIs{true});
    cluster.run(1s);
    EXPECT_TRUE(cluster.done(held));
}

TEST_F(HeldWrites, WaitWhileTheirNodeCatchesUp) {
    cluster.split({{1}, {2, 3}});
    cluster.run(1s);
    const auto held = cluster.make(1, "held");
    cluster.make(2, "missed");
    cluster.run(1s);
    cluster.heal();
    cluster.run(1s);
    EXPECT_TRUE(cluster.done(held));
    cluster.check_final();
}

TEST_F(HeldWrites, WaitForASlowExchange) {
    set_other_disks_stuck(true);
    cluster.split({{1, 2, 3}});
    cluster.run(6s);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kStalled);
    const auto held = cluster.make(1, "held");
    cluster.run(24s);
    set_other_disks_stuck(false);
    cluster.run(5s);
    EXPECT_TRUE(cluster.done(held));
}

TEST_F(HeldWrites, WaitForTheAutomaticOverride) {
    configure(8s, true);
    cluster.make(1, "first");
    cluster.run(1s);
    cluster.kill(2);
    cluster.kill(3);
    cluster.run(9s);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kInsufficient);
    EXPECT_TRUE(cluster.status(1).holding);
}

TEST_F(HeldWrites, EndWithinAMinuteWhateverTheTimersAre) {
    configure(100s);
    const auto sent = split_during_write("sent");
    cluster.run(53s);
    EXPECT_FALSE(cluster.answer(sent));
    cluster.run(1s);
    EXPECT_EQ(cluster.refusal(sent), Refusal::kUncertain);
}

TEST_F(HeldWrites, ANodeThatStartsWithoutQuorumHoldsNone) {
    cluster.split({{1}, {2, 3}});
    cluster.kill(1);
    cluster.start(1);
    configure(8s);
    cluster.run(1s);
    EXPECT_EQ(cluster.refusal(cluster.make(1, "a")), Refusal::kNotWritable);
}

}  // namespace
}  // namespace cfs::testing
