// The quorum device among nodes that come and go: samples/quorumtool-qdevice.txt retold, what
// corosync 3.1.7 answered to the same calls, and the properties Q10 and Q14 case by case.
#include <gtest/gtest.h>

#include "tests/votequorum/cluster.h"

namespace {

using std::chrono::milliseconds;
using totem::group::Notice;
using totem::group::SyncStep;
using votequorum::DeviceAnswer;
using votequorum_test::Cluster;
using votequorum_test::ids;
using votequorum_test::NodeId;
using votequorum_test::Nodes;
using votequorum_test::Options;
using votequorum_test::TestNode;

constexpr const char* kName = Cluster::kDevice;

// `count` nodes of one vote each and a device.
void start(Cluster& cluster, std::uint32_t count, std::uint32_t device_votes,
           bool wait_for_all = false) {
    Options options;
    options.expected_votes = count + device_votes;
    options.wait_for_all = wait_for_all;
    options.device = {.votes = device_votes};
    for (std::uint32_t id = 1; id <= count; ++id) {
        options.self = NodeId{id};
        cluster.start(options);
    }
}

class DeviceTest : public ::testing::Test {
  protected:
    DeviceTest() { start(cluster, 2, 1); }

    // Both nodes on one ring, and the device votes for it.
    void form_with_device() {
        cluster.form(both);
        for (const std::uint32_t node : {1, 2}) {
            cluster.register_device(node, both);
            EXPECT_EQ(cluster.poll(node, true), DeviceAnswer::kDone);
            cluster.settle(both);
        }
        cluster.device_favours = NodeId{1};
    }
    // A ring without the other node begins, and nobody has polled yet.
    totem::RingId begin_alone(TestNode& node) {
        const totem::RingId ring{NodeId{1}, node.ring.seq + 4000};
        node.configuration({totem::Configuration::Kind::kTransitional, ring, ids({1}), {}, {}});
        node.configuration({totem::Configuration::Kind::kRegular, ring, ids({1}), {}, {}});
        node.quorum.sync_begin(ring, ids({1}), ids({1}), node.out);
        node.out.sent.clear();
        node.out.notices.clear();
        node.votes.sync_begin(ring, ids({1}), ids({1}), node.out);
        return ring;
    }
    void finish_alone(TestNode& node) {
        EXPECT_EQ(node.votes.sync_step(node.out), SyncStep::kDone);
        for (const auto& message : std::exchange(node.out.sent, {})) {
            cluster.inject(NodeId{1}, message.function, message.bytes, ids({1}));
        }
        node.votes.sync_activate(node.out);
        node.complete();
    }

    Cluster cluster;
    const Nodes both = ids({1, 2});
};

TEST_F(DeviceTest, IsTheThirdVoteOfTwoNodes) {
    form_with_device();
    for (const std::uint32_t node : {1, 2}) {
        const auto tally = cluster.at(node).votes.ballot().tally();
        EXPECT_EQ(tally.total, 3U);
        EXPECT_EQ(tally.highest_expected, 3U);
        EXPECT_EQ(cluster.at(node).votes.ballot().threshold(), 2U);
    }
    // Either may go: the device votes for who is left, and it never stops being quorate.
    for (const std::uint32_t left : {1, 2}) {
        cluster.device_favours = NodeId{left};
        cluster.at(left).views.clear();
        cluster.form(ids({left}));
        EXPECT_TRUE(cluster.at(left).quorate());
        cluster.form(ids({3 - left}));
        EXPECT_FALSE(cluster.at(3 - left).quorate()) << "the device votes for the other";
        EXPECT_TRUE(std::ranges::all_of(cluster.at(left).views, &votequorum::QuorumView::quorate));
        cluster.form(both);
        EXPECT_TRUE(cluster.at(3 - left).quorate());
    }
}

TEST_F(DeviceTest, NobodyNeedsItWhileAllAreThere) {
    form_with_device();
    EXPECT_EQ(cluster.poll(1, false), DeviceAnswer::kDone);
    EXPECT_EQ(cluster.poll(2, false), DeviceAnswer::kDone);
    cluster.settle(both);
    EXPECT_TRUE(cluster.at(1).quorate());
    EXPECT_EQ(cluster.at(1).votes.ballot().tally().total, 2U);
}

// Q14: whoever loses the vote is not quorate from that moment, also while its ring changes.
TEST_F(DeviceTest, AVoteThatIsTakenBackIsGoneAtOnce) {
    form_with_device();
    cluster.form(ids({1}));
    auto& node = cluster.at(1);
    ASSERT_TRUE(node.quorate());
    EXPECT_EQ(cluster.poll(1, false), DeviceAnswer::kDone);
    EXPECT_FALSE(node.quorate());
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    EXPECT_TRUE(node.quorate());

    begin_alone(node);
    EXPECT_TRUE(node.quorate()) << "its last word counts until the next";
    EXPECT_EQ(cluster.poll(1, false), DeviceAnswer::kDone);
    EXPECT_FALSE(node.quorate());
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    EXPECT_FALSE(node.quorate()) << "gained only when the ring is synchronised";
    finish_alone(node);
    EXPECT_TRUE(node.quorate());
}

TEST_F(DeviceTest, IsWaitedForAfterAChange) {
    form_with_device();
    auto& node = cluster.at(1);
    const totem::RingId before = node.ring;
    begin_alone(node);
    ASSERT_EQ(node.out.notices.size(), 1U);
    EXPECT_EQ(node.out.notices[0].kind, Notice::Kind::kDeviceAwaited);
    EXPECT_EQ(node.out.notices[0].text, kName);
    EXPECT_EQ(node.out.notices[0].a, 30000U);
    EXPECT_EQ(node.votes.sync_step(node.out), SyncStep::kWaiting);
    EXPECT_TRUE(node.out.sent.empty());
    EXPECT_EQ(node.votes.poll_device({kName, before, true}, node.out), DeviceAnswer::kOtherRing);
    EXPECT_EQ(node.votes.sync_step(node.out), SyncStep::kWaiting);
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    finish_alone(node);
    EXPECT_TRUE(node.quorate());
}

// A ring that is overtaken gives the silent device no more time.
TEST_F(DeviceTest, IsLostWhenItSaysNothingOfTheNewRing) {
    form_with_device();
    auto& node = cluster.at(1);
    begin_alone(node);
    cluster.wait(milliseconds{20000});
    EXPECT_EQ(node.votes.sync_step(node.out), SyncStep::kWaiting);
    node.votes.sync_abort(node.out);
    begin_alone(node);
    cluster.wait(milliseconds{9999});
    EXPECT_EQ(node.votes.sync_step(node.out), SyncStep::kWaiting);
    EXPECT_TRUE(node.quorate());
    cluster.wait(milliseconds{1});
    EXPECT_FALSE(node.quorate());
    finish_alone(node);
    EXPECT_FALSE(node.quorate());

    // Nobody waits for a device that is lost.
    begin_alone(node);
    finish_alone(node);
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    EXPECT_TRUE(node.quorate());
}

TEST_F(DeviceTest, IsDeadWhenItStopsPolling) {
    form_with_device();
    cluster.form(ids({1}));
    auto& node = cluster.at(1);
    for (int i = 0; i < 3; ++i) {
        cluster.wait(milliseconds{9999});
        EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
        EXPECT_TRUE(node.quorate());
    }
    node.out.notices.clear();
    cluster.wait(milliseconds{10000});
    EXPECT_FALSE(node.quorate());
    ASSERT_FALSE(node.out.notices.empty());
    EXPECT_EQ(node.out.notices[0].kind, Notice::Kind::kDeviceLost);
    EXPECT_EQ(node.votes.device().flags(), votequorum::kFlagDeviceRegistered);
}

TEST_F(DeviceTest, AHostCanGiveUpTheQuorumThatItsVoteGives) {
    form_with_device();
    EXPECT_TRUE(cluster.quorate({1}));
    auto& node = cluster.at(1);
    node.votes.set_former_votes(votequorum::FormerVotes::Table{}, node.out);
    EXPECT_TRUE(node.quorate());
    node.votes.set_former_votes(votequorum::FormerVotes::absent(), node.out);
    EXPECT_FALSE(node.quorate());
    ASSERT_EQ(node.votes.cancel_wait_for_all(node.out), votequorum::Outcome::kSent);
    cluster.settle(ids({1}));
    EXPECT_FALSE(node.quorate());
    node.votes.set_former_votes(std::nullopt, node.out);
    EXPECT_TRUE(node.quorate());
}

TEST_F(DeviceTest, Timeouts) {
    Options options = cluster.at(1).votes.ballot().options();
    options.device->timeout = milliseconds{500};
    options.device->sync_timeout = milliseconds{700};
    cluster.at(1).votes.reconfigure(options, cluster.at(1).out);
    form_with_device();
    cluster.form(ids({1}));
    cluster.wait(milliseconds{499});
    EXPECT_TRUE(cluster.at(1).quorate());
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    begin_alone(cluster.at(1));
    cluster.wait(milliseconds{699});
    EXPECT_TRUE(cluster.at(1).quorate());
    cluster.wait(milliseconds{1});
    EXPECT_FALSE(cluster.at(1).quorate());
}

// Q10: a device cannot stand in for a node that was never seen, nor is it waited for.
TEST(DeviceWaitForAll, TheNodesAreAll) {
    Cluster cluster;
    start(cluster, 2, 1, true);
    cluster.form(ids({1}));
    cluster.register_device(1, ids({1}));
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    cluster.settle(ids({1}));
    EXPECT_EQ(cluster.at(1).votes.ballot().tally().total, 2U);
    EXPECT_FALSE(cluster.at(1).quorate());
    cluster.form(ids({1, 2}));
    EXPECT_TRUE(cluster.at(1).quorate()) << "the device has no vote for this ring";
    EXPECT_TRUE(cluster.at(2).quorate());
}

// Votes of nodes - 1: any one node is quorate with the device.
TEST(DeviceOfManyVotes, StandsByTheLastNode) {
    Cluster cluster;
    start(cluster, 4, 3);
    const Nodes all = ids({1, 2, 3, 4});
    cluster.form(all);
    cluster.register_device(3, all);
    cluster.device_favours = NodeId{3};
    cluster.form(ids({3}));
    EXPECT_TRUE(cluster.at(3).quorate());
    cluster.form(ids({1, 2, 4}));
    EXPECT_FALSE(cluster.at(1).quorate());
}

// What corosync 3.1.7 answered to the same calls in the same order.
TEST_F(DeviceTest, AnswersToItsClient) {
    cluster.form(both);
    auto& node = cluster.at(1);
    auto& votes = node.votes;
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kNotRegistered);
    EXPECT_EQ(votes.let_device_win(kName, true, node.out), DeviceAnswer::kNotRegistered);
    EXPECT_EQ(votes.unregister_device(kName, node.out), DeviceAnswer::kNotRegistered);
    EXPECT_EQ(votes.rename_device({kName, "B"}, node.out), DeviceAnswer::kNotRegistered);

    EXPECT_EQ(votes.register_device(kName, node.out), DeviceAnswer::kLater);
    EXPECT_EQ(votes.register_device(kName, node.out), DeviceAnswer::kBusy);
    cluster.settle(both);
    EXPECT_EQ(votes.register_device(kName, node.out), DeviceAnswer::kDone);
    EXPECT_EQ(votes.register_device("B", node.out), DeviceAnswer::kTaken);
    EXPECT_EQ(cluster.at(2).votes.device().name(), kName);
    EXPECT_FALSE(cluster.at(2).votes.device().registered());

    const totem::RingId other{NodeId{9}, 9};
    EXPECT_EQ(votes.poll_device({"B", other, true}, node.out), DeviceAnswer::kOtherRing);
    EXPECT_EQ(votes.poll_device({"B", node.ring, true}, node.out), DeviceAnswer::kOtherName);
    EXPECT_EQ(votes.let_device_win("B", true, node.out), DeviceAnswer::kOtherName);
    EXPECT_EQ(votes.rename_device({"X", "B"}, node.out), DeviceAnswer::kOtherName);

    EXPECT_EQ(votes.rename_device({kName, "B"}, node.out), DeviceAnswer::kDone);
    cluster.settle(both);
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kOtherName);
    EXPECT_EQ(votes.poll_device({"B", node.ring, true}, node.out), DeviceAnswer::kDone);
    EXPECT_EQ(cluster.at(2).votes.device().name(), "B");

    EXPECT_EQ(votes.unregister_device(kName, node.out), DeviceAnswer::kOtherName);
    EXPECT_EQ(votes.unregister_device("B", node.out), DeviceAnswer::kDone);
    EXPECT_EQ(votes.device().flags(), 0U);
    cluster.settle(both);
    EXPECT_EQ(votes.device().name(), "");
    EXPECT_EQ(cluster.at(2).votes.device().name(), "");
    EXPECT_EQ(votes.register_device("C", node.out), DeviceAnswer::kLater);
}

TEST_F(DeviceTest, OneNameInTheWholeCluster) {
    cluster.form(both);
    cluster.register_device(1, both);
    auto& node = cluster.at(2);
    EXPECT_EQ(node.votes.register_device("B", node.out), DeviceAnswer::kLater);
    cluster.settle(both);
    EXPECT_FALSE(node.votes.device().registered());
    // It stays the name as long as one of them is registered; whoever comes anew is told.
    cluster.register_device(2, both);
    EXPECT_EQ(node.votes.unregister_device(kName, node.out), DeviceAnswer::kDone);
    cluster.settle(both);
    EXPECT_EQ(node.votes.device().name(), kName);
    const Options options = node.votes.ballot().options();
    cluster.crash(NodeId{2});
    cluster.start(options);
    cluster.form(both);
    EXPECT_EQ(cluster.at(2).votes.device().name(), kName);
}

TEST_F(DeviceTest, WithoutRoomNothingIsLost) {
    cluster.form(both);
    auto& node = cluster.at(1);
    node.out.room = false;
    EXPECT_EQ(node.votes.register_device(kName, node.out), DeviceAnswer::kNoRoom);
    node.out.room = true;
    cluster.register_device(1, both);
    node.out.room = false;
    EXPECT_EQ(node.votes.rename_device({kName, "B"}, node.out), DeviceAnswer::kNoRoom);
    EXPECT_EQ(node.votes.unregister_device(kName, node.out), DeviceAnswer::kDone);
    EXPECT_TRUE(node.out.sent.empty());
    node.out.room = true;
    cluster.wait(milliseconds{100});
    cluster.settle(both);
    EXPECT_EQ(cluster.at(2).votes.device().name(), "") << "the record went first";
}

// Records as captured from corosync: the device's state in the flags, its name with every ring.
TEST_F(DeviceTest, OnTheWire) {
    cluster.form(both);
    cluster.form(both);  // no more flagged first
    auto& node = cluster.at(1);
    ASSERT_EQ(node.votes.register_device(kName, node.out), DeviceAnswer::kLater);
    ASSERT_EQ(node.out.sent.size(), 1U);
    const auto& registration = node.out.sent[0].bytes;
    const totem::group::StructReader bytes(registration);
    EXPECT_EQ(registration.size(), 280U);
    EXPECT_EQ(bytes.u32(0), 0x50002U);
    EXPECT_EQ(bytes.u32(16), 1U);
    EXPECT_EQ(totem::group::as_text(bytes.bytes(20, 8)), std::string_view("Qdevice\0", 8));
    cluster.settle(both);

    EXPECT_EQ(node.votes.let_device_win(kName, true, node.out), DeviceAnswer::kDone);
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    ASSERT_EQ(node.out.sent.size(), 2U);
    EXPECT_EQ(totem::group::StructReader(node.out.sent[0].bytes).u32(28), 1U | 16U | 128U);
    EXPECT_EQ(totem::group::StructReader(node.out.sent[1].bytes).u32(28),
              1U | 16U | 32U | 64U | 128U);
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    EXPECT_EQ(node.out.sent.size(), 2U) << "nothing new";
    cluster.settle(both);
    EXPECT_EQ(cluster.at(2).votes.ballot().device_flags(NodeId{1}), 16U | 32U | 64U | 128U);

    EXPECT_EQ(node.votes.rename_device({kName, "B"}, node.out), DeviceAnswer::kDone);
    const totem::group::StructReader renaming(node.out.sent.at(0).bytes);
    EXPECT_EQ(renaming.size(), 528U);
    EXPECT_EQ(renaming.u32(0), 0x50003U);
    EXPECT_EQ(totem::group::as_text(renaming.bytes(16, 7)), kName);
    EXPECT_EQ(totem::group::as_text(renaming.bytes(271, 2)), std::string_view("B\0", 2));
    cluster.settle(both);

    begin_alone(node);
    EXPECT_EQ(node.votes.poll_device({"B", node.ring, false}, node.out), DeviceAnswer::kDone);
    EXPECT_EQ(node.votes.sync_step(node.out), SyncStep::kDone);
    ASSERT_EQ(node.out.sent.size(), 3U);
    EXPECT_EQ(node.out.sent[2].function, 2U);
    EXPECT_EQ(totem::group::StructReader(node.out.sent[1].bytes).u32(20), 1U) << "its votes";
}

// What others say of devices can be any bytes. The name that is kept is one that can be sent on.
TEST_F(DeviceTest, RubbishFromTheRing) {
    cluster.form(both);
    const auto header = [](auto body) {
        std::vector<std::byte> message(16);
        message.insert(message.end(), body.begin(), body.end());
        return message;
    };
    using Operation = votequorum::DeviceRegistration::Operation;
    const std::array messages{
        header(encode(votequorum::DeviceRegistration{Operation::kRegister, kName})),
        header(encode(votequorum::DeviceRegistration{Operation::kUnregister, kName})),
        header(encode(votequorum::DeviceRename{kName, "B"})),
        std::vector<std::byte>(280, std::byte{1}),
        std::vector<std::byte>(528, std::byte{'x'}),
    };
    for (int round = 0; round < 3000; ++round) {
        const auto& message = messages.at(cluster.dice.below(messages.size()));
        const auto function = static_cast<std::uint16_t>(2 + cluster.dice.below(2));
        cluster.inject(
            NodeId{1 + static_cast<std::uint32_t>(cluster.dice.below(3))}, function,
            cluster.dice.one_in(2) ? message : doors_test::mutated(message, cluster.dice), both);
        if (cluster.dice.one_in(10)) {
            cluster.form(both);
        }
    }
    EXPECT_FALSE(cluster.at(1).out.notices.empty());
}

// A device that says so wins for its side whatever the votes; nobody heeds it whose own does not.
TEST(DeviceMasterWins, WhateverTheVotes) {
    Cluster cluster;
    start(cluster, 5, 1);
    const Nodes all = ids({1, 2, 3, 4, 5});
    cluster.form(all);
    for (const std::uint32_t node : {1, 2}) {
        cluster.register_device(node, all);
        EXPECT_EQ(cluster.at(node).votes.let_device_win(kName, true, cluster.at(node).out),
                  DeviceAnswer::kDone);
        cluster.settle(all);
    }
    cluster.device_favours = NodeId{1};
    cluster.form(ids({1, 2, 3}));
    EXPECT_TRUE(cluster.at(1).quorate());
    cluster.form(ids({1, 2}));
    EXPECT_TRUE(cluster.at(1).quorate());
    EXPECT_TRUE(cluster.at(2).quorate());
    cluster.device_favours = totem::kNoNode;
    cluster.form(ids({1, 2}));
    EXPECT_FALSE(cluster.at(1).quorate());
}

// `pvecm qdevice setup` and `remove`: two_node gives way to a device, and comes back.
TEST(DeviceReload, ComesAndGoes) {
    Cluster cluster;
    cluster.start_all(2, {.two_node = true});
    const Nodes both = ids({1, 2});
    cluster.form(both);
    const auto reload = [&](const Options& changed) {
        for (const std::uint32_t id : {1, 2}) {
            Options options = changed;
            options.self = NodeId{id};
            cluster.at(id).votes.reconfigure(options, cluster.at(id).out);
            cluster.settle(both);
        }
    };
    reload({.expected_votes = 3, .device = votequorum::DeviceOptions{.votes = 1}});
    for (const std::uint32_t id : {1, 2}) {
        const auto& node = cluster.at(id);
        EXPECT_TRUE(node.quorate());
        EXPECT_EQ(node.votes.ballot().self().expected_votes, 3U);
        EXPECT_EQ(node.votes.ballot().device_votes(), 1U);
        EXPECT_TRUE(node.votes.runtime_keys().qdevice_can_operate);
    }
    cluster.register_device(1, both);
    EXPECT_EQ(cluster.poll(1, true), DeviceAnswer::kDone);
    EXPECT_EQ(cluster.at(1).votes.ballot().tally().total, 3U);

    reload({.expected_votes = 2, .two_node = true});
    for (const std::uint32_t id : {1, 2}) {
        const auto& node = cluster.at(id);
        EXPECT_TRUE(node.quorate());
        EXPECT_EQ(node.votes.ballot().tally().total, 2U) << "it polls on, without a vote";
        EXPECT_EQ(node.votes.ballot().self().expected_votes, 2U);
        EXPECT_EQ(node.votes.ballot().device_votes(), 0U);
    }
}

// As pcs and crmsh remove a device.
TEST_F(DeviceTest, OnlyTheLoneNodeWithItsVoteKeepsQuorumWhenTwoNodeReplacesIt) {
    for (const NodeId node : both) {  // without a line for wait_for_all
        cluster.start(
            {.self = node, .expected_votes = 3, .device = votequorum::DeviceOptions{.votes = 1}});
    }
    form_with_device();
    for (const std::uint32_t id : {1, 2}) {
        cluster.form(ids({id}));
        TestNode& node = cluster.at(id);
        node.votes.reconfigure({.self = NodeId{id}, .expected_votes = 2, .two_node = true},
                               node.out);
        EXPECT_EQ(node.quorate(), id == 1) << "before any message";
        cluster.settle(ids({id}));
        EXPECT_EQ(node.quorate(), id == 1);
    }
}

// The other node may count on the device too, so the link layer must not hold it.
TEST_F(DeviceTest, AQuorumThatRestsOnItIsContested) {
    using totem::link::SideQuorum;
    form_with_device();
    EXPECT_EQ(cluster.at(1).votes.quorum_of(ids({1})), SideQuorum::kContested);
    EXPECT_EQ(cluster.at(1).votes.quorum_of(ids({1, 2})), SideQuorum::kExclusive);
}

TEST_F(DeviceTest, TheRingThatItHasChosenIsUncontested) {
    using totem::link::SideQuorum;
    form_with_device();
    cluster.form(ids({1}));
    cluster.form(ids({2}));
    EXPECT_EQ(cluster.at(1).votes.quorum_of(ids({1})), SideQuorum::kExclusive);
    EXPECT_EQ(cluster.at(2).votes.quorum_of(ids({2})), SideQuorum::kNone);
    cluster.form(both);
    EXPECT_EQ(cluster.at(1).votes.quorum_of(ids({1})), SideQuorum::kContested);
}

}  // namespace
