// A pmxcfs on the ring: when replicas go on, when totemd denies it, and when its node is stopped.
#include <gtest/gtest.h>

#include "cfs/core/pmxcfs/guard.h"
#include "tests/cfs/cluster.h"
#include "tests/totem/client/daemons.h"
#include "totem/core/pmxcfs_groups.h"
#include "votequorum/api/pmxcfs_denial.h"

namespace cfs::pmxcfs_test {
namespace {

using namespace std::chrono_literals;
namespace client = totem::client;

void start_beside_pmxcfs(testing::Cluster& cluster) {
    for (const std::uint32_t node : {1U, 2U}) {
        cluster.start(node);
        cluster.input(node, ForeignAre{{NodeId{3}}});
    }
    cluster.run(1s);
}

TEST(BesidePmxcfs, OnlyAReplicaQuorumWrites) {
    testing::Cluster cluster;
    for (const std::uint32_t node : cluster.options.nodes) {
        cluster.start(node);
    }
    cluster.run(1s);
    ASSERT_TRUE(cluster.all_writable());
    for (const std::uint32_t node : cluster.options.nodes) {
        cluster.kill(node);
    }
    start_beside_pmxcfs(cluster);
    const auto ticket = cluster.make(1, "a");
    cluster.run(100ms);
    EXPECT_TRUE(cluster.done(ticket));
    cluster.kill(2);
    cluster.run(100ms);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kForeign);
    EXPECT_FALSE(cluster.status(1).established);
}

TEST(BesidePmxcfs, NewcomersYield) {
    testing::Cluster cluster;
    start_beside_pmxcfs(cluster);
    EXPECT_EQ(cluster.status(1).obstacle, Obstacle::kForeign);
    EXPECT_FALSE(cluster.status(1).established);
}

// A guard. Its connection to cfg is noted, and never made.
class GuardHost : public client_test::Doors {
  public:
    GuardHost(client_test::Ring& ring, std::uint32_t node) : Doors(ring, node) {}

    void step(const client::Input& input) override { take(guard.step(now, input)); }
    void take(PmxcfsGuard::Actions actions) {
        stops += std::erase_if(actions, [](const client::Action& action) {
            const auto* connect = std::get_if<client::Connect>(&action);
            return connect != nullptr && connect->door == client::Door::kCfg;
        });
        perform(actions);
    }
    void accept_stop() {
        static_cast<void>(guard.step(now, client::Connected{client::Door::kCfg}));
        client::Bytes header(24);
        header[8] = std::byte{24};
        header[16] = static_cast<std::byte>(client::Error::kOk);
        static_cast<void>(guard.step(now, client::Reply{client::Door::kCfg, header}));
    }

    PmxcfsGuard guard{7};
    Instant now{};
    std::size_t stops = 0;
};

class Guard : public ::testing::Test {
  public:
    Guard() {
        ring.form(ring.all);
        facts.ring_votes.total_votes = 3;
        facts.ring_votes.quorum = 2;
        pmxcfs.step(client::Open{});
    }

    void pass(std::chrono::milliseconds time) {
        host.take(host.guard.update(host.now, facts));
        for (const Instant end = host.now + time; host.now < end; host.now += 10ms) {
            host.step(client::Wake{});
            host.run();
            if (second) {
                second->now = host.now;
                second->take(second->guard.update(host.now, facts));
                second->step(client::Wake{});
                second->run();
            }
            pmxcfs.run();
            ring.at(3).out.time = host.now;
            if (denial) {
                denial->step(ring.at(3).out);
            }
            if (!stalled) {
                ring.settle(ring.all);
            }
        }
    }

    client_test::Ring ring{3};
    GuardHost host{ring, 1};
    std::optional<GuardHost> second;
    client_test::Host pmxcfs{ring, 3, {.group = std::string(totem::kPmxcfsGroup), .pid = 1}};
    std::optional<votequorum::PmxcfsDenial> denial;
    PmxcfsGuard::Facts facts{true, {NodeId{3}}, {NodeId{1}}, testing::equal_votes({1, 2, 3})};
    bool stalled = false;
};

TEST_F(Guard, ADenialStopsNoNodeAndLastsWhileAnyCfsdRuns) {
    denial.emplace(ring.at(3).cpg, ring.at(3).quorum_door);
    const totem::group::GroupName replicas(totem::kReplicaGroup);
    static_cast<void>(ring.at(1).cpg.join(replicas, 7, ring.at(1).out));
    pass(60s);
    EXPECT_EQ(host.stops, 0U);
    EXPECT_EQ(host.guard.states(), (PmxcfsStates{{NodeId{3}, PmxcfsState::kDenied}}));
    facts.established = false;
    pass(60s);
    ring.at(1).cpg.leave(replicas, 7, totem::group::CpgReason::kLeave, ring.at(1).out);
    pass(9s);
    EXPECT_FALSE(pmxcfs.client.quorate());
    pass(2s);
    EXPECT_TRUE(pmxcfs.client.quorate());
}

TEST_F(Guard, WaitsOutAStallAndReportsADaemonThatStays) {
    pass(1s);
    stalled = true;
    pass(60s);
    stalled = false;
    pass(1s);
    EXPECT_EQ(host.stops, 0U);
    pass(2s);
    EXPECT_EQ(host.stops, 1U);
    EXPECT_TRUE(host.guard.states().empty());
    pass(4s);
    EXPECT_EQ(host.guard.states(), (PmxcfsStates{{NodeId{3}, PmxcfsState::kQuorate}}));
}

// A second request would wait in the broken ring, and stop the next daemon of that node.
TEST_F(Guard, OnlyOneOfTwoStopsANodeAndBothReportIt) {
    second.emplace(ring, 2);
    pass(4s);
    ASSERT_EQ(host.stops, 1U);
    host.accept_stop();
    pass(1s);
    EXPECT_EQ(host.stops + second->stops, 1U);
    for (const GuardHost* each : {&host, &*second}) {
        EXPECT_EQ(each->guard.states(), (PmxcfsStates{{NodeId{3}, PmxcfsState::kStopped}}));
    }
}

TEST_F(Guard, TheSecondStopsANodeThatStays) {
    second.emplace(ring, 2);
    pass(7s);
    EXPECT_EQ(second->stops, 1U);
}

TEST_F(Guard, StopsNoNodeThatQuorumNeeds) {
    facts.ring_votes.quorum = 3;
    pass(5s);
    EXPECT_EQ(host.stops, 0U);
    EXPECT_EQ(host.guard.states(), (PmxcfsStates{{NodeId{3}, PmxcfsState::kQuorate}}));
}

}  // namespace
}  // namespace cfs::pmxcfs_test
