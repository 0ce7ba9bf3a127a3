// An Operate counts as its sender's report where the ring daemons vouch for their deliveries.
#include <gtest/gtest.h>

#include "cfs/core/replica/messages.h"
#include "tests/cfs/running_cluster.h"
#include "tests/cfs/site.h"

namespace vouching_test {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using cfs::testing::Cluster;
using cfs::testing::Ids;
using cfs::testing::RunningCluster;
using cfs::testing::Site;
using totem::NodeId;

void set_deaf(Cluster& cluster, const Ids& ids, bool deaf) {
    for (const std::uint32_t id : ids) {
        cluster.node(id).deaf = deaf;
    }
}

// Node 1 writes, and only node 2 receives anything.
bool second_node_stores_alone(cfs::testing::ClusterOptions options) {
    RunningCluster cluster(std::move(options));
    set_deaf(cluster, cluster.options.nodes, true);
    set_deaf(cluster, {2}, false);
    cluster.make(1, "a");
    cluster.run(50ms);
    return cluster.has(2, "a");
}

TEST(Vouching, TheSenderAndOneReceiverAreAQuorumOfThree) {
    EXPECT_TRUE(second_node_stores_alone({}));
    EXPECT_FALSE(second_node_stores_alone({.nodes = {1, 2, 3, 4, 5}}));
}

TEST(Vouching, OneMemberWithoutItTurnsItOffForAll) {
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        EXPECT_FALSE(second_node_stores_alone({.unvouched = {id}})) << id;
    }
}

TEST(Vouching, AWriteOnThreeNodesNeedsOneReportOfEachReceiver) {
    RunningCluster cluster;
    const std::size_t before = cluster.multicasts;
    const auto ticket = cluster.make(1, "a");
    cluster.run(1ms);
    EXPECT_TRUE(cluster.done(ticket));
    EXPECT_EQ(cluster.multicasts - before, 3U);
}

// The sender's disk is needed there, so it must not start after the receiver's.
TEST(Vouching, TheSyncsOfTwoNodesOverlap) {
    Site site({1, 2}, true);
    const auto ticket = site.make(1, "a");
    site.run(1ms);
    EXPECT_TRUE(site.done(ticket));
}

// Node 3 loses the first of two operations. It would store the second in the place of the first.
class LostOperation : public RunningCluster {
  public:
    LostOperation() { lose(); }

    std::uint64_t first = 0;
    std::uint64_t second = 0;

  private:
    void lose() {
        node(3).paused = true;
        first = make(1, "first");
        settle();
        second = make(2, "second");
        settle();
        node(3).inbox.pop_front();
        node(3).paused = false;
    }
};

TEST(Vouching, AnOperationBehindAGapIsIgnored) {
    LostOperation cluster;
    for (Cluster::Event& event : cluster.node(3).inbox) {
        event.after_gap = true;
    }
    cluster.settle();
    EXPECT_FALSE(cluster.has(3, "second"));
    cluster.heal();
    cluster.run(100ms);
    EXPECT_TRUE(cluster.done(cluster.first) && cluster.done(cluster.second));
    cluster.check_final();
}

TEST(Vouching, AReplicaThatHasMissedMessagesAsksForOneNewRound) {
    LostOperation cluster;
    const std::uint64_t epoch = cluster.status(3).epoch;
    cluster.input(3, cfs::MessagesMissed{});
    const auto third = cluster.make(3, "third");
    cluster.run(100ms);
    EXPECT_TRUE(cluster.done(cluster.first) && cluster.done(cluster.second) && cluster.done(third));
    cluster.run(5s);
    EXPECT_EQ(cluster.status(3).epoch, epoch + 1);
    cluster.check_final();
}

// Node 3 stores node 1's operation, and is cut off before its report arrives.
TEST(Vouching, AQuorumGoesOnWithWhatItHasSent) {
    RunningCluster cluster;
    cluster.node(2).deaf = true;
    cluster.node(1).paused = cluster.node(3).paused = true;
    cluster.make(1, "a");
    cluster.node(1).paused = false;
    cluster.settle();
    cluster.node(1).deaf = true;
    cluster.node(3).paused = false;
    cluster.run(5ms);
    ASSERT_TRUE(cluster.has(3, "a"));
    ASSERT_FALSE(cluster.has(1, "a"));
    const cfs::Position stored = cluster.replica(3).state().position();
    cluster.split({{1, 2}, {3}}, Cluster::kOnlyOwn);
    set_deaf(cluster, {1, 2}, false);
    cluster.run(100ms);
    EXPECT_EQ(cluster.node(1).durable.at(stored.index).position, stored);
    cluster.heal();
    cluster.run(1s);
    EXPECT_FALSE(cluster.told(3, cfs::Notice::Kind::kTailAside));
    cluster.check_final();
}

TEST(Vouching, AMinorityDoesNotStoreWhatOnlyItHasReceived) {
    RunningCluster cluster;
    set_deaf(cluster, {1, 2}, true);
    cluster.make(3, "a");
    cluster.run(5ms);
    cluster.split({{1, 2}, {3}}, Cluster::kOnlyOwn);
    cluster.run(100ms);
    EXPECT_FALSE(cluster.has(3, "a"));
}

// Node 3 has left an epoch without promising it, and meets it again with a late message of node 1.
TEST(Vouching, TheSenderDoesNotCountInAnEpochThatRecurs) {
    RunningCluster cluster;
    cluster.node(3).disk_stuck = true;
    cluster.make(1, "before");  // its promise has to wait for the disk
    cluster.run(200ms);
    cluster.heal();
    cluster.run(200ms);
    const std::vector<Cluster::Event> first = cluster.node(3).ring->log;
    cluster.node(1).paused = cluster.node(2).paused = true;
    cluster.make(1, "late");
    const std::vector<std::byte> late = cluster.node(1).outbox.back();
    auto& inbox = cluster.node(3).inbox;
    inbox.insert(inbox.end(), first.begin(), first.end());
    cluster.settle();
    cluster.node(3).disk_stuck = false;
    cluster.run(50ms);
    ASSERT_EQ(cluster.replica(3).promised(), cluster.status(1).epoch);
    cluster.input(3, cfs::Delivered{{NodeId{1}, 1}, late, true});
    EXPECT_FALSE(cluster.has(3, "late"));
}

TEST(Vouching, TheTokenIsWantedForTheDiskAndForTheCallersNextOperation) {
    RunningCluster cluster;
    const auto ticket = cluster.make(1, "a");
    cluster.settle();
    EXPECT_FALSE(cluster.replica(1).has_more_to_send());
    EXPECT_TRUE(cluster.replica(2).has_more_to_send());
    cluster.run(5ms);
    ASSERT_TRUE(cluster.done(ticket));
    EXPECT_TRUE(cluster.replica(1).has_more_to_send());
    EXPECT_FALSE(cluster.replica(2).has_more_to_send());
    cluster.make(1, "b");
    EXPECT_FALSE(cluster.replica(1).has_more_to_send());
    cluster.run(30ms);
    cluster.input(1, cfs::Tick{});
    EXPECT_FALSE(cluster.replica(1).has_more_to_send());
}

TEST(Vouching, AReportIsAnnouncedUnlessTheDiskIsBehind) {
    RunningCluster cluster;
    cluster.node(3).disk_stuck = true;
    cluster.make(1, "a");
    cluster.settle();
    EXPECT_EQ(cluster.replica(3).announcement().next, totem::client::Upcoming::kAnswer);
    cluster.run(5ms);
    cluster.make(1, "b");
    cluster.settle();
    EXPECT_EQ(cluster.replica(2).announcement().next, totem::client::Upcoming::kAnswer);
    EXPECT_EQ(cluster.replica(3).announcement().next, totem::client::Upcoming::kNothing);
}

TEST(Vouching, ShownAloneIsReportedOnceAQuorumHasStoredOrAfterTenMilliseconds) {
    for (const bool stores : {false, true}) {
        RunningCluster cluster({.nodes = {1, 2, 3, 4, 5}});
        for (const std::uint32_t id : cluster.options.nodes) {
            cluster.node(id).disk_stuck = true;
        }
        const std::size_t before = cluster.multicasts;
        const auto ticket = cluster.make(1, "a");
        cluster.run(4ms);
        EXPECT_EQ(cluster.multicasts - before, 5U) << "the operation, and four times received";
        for (const std::uint32_t id : {1U, 2U, 3U}) {
            cluster.node(id).disk_stuck = !stores;
        }
        cluster.run(stores ? 2ms : 7ms);
        EXPECT_EQ(cluster.done(ticket), stores);
        EXPECT_GE(cluster.multicasts - before, 9U);
    }
}

// Node `writer` sends several writes that only the half `lost` receives, and its callers give up.
// That half loses its power, and the other one writes once with the device.
Site lose_a_half(const Ids& lost, const Ids& survivors, std::uint32_t writer) {
    Ids all = lost;
    all.insert(all.end(), survivors.begin(), survivors.end());
    Site site(all, true);
    site.follow_quorum();
    EXPECT_TRUE(site.writes(1, "before"));
    set_deaf(site, survivors, true);
    for (const char* name : {"b", "c", "d", "e"}) {
        const auto ticket = site.make(writer, name);
        site.run(10ms);
        site.input(writer, cfs::CallerGone{ticket});
    }
    site.input(survivors.front(), cfs::CallerGone{site.make(survivors.front(), "other")});
    site.run(10ms);
    site.split({lost, survivors}, Cluster::kOnlyOwn);
    for (const std::uint32_t id : lost) {
        site.power_cut(id);
    }
    set_deaf(site, survivors, false);
    site.run(1s);
    EXPECT_TRUE(site.writes(survivors.front(), "acknowledged"));
    for (const std::uint32_t id : lost) {
        site.power_on(id);
    }
    site.meet();
    return site;
}

TEST(Vouching, AHalfDoesNotStoreWhatTheOtherHasNeitherSentNorReported) {
    for (const auto& [lost, survivors] : {std::pair<Ids, Ids>{{1}, {2}}, {{1, 2}, {3, 4}}}) {
        Site site = lose_a_half(lost, survivors, 1);
        EXPECT_TRUE(site.all_have("acknowledged"));
        EXPECT_EQ(site.saved(1), 0U);
    }
}

// The lost half has stored them, and so has the higher version.
TEST(Vouching, UnacknowledgedWritesDoNotBeatADeviceHalf) {
    EXPECT_TRUE(lose_a_half({1}, {2}, 2).all_have("acknowledged"));
    EXPECT_TRUE(lose_a_half({1, 2}, {3, 4}, 3).all_have("acknowledged"));
}

// Node 1 is paused while node 2 sends writes, whose callers give up. It stores them behind a cut.
void leave_a_tail_on_node_1(Site& site) {
    site.follow_quorum();
    site.node(1).paused = true;
    const auto tickets = {site.make(2, "b"), site.make(2, "c"), site.make(2, "d"),
                          site.make(2, "e")};
    site.run(50ms);
    for (const std::uint64_t ticket : tickets) {
        site.input(2, cfs::CallerGone{ticket});
    }
    site.split({{1}, {2}});
    site.node(1).paused = false;
}

TEST(Vouching, UnacknowledgedWritesDoNotBeatTheirSenderWithTwoNode) {
    Site site({1, 2});
    site.node(1).two_node = site.node(2).two_node = true;
    leave_a_tail_on_node_1(site);
    site.run(1s);
    ASSERT_TRUE(site.has(1, "e"));
    ASSERT_TRUE(site.writes(2, "acknowledged"));
    site.meet();
    EXPECT_TRUE(site.all_have("acknowledged"));
    EXPECT_EQ(site.saved(1) + site.saved(2), 0U);
}

TEST(Vouching, UnacknowledgedWritesDoNotBeatADeviceHalfThatHasRestarted) {
    Site site({1, 2}, true);
    leave_a_tail_on_node_1(site);
    site.node(1).ring->log.back().quorate = false;  // the device votes for node 2
    site.restart(2);
    site.run(15s);
    ASSERT_TRUE(site.has(1, "e"));
    ASSERT_TRUE(site.writes(2, "acknowledged"));
    site.meet();
    EXPECT_TRUE(site.all_have("acknowledged"));
}

TEST(Vouching, AWriteThatItsSenderHasRepeatedIsNoDivergentChange) {
    Site site({1, 2}, true);
    site.follow_quorum();
    site.node(2).deaf = true;
    const auto ticket = site.make(2, "a");
    site.run(10ms);
    ASSERT_TRUE(site.has(1, "a"));
    site.split({{1}, {2}}, Cluster::kOnlyOwn);
    site.power_cut(1);
    site.node(2).deaf = false;
    site.run(1s);
    ASSERT_TRUE(site.done(ticket));
    site.power_on(1);
    site.meet();
    EXPECT_TRUE(site.all_have("a"));
    EXPECT_EQ(site.saved(1), 0U);
}

}  // namespace vouching_test
