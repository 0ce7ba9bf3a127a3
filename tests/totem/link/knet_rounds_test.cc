// How many heartbeats an idle ring sends on knet, and when.
#include <algorithm>
#include <chrono>
#include <vector>

#include <gtest/gtest.h>

#include "tests/totem/link/fabric.h"

namespace link_test {
namespace {

class KnetRounds : public testing::Test {
  protected:
    static constexpr unsigned kNodes = 16;

    // With the default timers of 16 nodes.
    void start(std::chrono::milliseconds detection, Duration delay = Fabric::kDelay) {
        fabric.delay_of = [this, delay](const Packet& packet) {
            if (packet.to == 1 && totem::link::decode_heartbeat(packet.frame.bytes())) {
                sent_at.push_back(fabric.now());
            }
            return delay;
        };
        for (unsigned node = 1; node <= kNodes; ++node) {
            fabric.at(node).config.knet = true;
            fabric.at(node).config.token = 12100ms;
            fabric.at(node).config.detection = detection;
            fabric.restart(node);
        }
        install_ring();
        fabric.run(3s);
    }
    void install_ring() {
        fabric.form_ring(true);
        for (unsigned node = 1; node <= kNodes; ++node) {
            fabric.step(node, [this](auto& layer, auto& out) {
                layer.leases().on_ring(fabric.now(), Fabric::kRing.seq, layer.config().nodes,
                                       out.datagrams);
            });
        }
    }
    // Stops all nodes, and resumes them one by one, so that each has its own phase.
    void scatter() {
        for (unsigned node = 1; node <= kNodes; ++node) {
            fabric.at(node).running = false;
        }
        fabric.run(150ms);
        for (unsigned node = 1; node <= kNodes; ++node) {
            fabric.at(node).running = true;
            fabric.run(9ms);
        }
        fabric.run(25s);  // until late echoes are forgotten
    }
    void replace_last_by_corosync() {
        const NodeId last{kNodes};
        fabric.at(kNodes).running = false;
        fabric.run(1s);
        const auto unmarked = encode(fabric.pool(), totem::MergeDetect{last, last, Fabric::kRing});
        for (unsigned node = 1; node < kNodes; ++node) {
            fabric.step(node, [&](auto& layer, auto& out) {
                layer.receive(fabric.now(), {LinkId{}, unmarked, last}, out);
            });
        }
        fabric.run(1s);
    }
    void gather_without_last() {
        const totem::NodeList all(fabric.at(1).config.nodes);
        totem::NodeList failed;
        failed.insert(NodeId{kNodes});
        for (unsigned node = 1; node < kNodes; ++node) {
            const totem::Join join{NodeId{node}, NodeId{node}, Fabric::kRing.seq, all, failed};
            fabric.send(node, node, encode(fabric.pool(), join));
        }
    }
    // Those that node 1 gets.
    double heartbeats_per_second() {
        sent_at.clear();
        fabric.run(6s);
        return static_cast<double>(sent_at.size()) / 6;
    }

    Fabric fabric{kNodes, 1};
    std::vector<Instant> sent_at;
};

TEST_F(KnetRounds, AllHeartbeatsOfAnIntervalArriveInOneBatch) {
    start(3000ms);
    scatter();
    EXPECT_NEAR(heartbeats_per_second(), 101, 2);
    const auto end =
        std::ranges::unique(sent_at, [](Instant a, Instant b) { return abs(b - a) < 1ms; }).begin();
    EXPECT_LE(end - sent_at.begin(), 41);
}

TEST_F(KnetRounds, NoLatencyMakesNodesTriggerEachOther) {
    for (const auto delay : {18ms, 80ms}) {
        start(3000ms, delay);
        scatter();
        EXPECT_NEAR(heartbeats_per_second(), 101, 2) << delay.count();
    }
}

TEST_F(KnetRounds, PacingEndsBeforeItMakesPeersLookLate) {
    start(3000ms);
    fabric.delay_of = [](const Packet&) { return 160ms; };
    fabric.run(10s);
    for (unsigned node = 1; node <= kNodes; ++node) {
        const auto contacts = fabric.at(node).layer->contacts();
        const auto poor = [](const auto& peer) { return peer.late_percent > 25; };
        EXPECT_LE(std::ranges::count_if(contacts.peers, poor), 4) << node;
        EXPECT_TRUE(fabric.at(node).inputs.empty());
    }
}

TEST_F(KnetRounds, ADeadPacerIsExcludedInTimeAndAlone) {
    start(3000ms);
    fabric.at(1).running = false;
    fabric.run(2900ms);
    EXPECT_TRUE(fabric.at(2).inputs.empty());
    fabric.run(400ms);
    for (unsigned node = 2; node <= kNodes; ++node) {
        EXPECT_TRUE(std::ranges::equal(fabric.at(node).failed.view(), std::vector{NodeId{1}}));
    }
}

TEST_F(KnetRounds, WithoutFastExclusionEachPeerSendsOneASecond) {
    start(0ms);
    EXPECT_NEAR(heartbeats_per_second(), 16, 2);
}

TEST_F(KnetRounds, BesideACorosyncNoPeerIsLate) {
    start(3000ms);
    replace_last_by_corosync();
    EXPECT_NEAR(heartbeats_per_second(), 94, 2);
    for (const auto& peer : fabric.at(1).layer->contacts().peers) {
        EXPECT_EQ(peer.late_percent, 0);
        EXPECT_EQ(peer.via, totem::kNoNode);
    }
    EXPECT_TRUE(fabric.at(1).inputs.empty());

    gather_without_last();
    fabric.restart(kNodes);
    fabric.at(kNodes).running = true;
    install_ring();
    fabric.run(1s);
    EXPECT_NEAR(heartbeats_per_second(), 101, 2);
    EXPECT_TRUE(fabric.at(1).layer->contacts().fast_exclusion);
    EXPECT_TRUE(fabric.at(1).inputs.empty());
}

}  // namespace
}  // namespace link_test
