// The budget for heartbeats outside the regular rounds.
#include <algorithm>

#include <gtest/gtest.h>

#include "tests/totem/link/contact_ring.h"

namespace link_test {
namespace {

TEST(Budget, LastingLossAddsNoHeartbeats) {
    Ring ring(3, 3000ms, 2);
    const auto sent_to_3 = [&ring] {
        ring.sent.clear();
        ring.run(30s);
        return std::ranges::count(ring.sent, 3U, &Packet::to);
    };
    const auto usual = sent_to_3();
    ring.lose(3, 30);
    EXPECT_LT(sent_to_3(), usual);
}

TEST(Budget, ADeadPathIsReportedWithinHalfOfTheTokenTimeoutWhenItIsSpent) {
    Ring ring(3, 0ms, 2);
    ring.lose(3, 30);
    ring.run(5s);
    ring.delay_of = dropping([](const Packet& p) { return p.from == 3 || network_one(p); });
    ring.run(kTimeout / 2);
    EXPECT_EQ(ring.path(1, 2, 1).state, totem::link::PathState::kDown);
}

void raise_alarms(Ring& ring, int alarms) {
    for (int alarm = 0; alarm < alarms; ++alarm) {
        ring.step(1, [&ring](auto& layer, auto& out) {
            layer.on_interface(ring.now(), {.link = {}, .up = true}, out);
        });
        ring.run(70ms);
    }
}

// Jitter lets a token overtake its messages, so a healthy ring keeps asking for early rounds.
TEST(Budget, FalseAlarmsDoNotDelayLeavingADeadPath) {
    for (int alarms = 300; alarms < 312; ++alarms) {
        Ring ring(3, 3000ms, 2);
        raise_alarms(ring, alarms);
        ring.delay_of = dropping(network_one);
        ring.run(110ms);
        EXPECT_FALSE(ring.path(1, 2, 1).in_use) << alarms;
    }
}

TEST(Budget, APeerThatLosesOnAllPathsGetsNoCopiesOfTokens) {
    Ring ring(3, 3000ms, 2);
    ring.lose(3, 30);
    ring.run(10s);
    ring.sent.clear();
    ring.send(2, 3, ring.token(1, 1));
    ring.run(6ms);
    const auto token_to_3 = [](const Packet& p) { return p.of_ring() && p.to == 3; };
    EXPECT_EQ(std::ranges::count_if(ring.sent, token_to_3), 2) << "the token and its first repeat";
}

}  // namespace
}  // namespace link_test
