// The replication protocol rule by rule (docs/internals/replication.md), on a ring in memory.
#include <gtest/gtest.h>

#include "cfs/core/replica/messages.h"
#include "tests/cfs/running_cluster.h"

namespace {

using namespace std::chrono_literals;
using cfs::Notice;
using cfs::Obstacle;
using cfs::Refusal;
using cfs::testing::Cluster;
using cfs::testing::ClusterOptions;
using cfs::testing::RunningCluster;
using totem::NodeId;

TEST(Replica, OpensAnEpochAsSoonAsAllHaveSaidWhatTheyHave) {
    Cluster cluster;
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.start(id);
    }
    cluster.run(5ms);
    EXPECT_TRUE(cluster.all_writable());
    EXPECT_EQ(cluster.status(2).epoch, 1U);
    EXPECT_EQ(cluster.status(2).synced, (std::vector{NodeId{1}, NodeId{2}, NodeId{3}}));
    EXPECT_EQ(cluster.replica(3).promised(), 1U);
    EXPECT_EQ(cluster.broken, "");
}

TEST(Replica, AWriteIsOnAllDisksWhenItIsAnswered) {
    RunningCluster cluster;
    const auto ticket = cluster.make(2, "a");
    cluster.run(10ms);
    ASSERT_TRUE(cluster.done(ticket));
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        EXPECT_TRUE(cluster.has(id, "a"));
        EXPECT_EQ(cluster.node(id).durable.size(), 1U);
    }
}

TEST(Replica, WishesOfOneCallerKeepTheirOrder) {
    RunningCluster cluster;
    std::vector<std::uint64_t> tickets;
    for (int i = 0; i < 600; ++i) {
        tickets.push_back(cluster.make(1, "f" + std::to_string(i)));
    }
    cluster.run(100ms);
    for (const auto ticket : tickets) {
        EXPECT_TRUE(cluster.done(ticket));
    }
    const auto& records = cluster.replica(3).state().history().records();
    for (std::size_t i = 0; i < records.size(); ++i) {
        EXPECT_EQ(records[i].id.number, i + 1);
    }
}

bool is_operate(const std::vector<std::byte>& bytes) {
    const auto message = cfs::decode_message(bytes);
    return message && std::holds_alternative<cfs::Operate>(*message) &&
           std::get<cfs::Operate>(*message).epoch != cfs::EpochName{};
}

std::size_t operate_messages(Cluster& cluster) {
    return static_cast<std::size_t>(std::ranges::count_if(
        cluster.node(1).ring->log,
        [](const Cluster::Event& event) { return !event.view && is_operate(event.bytes); }));
}

TEST(Replica, ManyWishesTravelTogether) {
    RunningCluster cluster;
    for (int i = 0; i < 100; ++i) {
        cluster.make(1, "f" + std::to_string(i));
    }
    cluster.run(50ms);
    EXPECT_TRUE(cluster.has(2, "f99"));
    EXPECT_LE(operate_messages(cluster), 10U);
}

TEST(Replica, OfTwoWishesNoneWaitsForTheOther) {
    RunningCluster cluster;
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.node(id).disk_stuck = true;
    }
    cluster.make(1, "a");
    cluster.run(10ms);
    cluster.make(1, "b");
    cluster.run(10ms);
    EXPECT_EQ(operate_messages(cluster), 2U);
    cluster.make(1, "c");
    cluster.run(10ms);
    EXPECT_EQ(operate_messages(cluster), 2U);  // as many as wait are not done yet
}

// Who were answered together are expected together, but nobody waits long for them.
TEST(Replica, AfterAStallTheNextWriteIsAsFastAsEver) {
    RunningCluster cluster;
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.node(id).disk_stuck = true;
    }
    const auto first = cluster.make(1, "a");
    const auto second = cluster.make(1, "b");
    cluster.run(5000ms);
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        cluster.node(id).disk_stuck = false;
    }
    cluster.run(10ms);
    ASSERT_TRUE(cluster.done(first) && cluster.done(second));
    const auto next = cluster.make(1, "c");
    cluster.run(20ms);
    EXPECT_TRUE(cluster.done(next));
}

TEST(Replica, APausedMemberStopsOthersForAsLongAsMemberWaitAndNoLonger) {
    RunningCluster cluster;
    cluster.node(3).paused = true;
    const auto first = cluster.make(1, "a");
    cluster.run(99ms);
    EXPECT_FALSE(cluster.answer(first).has_value());
    cluster.run(10ms);
    EXPECT_TRUE(cluster.done(first));
    EXPECT_EQ(cluster.status(1).lagging, std::vector{NodeId{3}});
    EXPECT_TRUE(cluster.told(1, Notice::Kind::kMemberLagging));
    const auto second = cluster.make(1, "b");
    cluster.run(5ms);
    EXPECT_TRUE(cluster.done(second));
    cluster.node(3).paused = false;
    cluster.run(10ms);
    EXPECT_TRUE(cluster.status(1).lagging.empty());
    EXPECT_TRUE(cluster.told(1, Notice::Kind::kMemberCaughtUp));
    EXPECT_TRUE(cluster.has(3, "b"));
}

TEST(Replica, AMemberThatIsSilentInTheExchangeIsLeftOutAfterHelloWait) {
    RunningCluster cluster;
    cluster.node(1).paused = true;
    cluster.kill(3);
    cluster.run(10ms);
    EXPECT_EQ(cluster.status(2).obstacle, Obstacle::kExchange);
    EXPECT_EQ(cluster.status(2).waiting_for, std::vector{NodeId{1}});
    cluster.start(3);
    cluster.run(198ms);
    EXPECT_EQ(cluster.status(2).obstacle, Obstacle::kExchange);
    cluster.run(20ms);
    EXPECT_EQ(cluster.status(2).obstacle, Obstacle::kNone);
    EXPECT_TRUE(cluster.told(2, Notice::Kind::kMemberSilent));
    const auto ticket = cluster.make(2, "a");
    cluster.run(10ms);
    EXPECT_TRUE(cluster.done(ticket));
    cluster.node(1).paused = false;
    cluster.run(50ms);
    EXPECT_TRUE(cluster.all_writable());
    EXPECT_TRUE(cluster.has(1, "a"));
}

TEST(Replica, WhoDoesNotProposeIsPassedOver) {
    RunningCluster cluster;
    cluster.kill(3);
    cluster.run(5ms);
    cluster.start(3);
    // Node 1 says what it has, and then nothing more.
    for (int i = 0; i < 1000 && cluster.node(1).outbox.empty(); ++i) {
        cluster.act(4);
    }
    cluster.node(1).paused = true;
    while (!cluster.node(1).outbox.empty()) {
        cluster.node(1).ring->log.push_back(
            {std::nullopt, false, {NodeId{1}, 1}, cluster.node(1).outbox.front()});
        cluster.node(1).outbox.pop_front();
    }
    cluster.run(290ms);
    EXPECT_FALSE(cluster.replica(2).writable());
    cluster.run(30ms);
    EXPECT_TRUE(cluster.replica(2).writable()) << cfs::to_string(cluster.status(2).obstacle);
    EXPECT_TRUE(cluster.told(2, Notice::Kind::kMemberSilent));
}

TEST(Replica, OneOfThreeIsReadOnlyAndTwoGoOn) {
    RunningCluster cluster;
    cluster.split({{1, 2}, {3}});
    cluster.run(250ms);
    EXPECT_EQ(cluster.status(3).obstacle, Obstacle::kNoQuorum);
    EXPECT_EQ(cluster.refusal(cluster.make(3, "minority")), Refusal::kNotWritable);
    const auto ticket = cluster.make(1, "majority");
    cluster.run(10ms);
    EXPECT_TRUE(cluster.done(ticket));
    EXPECT_EQ(cluster.status(1).epoch, 2U);
}

TEST(Replica, OfTwoHalvesTheOneWithTheTieBreakIsWritable) {
    ClusterOptions options;
    options.nodes = {1, 2};
    options.always_quorate = true;  // two_node
    RunningCluster cluster(options);
    cluster.split({{1}, {2}});
    cluster.run(10ms);
    EXPECT_TRUE(cluster.replica(1).writable());
    EXPECT_EQ(cluster.status(2).obstacle, Obstacle::kInsufficient);
    EXPECT_EQ(cluster.status(2).waiting_for, std::vector{NodeId{1}});
}

TEST(Replica, AWriteThatTheOldEpochLeftOpenIsDoneOnceInTheNext) {
    RunningCluster cluster;
    cluster.node(2).disk_stuck = true;
    cluster.node(3).disk_stuck = true;
    const auto ticket = cluster.make(1, "a");
    cluster.run(20ms);
    EXPECT_FALSE(cluster.answer(ticket).has_value());
    EXPECT_TRUE(cluster.has(1, "a"));  // ordered, and shown
    cluster.split({{1, 2, 3}});
    cluster.run(20ms);
    EXPECT_FALSE(cluster.answer(ticket).has_value());
    cluster.node(2).disk_stuck = false;
    cluster.node(3).disk_stuck = false;
    cluster.run(300ms);
    EXPECT_TRUE(cluster.done(ticket));
    // Behind it one of the new epoch, without which it would not be sure.
    EXPECT_EQ(cluster.replica(2).state().position().index, 2U);
    cluster.check_final();
}

// Such an operation is the proposer's to write, but here none of its own arrive. Node 2 does not
// hold its own back until the writes that wait for it are answered.
TEST(Replica, WhoNeedsAnOperationOfTheNewEpochWritesItItself) {
    RunningCluster cluster;
    cluster.node(1).disk_stuck = cluster.node(3).disk_stuck = true;
    const auto first = cluster.make(2, "a");
    const auto second = cluster.make(2, "b");
    cluster.run(20ms);
    cluster.split({{1, 2, 3}});
    cluster.node(1).disk_stuck = cluster.node(3).disk_stuck = false;
    const auto end = cluster.now + 900ms;
    do {
        while (cluster.act(0)) {
            std::erase_if(cluster.node(1).outbox, is_operate);
        }
    } while (cluster.next_instant(end));
    EXPECT_TRUE(cluster.done(first));
    EXPECT_TRUE(cluster.done(second));
}

TEST(Replica, AWriteIsUncertainAsSoonAsItsNodeKnowsThatItIsCutOff) {
    RunningCluster cluster;
    cluster.node(1).deaf = true;
    cluster.node(2).disk_stuck = cluster.node(3).disk_stuck = true;
    const auto ticket = cluster.make(1, "a");
    cluster.run(5ms);
    cluster.split({{1}, {2, 3}});
    cluster.node(1).deaf = false;
    cluster.run(190ms);
    EXPECT_FALSE(cluster.answer(ticket).has_value());
    cluster.run(20ms);
    EXPECT_EQ(cluster.refusal(ticket), Refusal::kUncertain);
}

// Only the node that was cut off has stored it: its sender has lost its power before it heard of
// that. Its caller has looked on the others meanwhile.
TEST(Replica, WhatTheOthersWentOnWithoutDoesNotAppearLater) {
    RunningCluster cluster;
    cluster.make(2, "before");
    cluster.run(20ms);
    cluster.node(1).deaf = cluster.node(2).deaf = true;
    cluster.make(1, "late");
    cluster.run(10ms);
    ASSERT_EQ(cluster.node(3).durable.size(), 2U);
    ASSERT_EQ(cluster.node(1).durable.size(), 1U);
    cluster.split({{1}, {2}, {3}}, Cluster::kOnlyOwn);
    cluster.power_cut(1);
    cluster.node(1).deaf = cluster.node(2).deaf = false;
    cluster.power_on(1);
    cluster.split({{1, 2}, {3}});
    cluster.run(20s);
    ASSERT_TRUE(cluster.replica(1).writable());
    ASSERT_FALSE(cluster.has(1, "late"));
    cluster.heal();
    cluster.run(1s);
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        EXPECT_FALSE(cluster.has(id, "late")) << id;
    }
}

TEST(Replica, AnotherFilesystemOnMostNodesStopsWrites) {
    RunningCluster cluster;
    const std::vector nodes{NodeId{2}, NodeId{3}};
    cluster.input(1, cfs::ForeignAre{nodes});
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kForeign);
    EXPECT_EQ(cluster.status(1).waiting_for, nodes);
    EXPECT_EQ(cluster.refusal(cluster.make(1, "a")), Refusal::kNotWritable);
    cluster.input(1, cfs::ForeignAre{});
    const auto ticket = cluster.make(1, "a");
    cluster.run(10ms);
    EXPECT_TRUE(cluster.done(ticket));
}

// The name of a view comes back when a process leaves and joins again, and with it that of an
// epoch: promises of before may be delivered late. Only those that this replica has given count for
// it.
TEST(Replica, SaysNothingInAnEpochThatItHasNotPromised) {
    RunningCluster cluster;
    cluster.make(1, "a");
    cluster.run(20ms);
    cluster.node(1).disk_stuck = true;
    cluster.make(2, "b");  // something for the disk, so that a promise has to wait
    cluster.run(20ms);
    cluster.split({{1, 2, 3}});
    cluster.node(2).paused = cluster.node(3).paused = true;
    cluster.run(5ms);
    const auto& log = cluster.node(1).ring->log;
    std::optional<cfs::Hello> hello;
    for (const auto& event : log) {
        const auto message = cfs::decode_message(event.bytes);
        const auto* said = message ? std::get_if<cfs::Hello>(&*message) : nullptr;
        hello = said != nullptr ? *said : hello;
    }
    ASSERT_TRUE(hello);
    const cfs::Propose proposal{cfs::name_of(hello->view, hello->round),
                                hello->promised + 1,
                                hello->history.last,
                                cluster.options.voting,
                                {}};
    const cfs::EpochName name = cfs::name_of(proposal, NodeId{2});
    const auto late = [&](std::uint32_t node, const cfs::Message& message) {
        const auto bytes = cfs::encode(message);
        cluster.input(1, cfs::Delivered{{NodeId{node}, 1}, bytes});
    };
    late(2, proposal);
    late(1, cfs::Promised{name});
    late(2, cfs::Promised{name});
    ASSERT_NE(cluster.status(1).epoch, 0U);
    cluster.run(5ms);
    for (const auto& event : log) {
        const auto message = cfs::decode_message(event.bytes);
        EXPECT_FALSE(message && std::holds_alternative<cfs::Progress>(*message));
    }
}

TEST(Replica, OtherVotesMeanAnotherEpoch) {
    RunningCluster cluster;
    cfs::Voting more = cfs::testing::equal_votes({1, 2, 3, 4});
    cluster.set_voting(1, more);
    cluster.run(50ms);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kExchange);  // the others may hear of it yet
    cluster.run(3s);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kVoting);
    EXPECT_TRUE(cluster.replica(2).writable());
    cluster.set_voting(more);
    cluster.run(3s);
    EXPECT_TRUE(cluster.all_writable()) << cfs::to_string(cluster.status(1).obstacle);
    EXPECT_GT(cluster.status(1).epoch, 1U);
}

TEST(Replica, LocalModeWritesAloneAndMarksABranch) {
    Cluster cluster;
    cluster.replica_options.local = true;
    cluster.start(1);
    const auto ticket = cluster.make(1, "a");
    EXPECT_FALSE(cluster.answer(ticket).has_value());
    cluster.run(5ms);
    EXPECT_TRUE(cluster.done(ticket));
    EXPECT_EQ(cluster.replica(1).state().position(), (cfs::Position{0, 1}));
    EXPECT_TRUE(cluster.node(1).durable_promise.record.empty());
}

TEST(Replica, StopAnswersEverybody) {
    RunningCluster cluster;
    const auto sent = cluster.make(1, "a");
    cluster.input(1, cfs::Stop{});
    EXPECT_EQ(cluster.refusal(sent), Refusal::kUncertain);
    EXPECT_EQ(cluster.refusal(cluster.make(1, "b")), Refusal::kNotWritable);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kStopped);
}

// Made by `maker`, asked for by `other`, first in vain and then when it has expired.
void unlock_an_abandoned_lock(Cluster& cluster, std::uint32_t maker, std::uint32_t other) {
    cfs::Inode folder = cfs::kRootInode;
    std::string path;
    for (const std::string name : {"priv", "lock", "a"}) {
        cluster.submit(maker, cfs::MakeDirectory{folder, name});
        cluster.run(10ms);
        path += (path.empty() ? "" : "/") + name;
        folder = cluster.replica(maker).snapshot().resolve(path)->inode;
    }
    const auto lock = cluster.replica(other).snapshot().resolve(path);
    cluster.submit(other, cfs::RequestUnlock{lock->inode, lock->version});
    cluster.run(10ms);
    EXPECT_TRUE(cluster.has(1, path));
    cluster.run(120s);
    cluster.submit(other, cfs::RequestUnlock{lock->inode, lock->version});
    cluster.run(10ms);
    EXPECT_FALSE(cluster.has(maker, path));
}

TEST(Replica, AnExpiredLockIsUnlockedByTheLowestMember) {
    RunningCluster cluster;
    unlock_an_abandoned_lock(cluster, 3, 2);
}

TEST(Replica, AloneAnExpiredLockIsUnlockedAtOnce) {
    Cluster cluster;
    cluster.replica_options.local = true;
    cluster.start(1);
    unlock_an_abandoned_lock(cluster, 1, 1);
}

// A majority without files would put aside what the missing node wrote before there was a cluster.
TEST(Replica, TheFirstEpochWaitsForAllListedNodes) {
    Cluster cluster;
    cluster.start(2);
    cluster.start(3);
    cluster.run(2s);
    EXPECT_EQ(cluster.status(2).obstacle, Obstacle::kFounding);
    EXPECT_EQ(cluster.status(2).waiting_for, std::vector{NodeId{1}});
    cluster.start(1);
    cluster.run(300ms);
    EXPECT_TRUE(cluster.all_writable()) << cfs::to_string(cluster.status(2).obstacle);
    cluster.kill(1);  // nothing was written, and still it is a cluster now
    cluster.run(300ms);
    EXPECT_TRUE(cluster.replica(2).writable()) << cfs::to_string(cluster.status(2).obstacle);
}

TEST(Replica, AnAdministratorMayBeginWithoutANodeThatCannotCome) {
    Cluster cluster;
    cluster.start(2);
    cluster.start(3);
    cluster.run(1s);
    cfs::Voting lowered = cluster.options.voting;
    lowered.expected = 2;
    cluster.set_voting(lowered);
    cluster.run(2s);
    EXPECT_TRUE(cluster.replica(2).writable()) << cfs::to_string(cluster.status(2).obstacle);
}

// Callers wait for the end of an exchange, but not of one that has none.
TEST(Replica, AnExchangeThatDoesNotEndIsToldAndRefusesWriters) {
    RunningCluster cluster;
    cluster.node(2).disk_stuck = true;
    cluster.node(3).disk_stuck = true;
    cluster.split({{1}, {2, 3}});
    cluster.run(50ms);
    cluster.heal();
    cluster.run(2s);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kExchange);
    const auto waits = cluster.make(1, "a");
    EXPECT_FALSE(cluster.answer(waits).has_value());
    cluster.run(4s);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kStalled);
    EXPECT_FALSE(cluster.status(1).waiting_for.empty());
    EXPECT_FALSE(cluster.answer(waits).has_value());
    cluster.run(5s);
    EXPECT_EQ(cluster.refusal(waits), Refusal::kNotWritable);
    EXPECT_EQ(cluster.refusal(cluster.make(1, "b")), Refusal::kNotWritable);
    cluster.node(2).disk_stuck = false;
    cluster.run(40s);
    EXPECT_TRUE(cluster.replica(1).writable()) << cfs::to_string(cluster.status(1).obstacle);
}

// When all members hold more than they can, nobody has the epoch's state to give it to the others.
TEST(Replica, AFloodThatNobodyCanHoldPasses) {
    Cluster cluster;
    cluster.replica_options.buffered_bytes_max = 2000;
    for (const std::uint32_t node : {1U, 2U, 3U}) {
        cluster.start(node);
    }
    cluster.run(300ms);
    ASSERT_TRUE(cluster.all_writable());
    for (int i = 0; i < 40; ++i) {
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            cluster.make(node, std::to_string(node) + "." + std::to_string(i));
        }
    }
    cluster.run(60s);
    EXPECT_TRUE(cluster.all_writable()) << cfs::to_string(cluster.status(1).obstacle);
    const auto after = cluster.make(1, "after");
    cluster.run(200ms);
    EXPECT_TRUE(cluster.done(after));
    cluster.check_final();
    EXPECT_EQ(cluster.broken, "");
}

}  // namespace
