// On knet, each peer is served by what it is: a totemd or a corosync.
#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "tests/totem/link/fabric.h"
#include "totem/link/on_knet.h"

namespace link_test {
namespace {

using totem::knet::LinkMode;

// Nodes 1 and 2 run this release on two links. Node 3 is silent until a test speaks for it.
class KnetPeers : public testing::Test {
  protected:
    void start(LinkMode mode = LinkMode::kPassive) {
        for (const unsigned node : {1U, 2U}) {
            totem::link::run_on_knet(fabric.at(node).config,
                                     {.nodes = {},
                                      .links = {{.id = LinkId{0}}, {.id = LinkId{1}}},
                                      .mode = mode,
                                      .protection = {}});
            fabric.restart(node);
        }
        fabric.at(3).running = false;
        fabric.introduce(1);
        fabric.introduce(2);
        fabric.settle();
    }
    void from_node_3(const totem::FrameRef& frame, unsigned network) {
        fabric.step(1, [&](auto& layer, auto& out) {
            layer.receive(fabric.now(), {static_cast<LinkId>(network), frame, NodeId{3}}, out);
        });
    }
    void corosync_joins() {
        from_node_3(encode(fabric.pool(), totem::MergeDetect{NodeId{3}, NodeId{3}, Fabric::kRing}),
                    1);
    }
    // For each copy of a message of node 1, its receiver and its link, or p for the pings' choice.
    std::string copies() {
        fabric.sent.clear();
        fabric.send(1, 0, fabric.data(1));
        std::string text;
        for (const Packet& packet : fabric.sent) {
            text += std::to_string(packet.to) +
                    (packet.by_pings ? "p" : std::to_string(packet.network)) + ' ';
        }
        return text;
    }

    Fabric fabric{3, 2};
};

TEST_F(KnetPeers, PassiveModeUsesOneLinkAndLeavesItAtOnce) {
    start();
    EXPECT_EQ(copies() + copies(), "20 30 20 30 ");
    fabric.delay_of = [](const Packet& packet) {
        return packet.network == 0 ? std::nullopt : std::optional(Fabric::kDelay);
    };
    fabric.run(150ms);
    EXPECT_EQ(copies(), "21 31 ");
}

TEST_F(KnetPeers, TheOtherModesUseAllLinksAtOnceOrInTurn) {
    start(LinkMode::kActive);
    EXPECT_EQ(copies(), "20 30 21 31 ");
    start(LinkMode::kRoundRobin);
    const std::string first = copies();
    EXPECT_EQ(first + copies(), first == "20 30 " ? "20 30 21 31 " : "21 31 20 30 ");
}

TEST_F(KnetPeers, ACorosyncGetsOneCopyAndNoHeartbeatsAlthoughThereAreTwoLinks) {
    start();
    corosync_joins();
    EXPECT_EQ(copies(), "20 3p ");
    fabric.sent.clear();
    fabric.run(1s);
    EXPECT_EQ(std::ranges::count(fabric.sent, 3U, &Packet::to), 0);
    EXPECT_EQ(fabric.path(1, 2, 1).state, totem::link::PathState::kUp);
    EXPECT_EQ(fabric.path(1, 3, 1).state, totem::link::PathState::kUnknown);
}

// Only the pings can tell that a link to it is dead.
TEST_F(KnetPeers, TheTokenForACorosyncTakesTheLinkThatThePingsChoose) {
    start();
    corosync_joins();
    fabric.sent.clear();
    fabric.send(1, 3, fabric.token(1, 0));
    ASSERT_EQ(fabric.sent.size(), 1U);
    EXPECT_TRUE(fabric.sent.front().by_pings);
}

TEST_F(KnetPeers, ACorosyncOutsideTheRingGetsNoPiecesOfARetransmission) {
    start();
    corosync_joins();
    const auto commit = std::make_unique<totem::CommitToken>();
    commit->from = NodeId{1};
    commit->ring = Fabric::kRing;
    for (const unsigned node : {1U, 2U}) {
        commit->addresses.insert(NodeId{node});
        commit->entries.push_back({});
    }
    fabric.send(1, 2, encode(fabric.pool(), *commit));
    fabric.send(1, 2, fabric.token(1, 2));
    fabric.sent.clear();
    fabric.send(1, 0, fabric.data(1, 5000));
    EXPECT_EQ(std::ranges::count(fabric.sent, 2U, &Packet::to), 4);
    EXPECT_EQ(std::ranges::count(fabric.sent, 3U, &Packet::to), 0);
}

}  // namespace
}  // namespace link_test
