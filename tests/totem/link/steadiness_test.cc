// What a quarantine rests on: whether the ring serves, and whether a peer's contact is steady.
#include "totem/link/steadiness.h"

#include <chrono>
#include <cstdint>

#include <gtest/gtest.h>

#include "tests/totem/link/fabric.h"
#include "totem/link/progress.h"

namespace link_test {
namespace {

// The visits until the ring serves, of at most 100. Each brings `step` new messages to all members.
int visits_to_serve(totem::link::Progress& progress, totem::Seq& seq, std::uint32_t step,
                    Duration waited = {}) {
    int visits = 0;
    do {
        seq = seq + step;
    } while (++visits < 100 && !progress.on_visit({true, seq, seq - step}, waited));
    return visits;
}

TEST(Progress, ANewRingNeedsMoreRotationsThanAnOldOrAnIdleOne) {
    totem::link::Progress progress;
    totem::Seq seq{0xFFFFFFF0};
    for (int rings = 0; rings < 2; ++rings) {
        EXPECT_FALSE(progress.on_visit({false, seq, seq}, {}));
        EXPECT_EQ(visits_to_serve(progress, seq, 2), 12);
        EXPECT_EQ(visits_to_serve(progress, seq, 2), 4);
        EXPECT_EQ(visits_to_serve(progress, seq, 0), 3);
        EXPECT_EQ(visits_to_serve(progress, seq, 0), 1);
    }
}

TEST(Progress, AfterALongWaitANewRingNeedsStillMoreRotations) {
    totem::link::Progress progress;
    totem::Seq seq{};
    EXPECT_EQ(visits_to_serve(progress, seq, 2, 30s), 12) << "the first ring";
    EXPECT_FALSE(progress.on_visit({false, seq, seq}, {}));
    EXPECT_EQ(visits_to_serve(progress, seq, 2, 30s), 16);
    EXPECT_EQ(visits_to_serve(progress, seq, 2, 30s), 4);
    EXPECT_FALSE(progress.on_visit({false, seq, seq}, 30s));
    EXPECT_EQ(visits_to_serve(progress, seq, 0, 30s), 3);
}

TEST(Progress, ATokenWhoseMessagesDoNotArriveDoesNotServe) {
    totem::link::Progress progress;
    for (int visits = 0; visits < 100; ++visits) {
        EXPECT_FALSE(progress.on_visit({true, {5}, {4}}, {}));
    }
}

// Another node's last contact before the outage is a little newer. After the outage, its contact is
// heard of first, and is two units old by then.
TEST(Steadiness, GossipDoesNotSplitOneBreakInTwo) {
    totem::link::Config config;
    config.detection = 3s;
    const auto timing = totem::link::Timing::of(config);
    const totem::link::Steadiness::Round blamed{.passed = timing.unit,
                                                .found = totem::link::Steadiness::Break::kBlamed};
    totem::link::Steadiness peer;
    const Instant last{100s};
    peer.on_contact(last, last, timing);
    peer.on_round(last + 400ms, blamed, timing);
    peer.on_contact(last + 410ms, last + 60ms, timing);
    const Instant healed = last + 20s;
    for (Instant now = last + 550ms; now < healed; now += timing.unit) {
        peer.on_round(now, blamed, timing);
    }
    peer.on_contact(healed, healed - 2 * timing.unit, timing);
    peer.on_round(healed + timing.unit, blamed, timing);
    EXPECT_FALSE(peer.unsteady());
    peer.on_round(healed + 3 * timing.unit, blamed, timing);
    EXPECT_TRUE(peer.unsteady());
}

TEST(Steadiness, ItsInvariantsNameAQuarantineThatBeginsOrEndsWithoutCause) {
    using totem::link::Steadiness;
    totem::link::Config config;
    config.detection = 3s;
    const auto timing = totem::link::Timing::of(config);
    const Instant now{100s};
    Steadiness admitted;
    admitted.on_contact(now, now - 4s, timing);
    Steadiness::Round round{.passed = 4s, .found = Steadiness::Break::kBlamed, .flaps = true};
    Steadiness kept_out = admitted;
    kept_out.on_round(now, round, timing);
    EXPECT_FALSE(kept_out.broken_invariant(admitted, now, round, timing));
    EXPECT_EQ(kept_out.broken_invariant(kept_out, now + 60s, round, timing),
              "a peer stays in quarantine, although it is calm or gone");
    admitted.on_round(now, {.found = Steadiness::Break::kBlamed}, timing);
    EXPECT_EQ(admitted.broken_invariant(kept_out, now, round, timing),
              "a quarantine ended before the others could renew their locks");
    round.served_at = now - 14s;
    EXPECT_EQ(kept_out.broken_invariant(admitted, now, round, timing),
              "a quarantine began, although the ring serves");
    round.found = Steadiness::Break::kShared;
    EXPECT_EQ(kept_out.broken_invariant(admitted, now, round, timing),
              "a peer was blamed without a break of its own");
}

TEST(Steadiness, ARaisedTokenAllowsASlowerLineOnlyWhileTheRingServes) {
    const auto silence = [](std::chrono::milliseconds detection, Duration since_served) {
        totem::link::Config config;
        config.detection = detection;
        const auto timing = totem::link::Timing::of(config);
        const Instant now{100s};
        totem::link::Steadiness peer;
        peer.on_contact(now, now - 2500ms, timing);
        peer.on_round(now, {.served_at = now - since_served}, timing);
        peer.on_round_trip(now, 2500ms, config);
        return peer.silence(now);
    };
    EXPECT_EQ(silence(10s, 19s), 0s);
    EXPECT_EQ(silence(10s, 21s), 1500ms);
    EXPECT_EQ(silence(3s, 0s), 1500ms);
    EXPECT_EQ(silence(0s, 0s), 1500ms);
}

}  // namespace
}  // namespace link_test
