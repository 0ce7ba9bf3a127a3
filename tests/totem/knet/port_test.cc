// Pings, the choice of links, the MTU, and the numbers of frames.
#include <algorithm>

#include <gtest/gtest.h>

#include "tests/totem/knet/pair.h"

namespace knet_test {
namespace {

using Links = std::vector<unsigned>;
using Kind = knet::Event::Kind;

std::ptrdiff_t events(Pair& pair, unsigned node, Kind kind) {
    return std::ranges::count(pair.at(node).events, kind, &knet::Event::kind);
}

auto on_link(unsigned link) {
    return [link](const Flying& packet) { return packet.link == link; };
}

TEST(KnetPings, LinksComeUpWithinRoundTripsOfAStart) {
    Pair pair;
    pair.run(10ms);
    EXPECT_EQ(events(pair, 1, Kind::kLinkUp), 2);
    EXPECT_EQ(pair.link(1, 1).mtu, 1500U);
    EXPECT_EQ(pair.at(1).port->peers().front().payload(1, 1500), 1397U);
    EXPECT_EQ(pair.link(1, 0).pings.latency(), 2ms);
}

TEST(KnetPings, ALinkFailsAsQuicklyEveryTimeAndReturnsAfterThreeAnswers) {
    Pair pair;
    for (int round = 1; round <= 5; ++round) {
        pair.run(2300ms);
        EXPECT_EQ(pair.chosen(1), Links{0});
        pair.drops = on_link(0);
        pair.run(1510ms);
        EXPECT_EQ(pair.chosen(1), Links{1});
        EXPECT_EQ(events(pair, 1, Kind::kLinkDown), round);
        pair.drops = on_link(9);
        pair.run(700ms);
        EXPECT_EQ(pair.chosen(1), Links{1});
    }
}

TEST(KnetPings, ALinkThatOnlyReceivesGoesDown) {
    Pair pair;
    pair.run(1s);
    pair.drops = [](const Flying& packet) { return packet.from == 1 && packet.link == 0; };
    pair.run(2s);
    EXPECT_FALSE(pair.link(1, 0).pings.connected());
    EXPECT_EQ(pair.chosen(1), Links{1});
}

TEST(KnetPings, AfterAStallTheFirstAnswerIsEnough) {
    Pair pair;
    pair.run(1s);
    pair.drops = [](const Flying&) { return true; };
    pair.run(2s);
    EXPECT_EQ(pair.chosen(1), Links{});
    pair.drops = on_link(0);
    pair.run(760ms);
    EXPECT_FALSE(pair.link(1, 1).pings.connected());
    EXPECT_EQ(pair.chosen(1), Links{1});
}

TEST(KnetPings, AnIntervalAboveTheTimeoutTakesNoLinkDown) {
    Pair pair;
    pair.at(1).config.links[0].ping_timeout = 100ms;
    pair.restart(1);
    pair.run(10s);
    EXPECT_EQ(events(pair, 1, Kind::kLinkDown), 0);
}

TEST(KnetChoice, FollowsTheModeThePriorityAndTheInterface) {
    Pair active(knet::LinkMode::kActive);
    active.run(10ms);
    EXPECT_EQ(active.chosen(1), (Links{0, 1}));
    active.run(2ms);
    EXPECT_EQ(active.at(2).frames.size(), 1U);

    Pair in_turn(knet::LinkMode::kRoundRobin);
    in_turn.run(10ms);
    EXPECT_NE(in_turn.chosen(1), in_turn.chosen(1));

    Pair passive;
    passive.at(1).config.links[1].priority = 5;
    passive.restart(1);
    passive.run(10ms);
    EXPECT_EQ(passive.chosen(1), Links{1});
    passive.at(1).port->on_interface({LinkId{1}, false});
    EXPECT_EQ(passive.chosen(1), Links{0});
}

TEST(KnetChoice, FollowsAPeerThatHasLeftTheBestLinkUntilThatAnswers) {
    Pair pair;
    pair.run(100ms);
    pair.send(2, LinkId{1}, message(pair.pool, 100));
    pair.run(2ms);
    EXPECT_EQ(pair.chosen(1), Links{1});
    pair.run(750ms);
    EXPECT_EQ(pair.chosen(1), Links{0});
}

TEST(KnetMtu, ABlackHoleIsFoundAndTheLargestFramePassesIt) {
    Pair pair;
    pair.route = 9000;
    // With the IV, the least padding, the hash and the headers of IP and UDP.
    pair.drops = [](const Flying& packet) { return packet.bytes.size() + 77 > 1004; };
    pair.run(1s);
    EXPECT_EQ(pair.at(1).config.links[0].capacity(pair.link(1, 0).mtu, {16, 32}), 927U);
    EXPECT_EQ(events(pair, 1, Kind::kBlackHole), 2);
    const FrameRef frame = message(pair.pool, knet::kFrameBytesMax);
    pair.send(1, LinkId{0}, frame);
    pair.run(2ms);
    ASSERT_EQ(pair.at(2).frames.size(), 1U);
    EXPECT_TRUE(std::ranges::equal(pair.at(2).frames[0].bytes(), frame.bytes()));
    pair.drops = on_link(9);
    pair.run(32s);
    EXPECT_EQ(pair.link(1, 0).mtu, 9000U);
}

TEST(KnetMtu, AStallDuringTheSearchDoesNotLowerIt) {
    Pair pair;
    pair.run(6ms);
    pair.drops = [](const Flying&) { return true; };
    pair.run(1s);
    EXPECT_EQ(pair.link(1, 0).mtu, 0U);
    pair.drops = on_link(9);
    pair.run(1s);
    EXPECT_EQ(pair.link(1, 0).mtu, 1500U);
    EXPECT_EQ(events(pair, 1, Kind::kBlackHole), 0);
}

TEST(KnetMtu, OneFromTheFileIsNotProbed) {
    Pair pair;
    pair.at(1).config.mtu = 1000;
    pair.restart(1);
    pair.run(1s);
    EXPECT_EQ(pair.link(1, 0).counters.received.probe.packets, 1U);  // the peer's own
    pair.sent.clear();
    pair.send(1, LinkId{0}, message(pair.pool, 2000));
    EXPECT_EQ(pair.sent.at(0).bytes.size(), 911U);
}

TEST(KnetNumbers, APeerThatRestartsWithTheSameNumbersIsHeard) {
    Pair pair;
    for (std::size_t run = 1; run <= 2; ++run) {
        pair.run(10ms);
        pair.send(1, LinkId{0}, message(pair.pool, 100));
        pair.run(2ms);
        EXPECT_EQ(pair.at(2).frames.size(), run);
        pair.restart(1);
    }
}

TEST(KnetNumbers, SkipZeroAndAreAnnouncedEightTimesAWrap) {
    Pair pair;
    pair.run(10ms);
    pair.sent.clear();
    pair.drops = [](const Flying&) { return true; };
    for (int count = 0; count < 65535; ++count) {
        pair.send(1, LinkId{0}, message(pair.pool, 50));
    }
    int untimed = 0;
    for (const Flying& packet : pair.sent) {
        const knet::Header header = packet.header();
        const auto* data = std::get_if<knet::Data>(&header.content);
        ASSERT_TRUE(data == nullptr || data->number != 0);
        untimed += data == nullptr && !std::get<knet::Ping>(header.content).timed ? 1 : 0;
    }
    EXPECT_EQ(untimed, 2 * 8);
}

TEST(KnetSenders, TwoMachinesAtOneAddressAreToldFromARestart) {
    Pair pair;
    pair.run(1ms);
    const Flying first_machine = pair.sent.front();
    pair.run(10ms);
    pair.restart(1, 200);
    pair.run(1s);
    EXPECT_EQ(events(pair, 2, Kind::kTwoSenders), 0);
    pair.deliver(first_machine);
    EXPECT_EQ(events(pair, 2, Kind::kTwoSenders), 1);
}

TEST(KnetSenders, APacketFromAnotherAddressChangesNothing) {
    Pair pair;
    pair.run(1ms);
    knet::Effects out;
    const auto arrival =
        pair.at(2).port->receive(pair.now, {}, totem::kNoNode, pair.sent.front().bytes, out);
    EXPECT_EQ(arrival.sender, NodeId{1});
    EXPECT_TRUE(out.sends.empty());
    EXPECT_EQ(pair.link(2, 0).counters.received.ping.packets, 0U);
}

}  // namespace
}  // namespace knet_test
