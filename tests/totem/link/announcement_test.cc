// A node that has missed all joins of a member learns from the synchronisation what it runs.
#include <algorithm>
#include <array>

#include <gtest/gtest.h>

#include "tests/totem/link/contact_ring.h"
#include "totem/link/on_knet.h"

namespace link_test {
namespace {

// Two nodes on two links of knet, in a ring that has formed without a join between them.
class MissedJoins : public testing::Test {
  public:
    MissedJoins() {
        for (const unsigned node : {1U, 2U}) {
            totem::link::run_on_knet(
                fabric.at(node).config,
                {.nodes = {}, .links = {{.id = LinkId{0}}, {.id = LinkId{1}}}, .protection = {}});
            start(node, kTimeout);
        }
    }

    void start(unsigned node, std::chrono::milliseconds detection) {
        fabric.at(node).config.detection = detection;
        fabric.at(node).running = true;
        fabric.restart(node);
    }
    void install_ring() {
        fabric.form_ring(false);
        for (const unsigned node : {1U, 2U}) {
            fabric.step(node, [this](auto& layer, auto& out) {
                layer.leases().on_ring(fabric.now(), Fabric::kRing.seq,
                                       std::array{NodeId{1}, NodeId{2}}, out.datagrams);
            });
        }
    }
    // Only node 1 heeds it, as if node 2 ran corosync.
    void second_announces(bool has_layer) {
        fabric.at(2).running = has_layer;
        fabric.sent.clear();
        fabric.step(1, [&](auto& layer, auto& out) {
            layer.on_announcement(fabric.now(), {NodeId{2}, has_layer}, out);
        });
    }
    totem::link::Leases& leases() { return fabric.at(1).layer->leases(); }
    bool holds_grant() {
        const auto grants = leases().take_grants(fabric.now());
        return grants.size() == 1 && grants.front().until > fabric.now();
    }
    void second_leaves() {
        fabric.introduce(2);
        install_ring();
        fabric.run(kTimeout);
        fabric.at(2).running = false;
        leases().on_introduction(
            {.sender = NodeId{2}, .marked = true, .leaves = true, .leases = true});
        install_on_first({NodeId{1}});
    }
    // The number of lease frames that node 1 sends at once.
    std::size_t install_on_first(const std::vector<NodeId>& members) {
        std::vector<totem::Datagram> out;
        leases().on_ring(fabric.now(), Fabric::kRing.seq, members, out);
        return out.size();
    }
    void expect_corosync() {
        EXPECT_FALSE(leases().in_force());
        fabric.run(3 * kTimeout);
        EXPECT_TRUE(fabric.sent.empty());
        EXPECT_TRUE(fabric.at(1).inputs.empty());
        EXPECT_FALSE(fabric.at(1).layer->contacts().peers.front().capable);
        fabric.send(1, 0, fabric.data(1));
        ASSERT_EQ(fabric.sent.size(), 1U);
        EXPECT_TRUE(fabric.sent.front().by_pings);
    }

    Fabric fabric{2, 2};
};

TEST_F(MissedJoins, OfACorosync) {
    install_ring();
    second_announces(false);
    expect_corosync();
}

TEST_F(MissedJoins, OfACorosyncThatHasReplacedACrashedTotemd) {
    fabric.introduce(2);
    install_ring();
    fabric.settle();
    second_announces(false);
    expect_corosync();
}

TEST_F(MissedJoins, OfAProgramThatHasReplacedATotemdAfterItsLeave) {
    second_leaves();
    EXPECT_EQ(install_on_first({NodeId{1}, NodeId{2}}), 0U);
    EXPECT_TRUE(leases().in_force());  // until its announcement
    EXPECT_FALSE(holds_grant());
}

TEST_F(MissedJoins, OfATotemdThatIsBackAfterItsLeave) {
    second_leaves();
    start(2, kTimeout);
    install_ring();
    second_announces(true);
    fabric.step(2, [this](auto& layer, auto& out) {
        layer.on_announcement(fabric.now(), {NodeId{1}, true}, out);
    });
    fabric.settle();
    EXPECT_TRUE(holds_grant());
    install_on_first({NodeId{1}});
    EXPECT_GT(install_on_first({NodeId{1}, NodeId{2}}), 0U);
}

TEST_F(MissedJoins, TheLeasesKeepTheirFirstBrokenInvariant) {
    install_ring();
    second_announces(true);
    fabric.run(3 * kTimeout);
    EXPECT_TRUE(holds_grant());
    EXPECT_FALSE(leases().broken_invariant());
    std::vector<totem::Datagram> out;
    leases().on_ring(fabric.now(), Fabric::kRing.seq - 1, std::array{NodeId{1}}, out);
    const std::string first(leases().broken_invariant().value_or(""));
    EXPECT_TRUE(first.starts_with("the ring number went back (now_ns=")) << first;
    leases().on_ring(fabric.now(), Fabric::kRing.seq - 2, std::array{NodeId{1}}, out);
    EXPECT_EQ(leases().broken_invariant(), first);
}

TEST_F(MissedJoins, AJoinOfThatCorosyncLeavesTheLeasesOfTheOldRingOn) {
    fabric.introduce(2);
    install_ring();
    fabric.settle();
    const auto frame =
        encode(fabric.pool(), totem::MergeDetect{NodeId{2}, NodeId{2}, Fabric::kRing});
    fabric.step(1, [&](auto& layer, auto& out) {
        layer.receive(fabric.now(), {LinkId{0}, frame, NodeId{2}}, out);
    });
    EXPECT_TRUE(leases().in_force());
    second_announces(false);
    expect_corosync();
}

TEST_F(MissedJoins, OfATotemd) {
    install_ring();
    second_announces(true);
    fabric.run(3 * kTimeout);
    EXPECT_TRUE(holds_grant());
    EXPECT_TRUE(fabric.at(1).inputs.empty());
}

TEST_F(MissedJoins, OfATotemdThatHasReplacedACorosync) {
    install_ring();
    second_announces(false);
    EXPECT_TRUE(leases().take_grants(fabric.now()).empty());
    start(2, kTimeout);
    second_announces(true);
    EXPECT_TRUE(leases().in_force());
    EXPECT_FALSE(holds_grant());  // none is assumed
    install_ring();
    fabric.run(3 * kTimeout);
    EXPECT_TRUE(holds_grant());
    EXPECT_EQ(fabric.path(1, 2, 1).state, totem::link::PathState::kUp);
}

TEST_F(MissedJoins, OfATotemdWithoutFastExclusion) {
    start(2, 0ms);
    install_ring();
    second_announces(true);
    fabric.run(kTimeout / 10);
    EXPECT_FALSE(leases().in_force());
    second_announces(true);
    EXPECT_FALSE(leases().in_force());
}

}  // namespace
}  // namespace link_test
