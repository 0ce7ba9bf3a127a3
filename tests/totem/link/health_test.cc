// What the link layer reports about paths, and when.
#include <chrono>

#include <gtest/gtest.h>

#include "tests/totem/link/fabric.h"

namespace link_test {
namespace {

using totem::link::Fault;
using totem::link::PathState;

TEST(Health, PathsAreUpWithTheirRoundTripSoonAfterTheStart) {
    Fabric fabric(3, 2);
    fabric.run(50ms);
    for (const auto& path : fabric.at(1).layer->paths()) {
        EXPECT_EQ(path.state, PathState::kUp);
        EXPECT_TRUE(path.in_use);
        EXPECT_EQ(path.round_trip, 2 * Fabric::kDelay);
    }
    EXPECT_EQ(fabric.at(1).changes.size(), 4U);
}

TEST(Health, ADeadNetworkIsReportedOnceWithinHalfTheTokenTimeout) {
    for (const bool multicast : {false, true}) {
        Fabric fabric(2, 2, multicast);
        fabric.settle();
        fabric.delay_of = dropping(network_one);
        fabric.run(500ms);
        for (const unsigned node : {1U, 2U}) {
            const auto path = fabric.path(node, 3 - node, 1);
            EXPECT_EQ(path.state, PathState::kDown);
            EXPECT_EQ(std::pair(path.in.fault, path.out.fault),
                      std::pair(Fault::kDead, Fault::kDead));
            EXPECT_FALSE(path.in_use);
        }
        fabric.run(5s);
        fabric.delay_of = dropping(nothing);
        fabric.run(1s);
        EXPECT_TRUE(fabric.path(1, 2, 1).recovering);
        EXPECT_FALSE(fabric.path(1, 2, 1).in_use);
        fabric.run(1500ms);
        EXPECT_EQ(fabric.path(1, 2, 1).state, PathState::kUp);
        EXPECT_TRUE(fabric.path(1, 2, 1).in_use);
        EXPECT_EQ(fabric.at(1).changes.size(), 2U);
    }
}

TEST(Health, AOneWayFaultIsReportedWithItsDirectionAtBothEnds) {
    Fabric fabric(2, 2);
    fabric.settle();
    fabric.delay_of = dropping([](const Packet& p) { return p.network == 1 && p.from == 1; });
    fabric.run(500ms);
    const auto sender = fabric.path(1, 2, 1);
    EXPECT_EQ(std::pair(sender.in.fault, sender.out.fault), std::pair(Fault::kNone, Fault::kDead));
    EXPECT_FALSE(sender.in_use);
    const auto receiver = fabric.path(2, 1, 1);
    EXPECT_EQ(std::pair(receiver.in.fault, receiver.out.fault),
              std::pair(Fault::kDead, Fault::kNone));
    EXPECT_TRUE(receiver.in_use);
}

TEST(Health, SporadicLossAndShortBurstsRaiseNoAlarm) {
    for (const unsigned networks : {1U, 2U}) {
        Fabric fabric(3, networks, true);
        fabric.form_ring(true);
        fabric.settle();
        Dice dice;
        fabric.delay_of = dropping([&](const Packet& p) {
            const bool burst = p.network == 0 && fabric.now().time_since_epoch() % 3001ms < 50ms;
            return burst || dice.below(100) == 0;
        });
        fabric.run(120s);
        EXPECT_TRUE(fabric.at(1).changes.empty()) << networks;
    }
}

TEST(Health, LossyAndSlowNetworksAreDegradedAndAvoided) {
    Fabric fabric(2, 3);
    fabric.settle();
    Dice dice;
    fabric.delay_of = [&](const Packet& p) -> std::optional<Duration> {
        if (p.network == 1 && dice.below(100) < 30) {
            return std::nullopt;
        }
        return p.network == 2 ? 200ms : Fabric::kDelay;
    };
    fabric.run(20s);
    const auto lossy = fabric.path(1, 2, 1);
    EXPECT_EQ(lossy.out.fault, Fault::kLossy);
    EXPECT_NEAR(lossy.out.loss_percent, 30, 15);
    const auto slow = fabric.path(1, 2, 2);
    EXPECT_EQ(slow.out.fault, Fault::kSlow);
    EXPECT_EQ(slow.out.loss_percent, 0);
    EXPECT_GT(slow.round_trip, 390ms);
    for (const auto& path : {lossy, slow}) {
        EXPECT_EQ(path.state, PathState::kDegraded);
        EXPECT_FALSE(path.in_use);
    }
}

TEST(Health, ANetworkThatFlapsStaysOutAndOneThatRelapsesWaitsLonger) {
    Fabric fabric(2, 2);
    fabric.settle();
    const auto fail_then_work = [&](Duration working) {
        fabric.delay_of = dropping(network_one);
        fabric.run(1s);
        fabric.delay_of = dropping(nothing);
        fabric.run(working);
    };
    for (int flap = 0; flap < 10; ++flap) {
        fail_then_work(1s);
    }
    EXPECT_EQ(fabric.at(1).changes.size(), 1U);
    fabric.run(5s);
    ASSERT_EQ(fabric.path(1, 2, 1).state, PathState::kUp);
    fail_then_work(3s);
    EXPECT_EQ(fabric.path(1, 2, 1).state, PathState::kDown);
    fabric.run(2s);
    EXPECT_EQ(fabric.path(1, 2, 1).state, PathState::kUp);
    EXPECT_EQ(fabric.path(1, 2, 1).failures, 2U);
}

// Each outage is over before the receiver has stopped waiting for its first rounds.
TEST(Health, ANetworkThatFlapsOnALongLineStaysOut) {
    Fabric fabric(2, 2);
    const auto pass = [&fabric](Duration time, bool down) {
        fabric.delay_of = [down](const Packet& p) {
            return down && network_one(p) ? std::nullopt : std::optional<Duration>(400ms);
        };
        fabric.run(time);
    };
    pass(8s, false);
    ASSERT_TRUE(fabric.path(1, 2, 1).in_use);
    for (int flap = 0; flap < 8; ++flap) {
        pass(700ms, true);
        pass(1500ms, false);
        EXPECT_FALSE(fabric.path(1, 2, 1).in_use) << flap;
        EXPECT_EQ(fabric.path(1, 2, 1).in.fault, Fault::kDead) << flap;
    }
    EXPECT_EQ(fabric.path(1, 2, 0).failures, 0U);
}

// One network has lost the last round before the stall, and ends it a moment later.
TEST(Health, RoundsThatArriveTogetherAfterAStallCountAsOneMiss) {
    Fabric fabric(2, 2);
    fabric.settle();
    fabric.delay_of = dropping(network_one);
    fabric.sent.clear();
    while (fabric.sent.empty() || fabric.sent.back().from != 2) {
        fabric.run(1ms);
    }
    const Instant end = fabric.now() + 300ms;
    fabric.delay_of = [&](const Packet& p) {
        return std::max<Duration>(end + p.network * 10ms - fabric.now(), Fabric::kDelay);
    };
    fabric.run(2s);
    EXPECT_EQ(fabric.path(1, 2, 1).failures, 0U);
}

TEST(Health, ASilentPeerIsNoFaultOfANetworkAndIsBackAtOnce) {
    for (const bool restarts : {false, true}) {
        Fabric fabric(2, 2);
        fabric.settle();
        fabric.at(2).running = false;
        fabric.run(500ms);
        EXPECT_EQ(fabric.path(1, 2, 0).in.fault, Fault::kPeerSilent);
        if (restarts) {
            fabric.restart(2);
        }
        fabric.at(2).running = true;
        fabric.run(300ms);
        EXPECT_EQ(fabric.path(1, 2, 0).state, PathState::kUp);
        EXPECT_EQ(fabric.path(1, 2, 1).state, PathState::kUp);
        for (const auto& change : fabric.at(2).changes) {
            EXPECT_EQ(change.status.state, PathState::kUp) << "the paused node blames its peer";
        }
    }
}

TEST(Health, AnInterfaceThatIsDownIsNamedAtBothEnds) {
    Fabric fabric(2, 2);
    fabric.settle();
    fabric.delay_of = dropping(network_one);
    fabric.step(2, [&](auto& layer, auto& out) {
        layer.on_interface(fabric.now(), {LinkId{1}, false}, out);
    });
    fabric.run(1ms);
    EXPECT_FALSE(fabric.path(1, 2, 1).in_use);
    fabric.run(300ms);
    EXPECT_EQ(fabric.path(1, 2, 1).out.fault, Fault::kPeerInterfaceDown);
    EXPECT_EQ(fabric.path(2, 1, 1).out.fault, Fault::kInterfaceDown);
}

// On one network, lost beacons are no fault.
TEST(Health, ANewNetworkBringsUpNoOldLossOfBeacons) {
    Fabric fabric(2, 1, true);
    fabric.form_ring(true);
    fabric.settle();
    Dice dice;
    fabric.delay_of = dropping([&](const Packet& p) { return p.multicast && dice.below(3) == 0; });
    fabric.run(10s);
    fabric.delay_of = dropping(nothing);
    fabric.run(1s);
    ASSERT_EQ(fabric.path(1, 2, 0).in.fault, Fault::kNone);
    fabric.at(1).config.networks.push_back({LinkId{1}});
    fabric.step(1, [&](auto& layer, auto& out) {
        layer.reconfigure(fabric.now(), fabric.at(1).config, out);
    });
    fabric.run(400ms);
    EXPECT_EQ(fabric.path(1, 2, 0).in.fault, Fault::kNone);
}

TEST(Health, ANetworkIsAddedAndRemovedOneNodeAtATime) {
    Fabric fabric(2, 1, true);
    fabric.form_ring(true);
    fabric.settle();
    const auto set_networks = [&](unsigned node, std::vector<totem::link::Network> networks) {
        fabric.at(node).config.networks = std::move(networks);
        fabric.step(node, [&](auto& layer, auto& out) {
            layer.reconfigure(fabric.now(), fabric.at(node).config, out);
        });
    };
    set_networks(1, {{LinkId{0}}, {LinkId{1}}});
    fabric.run(1s);
    EXPECT_EQ(fabric.path(1, 2, 1).in.fault, Fault::kNotConfigured);
    set_networks(2, {{LinkId{0}}, {LinkId{1}}});
    fabric.run(400ms);
    EXPECT_EQ(fabric.path(1, 2, 1).state, PathState::kUp);
    EXPECT_EQ(fabric.path(1, 2, 0).failures, 0U);
    set_networks(2, {{LinkId{1}}});
    fabric.run(1ms);
    EXPECT_FALSE(fabric.path(1, 2, 0).in_use);
    EXPECT_TRUE(fabric.path(1, 2, 1).in_use);
}

TEST(Health, ASmallMtuIsFoundExactlyAndSoIsItsRepair) {
    Fabric fabric(2, 1);
    fabric.form_ring(true);
    fabric.settle();
    for (const std::size_t mtu : {1400U, 700U}) {
        fabric.delay_of = dropping([mtu](const Packet& p) { return p.frame.size() + 28 > mtu; });
        fabric.run(mtu == 1400 ? 3s : 6s);  // the first search has spent the budget of fast rounds
        EXPECT_EQ(fabric.path(1, 2, 0).out.fault, Fault::kSmallMtu);
        EXPECT_EQ(fabric.path(1, 2, 0).out.mtu, mtu);
    }
    fabric.delay_of = dropping(nothing);
    fabric.run(1500ms);
    EXPECT_EQ(fabric.path(1, 2, 0).state, PathState::kUp);
}

TEST(Health, ASmallMtuIsFoundOnALongLine) {
    Fabric fabric(2, 1);
    fabric.form_ring(true);
    fabric.delay_of = [](const Packet& p) {
        return p.frame.size() + 28 > 1400 ? std::nullopt : std::optional<Duration>(150ms);
    };
    fabric.run(60s);
    EXPECT_EQ(fabric.path(1, 2, 0).out.mtu, 1400U);
}

TEST(Health, AMulticastFaultDuringAHoldDownIsNotReportedAsADeadPath) {
    Fabric fabric(2, 2, true);
    fabric.settle();
    fabric.delay_of = [](const Packet& p) {
        return std::optional<Duration>(network_one(p) ? 150ms : Fabric::kDelay);
    };
    fabric.run(600ms);
    fabric.delay_of = dropping(nothing);
    fabric.run(600ms);
    ASSERT_EQ(fabric.path(1, 2, 1).in.fault, Fault::kSlow);
    fabric.at(1).changes.clear();
    fabric.delay_of = dropping([](const Packet& p) { return network_one(p) && p.multicast; });
    fabric.run(900ms);
    fabric.delay_of = dropping(nothing);
    fabric.run(6s);
    for (const auto& change : fabric.at(1).changes) {
        EXPECT_NE(change.status.state, PathState::kDown);
    }
    EXPECT_EQ(fabric.path(1, 2, 1).state, PathState::kUp);
}

TEST(SizeSearch, SixLostProbesProveALimitAndFourEachSizeOfTheSearch) {
    totem::link::SizeSearch search;
    const auto misses_until_next_size = [&search](totem::link::ProbeSize size) {
        int misses = 0;
        for (; misses == 0 || search.wanted() == size.bytes; ++misses) {
            search.on_missed(size);
        }
        return misses;
    };
    EXPECT_EQ(misses_until_next_size({.bytes = 1400, .full = true}), 6);
    EXPECT_EQ(misses_until_next_size({.bytes = search.wanted(), .full = false}), 4);
}

}  // namespace
}  // namespace link_test
