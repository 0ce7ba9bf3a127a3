// The quorum device of a node that has learned of its removal from the cluster.
#include <gtest/gtest.h>

#include "tests/votequorum/cluster.h"

namespace {

using votequorum::DeviceAnswer;
using votequorum::Removal;
using votequorum_test::Cluster;
using votequorum_test::ids;
using votequorum_test::NodeId;
using votequorum_test::TestNode;

// One node of a pair, which has quorum by the device's vote.
class RemovedDevice : public ::testing::Test {
  protected:
    RemovedDevice() {
        cluster.start({.self = NodeId{1}, .expected_votes = 3, .device = {{.votes = 1}}});
        cluster.form(ids({1}));
        register_and_vote();
    }
    TestNode& node() { return cluster.at(1); }
    void register_and_vote() {
        cluster.register_device(1, ids({1}));
        EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
        cluster.settle(ids({1}));
        EXPECT_TRUE(node().quorate());
    }
    void learn(const std::optional<Removal>& removal) {
        node().votes.set_removal(removal, node().out);
        cluster.settle(ids({1}));
    }

    Cluster cluster;
};

TEST_F(RemovedDevice, IsRefusedUntilTheNodeIsListedAgain) {
    learn(Removal{.confirmed = true});
    EXPECT_FALSE(node().quorate());
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kNotRegistered);
    EXPECT_EQ(node().votes.register_device(Cluster::kDevice, node().out), DeviceAnswer::kRemoved);
    learn(std::nullopt);
    register_and_vote();
}

TEST_F(RemovedDevice, StaysIfThatFileIsNotConfirmed) {
    learn(Removal{.has_device = true});
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    EXPECT_TRUE(node().quorate());
}

TEST_F(RemovedDevice, StaysBesideAForcedFileUntilThatHasADevice) {
    learn(Removal{.confirmed = true, .forked = true});
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    learn(Removal{.confirmed = true, .forked = true, .has_device = true});
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kNotRegistered);
}

}  // namespace
