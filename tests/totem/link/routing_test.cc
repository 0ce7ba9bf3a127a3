// Where the link layer sends the ring's frames, and when it hands them to the ring.
#include <algorithm>
#include <array>
#include <chrono>

#include <gtest/gtest.h>

#include "tests/totem/link/fabric.h"

namespace link_test {
namespace {

using Counts = std::array<int, 2>;

// Ring frames sent to node `to`, by network.
Counts ring_frames(const Fabric& fabric, unsigned to) {
    Counts counts{};
    for (const Packet& packet : fabric.sent) {
        counts.at(packet.network) += packet.to == to && packet.of_ring() ? 1 : 0;
    }
    return counts;
}

void send_ten_messages(Fabric& fabric) {
    fabric.sent.clear();
    for (std::uint32_t seq = 1; seq <= 10; ++seq) {
        fabric.send(1, 0, fabric.data(seq));
    }
    fabric.run(1ms);
}

TEST(Routing, OnOneNetworkOnlyRingFramesGoToNodesThatMayLackTheLayer) {
    Fabric fabric(3, 1, true);
    fabric.form_ring(false);
    const totem::FrameRef data = fabric.data(1, 1472);
    fabric.send(1, 0, data);
    fabric.send(1, 2, fabric.token(1, 1));
    fabric.run(10s);
    ASSERT_EQ(fabric.sent.size(), 3U);
    EXPECT_TRUE(std::ranges::equal(fabric.sent.front().frame.bytes(), data.bytes()));
    EXPECT_EQ(fabric.at(1).layer->deadline(), std::nullopt);
}

TEST(Routing, HeartbeatsStopAtOnceWhenAPeerLeavesOrStartsWithoutTheLayer) {
    for (const NodeId from : {totem::kNoNode, NodeId{2}}) {
        Fabric fabric(2, 1);
        fabric.form_ring(true);
        fabric.settle();
        fabric.at(2).running = false;
        fabric.run(1ms);
        totem::Join join;
        join.from = from;
        join.system_from = NodeId{2};
        join.proc.insert(from == totem::kNoNode ? NodeId{1} : NodeId{2});
        fabric.step(1, [&](auto& layer, auto& out) {
            layer.receive(fabric.now(), {{}, encode(fabric.pool(), join)}, out);
        });
        fabric.sent.clear();
        fabric.run(5s);
        EXPECT_TRUE(fabric.sent.empty());
        EXPECT_EQ(fabric.path(1, 2, 0).state, from == totem::kNoNode
                                                  ? totem::link::PathState::kDown
                                                  : totem::link::PathState::kUnknown);
    }
}

TEST(Routing, DataAlternatesOverHealthyNetworks) {
    for (const bool multicast : {false, true}) {
        Fabric fabric(3, 2, multicast);
        fabric.settle();
        send_ten_messages(fabric);
        EXPECT_EQ(ring_frames(fabric, 2), (Counts{5, 5}));
        EXPECT_EQ(fabric.at(3).frames.size(), 10U);
    }
}

void retransmit_in_one_visit(Fabric& fabric, std::uint32_t visit, std::uint32_t messages) {
    for (std::uint32_t seq = 1; seq <= messages; ++seq) {
        const totem::Datagram again{.body = fabric.data(seq), .retransmits = totem::Seq{seq}};
        fabric.step(1, [&](auto& layer, auto& out) { layer.send(fabric.now(), again, out); });
    }
    fabric.send(1, 2, fabric.token(visit, messages));
}

bool node_3_has(Fabric& fabric, std::uint32_t seq) {
    return std::ranges::any_of(fabric.at(3).frames, [&](const totem::Received& got) {
        return std::ranges::equal(got.frame.bytes(), fabric.data(seq).bytes());
    });
}

// A path may lose only large frames, and no heartbeat.
TEST(Routing, AMessageThatIsRequestedAgainAndAgainTriesEachNetwork) {
    for (std::uint32_t messages = 1; messages <= 4; ++messages) {
        Fabric fabric(3, 2);
        fabric.settle();
        fabric.delay_of = dropping([](const Packet& p) { return p.of_ring() && p.network == 1; });
        retransmit_in_one_visit(fabric, 1, messages);
        retransmit_in_one_visit(fabric, 2, messages);
        fabric.run(1ms);
        for (std::uint32_t seq = 1; seq <= messages; ++seq) {
            EXPECT_TRUE(node_3_has(fabric, seq)) << seq << " of " << messages;
        }
    }
}

void prefer_network_one(Fabric& fabric, unsigned node) {
    fabric.at(node).config.networks[1].priority = 2;
    fabric.step(node, [&](auto& layer, auto& out) {
        layer.reconfigure(fabric.now(), fabric.at(node).config, out);
    });
}

TEST(Routing, ABackupCarriesFramesOnlyToPeersWhoseBetterPathFails) {
    for (const bool multicast : {false, true}) {
        Fabric fabric(3, 2, multicast);
        prefer_network_one(fabric, 1);
        fabric.settle();
        send_ten_messages(fabric);
        fabric.send(1, 2, fabric.token(1, 10));
        EXPECT_EQ(ring_frames(fabric, 2), (Counts{0, 11}));
        EXPECT_TRUE(fabric.path(2, 1, 0).in_use) << "a node without priorities uses both";

        fabric.delay_of = dropping([](const Packet& p) { return p.to == 3 && p.network == 1; });
        fabric.settle();
        EXPECT_FALSE(fabric.path(1, 2, 0).in_use);
        EXPECT_TRUE(fabric.path(1, 3, 0).in_use);

        fabric.delay_of = dropping(nothing);
        fabric.run(3s);
        send_ten_messages(fabric);
        EXPECT_EQ(ring_frames(fabric, 3), (Counts{0, 10}));
    }
}

TEST(Routing, OneLostHeartbeatDoesNotMoveTrafficToABackup) {
    Fabric fabric(2, 2);
    prefer_network_one(fabric, 1);
    fabric.settle();
    std::optional<Instant> lost_at;
    fabric.delay_of = dropping([&](const Packet& p) {
        if (p.from == 1 && p.network == 1 && !lost_at) {
            lost_at = fabric.now();
        }
        return p.from == 1 && p.network == 1 && lost_at == fabric.now();
    });
    for (int step = 0; step < 300; ++step) {
        fabric.run(1ms);
        ASSERT_FALSE(fabric.path(1, 2, 0).in_use);
    }
    EXPECT_NE(fabric.path(1, 2, 1).out.loss_percent, 0);
}

TEST(Routing, EachPeerIsReachedOnItsOwnWorkingNetwork) {
    for (const bool multicast : {false, true}) {
        Fabric fabric(3, 2, multicast);
        fabric.delay_of = dropping([](const Packet& p) { return p.to == 2 + p.network; });
        fabric.settle();
        send_ten_messages(fabric);
        EXPECT_EQ(fabric.at(2).frames.size(), 10U);
        EXPECT_EQ(fabric.at(3).frames.size(), 10U);
    }
}

TEST(Routing, UnicastTakesOverWhereNoNetworkCarriesMulticast) {
    Fabric fabric(3, 2, true);
    fabric.delay_of = dropping([](const Packet& p) { return p.multicast && p.to == 3; });
    fabric.settle();
    EXPECT_EQ(fabric.path(1, 3, 0).out.fault, totem::link::Fault::kNoMulticast);
    send_ten_messages(fabric);
    EXPECT_EQ(fabric.at(2).frames.size(), 10U);
    EXPECT_EQ(fabric.at(3).frames.size(), 10U);
}

TEST(Routing, UnicastTakesOverOnASingleNetworkUntilMulticastReturns) {
    Fabric fabric(3, 1, true);
    fabric.form_ring(true);
    for (const bool lost : {false, true, false}) {
        fabric.delay_of =
            dropping([lost](const Packet& p) { return lost && p.multicast && p.to == 3; });
        fabric.run(3s);
        fabric.settle();
        EXPECT_EQ(fabric.path(1, 3, 0).out.fault,
                  lost ? totem::link::Fault::kNoMulticast : totem::link::Fault::kNone);
        send_ten_messages(fabric);
        EXPECT_EQ(fabric.at(2).frames.size(), 10U);
        EXPECT_EQ(fabric.at(3).frames.size(), 10U);
        const auto is_copy = [](const Packet& p) { return p.of_ring() && !p.multicast; };
        EXPECT_EQ(std::ranges::count_if(fabric.sent, is_copy), lost ? 10 : 0);
    }
}

TEST(Routing, NodesThatStartWithoutMulticastFindEachOther) {
    Fabric fabric(2, 1, true);
    fabric.delay_of = dropping([](const Packet& p) { return p.multicast; });
    fabric.introduce(2);
    fabric.settle();
    send_ten_messages(fabric);
    EXPECT_EQ(fabric.at(2).frames.size(), 10U);
}

TEST(Routing, UnicastLeavesAPathWhoseBeaconsShowThatItIsLossy) {
    for (const bool both : {false, true}) {
        Fabric fabric(2, 2, true);
        prefer_network_one(fabric, 1);
        Dice dice;
        fabric.delay_of = dropping([&](const Packet& p) {
            return p.multicast && (both || p.network == 1) && dice.below(10) < 3;
        });
        fabric.run(5s);
        fabric.settle();
        ASSERT_EQ(fabric.path(1, 2, 1).out.fault, totem::link::Fault::kLossy);
        EXPECT_EQ(fabric.path(1, 2, 1).in_use, both);
        send_ten_messages(fabric);
        EXPECT_GE(fabric.at(2).frames.size(), 10U);
    }
}

TEST(Routing, AMemberThatSendsNoHeartbeatsGetsACopyOnEveryNetwork) {
    Fabric fabric(3, 2);
    fabric.form_ring(false);
    fabric.at(3).running = false;
    fabric.settle();
    send_ten_messages(fabric);
    EXPECT_EQ(ring_frames(fabric, 2), (Counts{5, 5}));
    EXPECT_EQ(ring_frames(fabric, 3), (Counts{10, 10}));
}

TEST(Routing, ALargeFrameCrossesASmallMtuInFragments) {
    Fabric fabric(3, 1, true);
    fabric.form_ring(true);
    fabric.delay_of = dropping([](const Packet& p) { return p.to == 3 && p.frame.size() > 600; });
    fabric.run(3s);
    fabric.settle();
    const totem::FrameRef data = fabric.data(1, 1472);
    fabric.send(1, 0, data);
    fabric.run(1ms);
    for (const unsigned node : {2U, 3U}) {
        ASSERT_EQ(fabric.at(node).frames.size(), 1U);
        EXPECT_TRUE(std::ranges::equal(fabric.at(node).frames.front().frame.bytes(), data.bytes()));
    }
}

// Like knet. Node 1 has sent messages 1 and 2, and passed the token on.
void start_on_knet(Fabric& fabric, bool capable) {
    for (const unsigned node : {1U, 2U}) {
        fabric.at(node).config.knet = true;
        fabric.at(node).config.networks[0].probe_max = 1409;
        fabric.at(node).config.frame_max = 65000;
        fabric.restart(node);
    }
    fabric.form_ring(capable);
    fabric.send(1, 2, fabric.token(1, 2));
    fabric.run(1ms);
    fabric.send(2, 1, fabric.token(2, 2));
    fabric.settle();
}

TEST(Routing, OnKnetRetransmissionsOfLargeFramesAddUpBehindAShortQueue) {
    Fabric fabric(2, 1);
    start_on_knet(fabric, true);
    std::size_t queued = 0;
    fabric.delay_of = dropping([&queued](const Packet& p) {
        queued += p.to == 2 ? p.frame.size() : 0;
        return p.to == 2 && queued > 6000;
    });
    const auto arrivals = [&fabric](const totem::FrameRef& data) {
        return std::ranges::count_if(fabric.at(2).frames, [&data](const totem::Received& got) {
            return std::ranges::equal(got.frame.bytes(), data.bytes());
        });
    };
    const std::array frames{fabric.data(1, 60000), fabric.data(2, 60000)};
    for (int visit = 0; visit < 25; ++visit) {
        for (const totem::FrameRef& data : frames) {
            queued = 0;
            fabric.send(1, 0, data);
            queued = 0;
            fabric.run(24ms);
        }
    }
    EXPECT_EQ(arrivals(frames[0]), 1);
    EXPECT_EQ(arrivals(frames[1]), 1);
}

TEST(Routing, OnKnetANewFrameStaysWholeAndSoDoesAnyBesideACorosync) {
    for (const bool capable : {true, false}) {
        Fabric fabric(2, 1);
        start_on_knet(fabric, capable);
        fabric.send(1, 0, fabric.data(capable ? 3 : 2, 60000));
        ASSERT_EQ(fabric.sent.size(), 1U);
        EXPECT_EQ(fabric.sent.front().frame.size(), 60000U);
    }
}

TEST(Routing, ALostTokenIsRepeatedAndItsNetworkLeftWithinMilliseconds) {
    Fabric fabric(2, 2);
    fabric.settle();
    fabric.run(50ms);  // between two regular rounds
    fabric.delay_of = dropping(network_one);
    fabric.send(1, 2, fabric.token(1, 1));
    ASSERT_EQ(ring_frames(fabric, 2), (Counts{0, 1}));
    fabric.run(6ms);
    EXPECT_EQ(fabric.at(2).frames.size(), 1U);
    fabric.run(10ms);
    EXPECT_FALSE(fabric.path(1, 2, 1).in_use);
    EXPECT_FALSE(fabric.path(2, 1, 1).in_use);
}

// A path that loses 30 % looks good after most rounds, and needs about forty to count as lossy.
TEST(Routing, ATokenIsSentTwiceWhileAPathInUseHasLatelyLostAHeartbeat) {
    Fabric fabric(2, 2);
    fabric.settle();
    fabric.delay_of = dropping(network_one);
    while (fabric.path(1, 2, 1).in_use) {
        fabric.run(1ms);
    }
    fabric.send(1, 2, fabric.token(1, 1));
    EXPECT_EQ(ring_frames(fabric, 2), (Counts{1, 0}));
    fabric.delay_of = dropping(nothing);
    fabric.settle();
    fabric.send(1, 2, fabric.token(2, 1));
    EXPECT_EQ(ring_frames(fabric, 2), (Counts{1, 1}));
    fabric.run(6s);
    fabric.settle();
    fabric.send(1, 2, fabric.token(3, 1));
    EXPECT_EQ(ring_frames(fabric, 2)[0] + ring_frames(fabric, 2)[1], 1);
}

TEST(Repeats, InAMixedRingGoToATotemdAndNeverToACorosync) {
    Fabric fabric(3, 1);
    fabric.at(3).running = false;
    fabric.form_ring(false);
    fabric.introduce(1);
    fabric.introduce(2);
    fabric.settle();
    fabric.delay_of = dropping([](const Packet& p) { return p.of_ring(); });
    fabric.send(1, 2, fabric.token(1, 1));
    fabric.send(2, 3, fabric.token(2, 1));
    fabric.run(50ms);
    EXPECT_GT(ring_frames(fabric, 2)[0], 1);
    EXPECT_EQ(ring_frames(fabric, 3)[0], 1);
}

TEST(Repeats, StayWithinAFewRotationsWhenTwoOfThreeHaveALoss) {
    Fabric fabric(2, 1);
    fabric.form_ring(true);
    fabric.settle();
    for (std::uint32_t pass = 1; pass < 400; pass += 2) {
        fabric.send(1, 2, fabric.token(pass, pass));
        fabric.run(pass % 6 == 3 ? 3ms : 100ms);
        fabric.send(2, 1, fabric.token(pass + 1, pass));
        fabric.run(200us);
    }
    fabric.send(1, 2, fabric.token(401, 401));
    fabric.run(1ms);
    fabric.at(2).frames.clear();
    fabric.run(20ms);
    EXPECT_FALSE(fabric.at(2).frames.empty());
}

// The token has arrived, and the repeat is meant to reach a later member, which has lost it.
TEST(Repeats, AlsoTakeTheNetworkOfTheOriginal) {
    for (const unsigned dead : {0U, 1U}) {
        Fabric fabric(3, 2);
        fabric.form_ring(true);
        fabric.settle();
        fabric.send(1, 2, fabric.token(1, 1));
        fabric.run(1ms);
        fabric.at(2).frames.clear();
        fabric.delay_of = dropping([dead](const Packet& p) { return p.network == dead; });
        fabric.run(6ms);
        EXPECT_FALSE(fabric.at(2).frames.empty()) << dead;
    }
}

TEST(Routing, ATokenWaitsForTheMessagesThatItAnnouncesButNotForLong) {
    for (const bool lost : {false, true}) {
        Fabric fabric(2, 2);
        fabric.settle();
        fabric.send(2, 1, fabric.token(1, 0));
        fabric.run(200us);
        const auto of_data = lost ? std::nullopt : std::optional<Duration>(400us);
        fabric.delay_of = [&](const Packet& p) -> std::optional<Duration> {
            return totem::decode_data_header(p.frame.bytes()) ? of_data : Fabric::kDelay;
        };
        fabric.send(1, 0, fabric.data(1));
        fabric.send(1, 2, fabric.token(2, 1));
        fabric.run(300us);
        EXPECT_TRUE(fabric.at(2).frames.empty());
        fabric.run(lost ? 1ms : 100us);
        ASSERT_EQ(fabric.at(2).frames.size(), lost ? 1U : 2U);
        EXPECT_TRUE(totem::decode_orf_token(fabric.at(2).frames.back().frame.bytes()));
    }
}

}  // namespace
}  // namespace link_test
