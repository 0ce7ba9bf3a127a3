// The exceptions of the checkers of paths and of fast exclusion are no wider than documented.
#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include "sim/checkers/components.h"
#include "sim/checkers/failover.h"
#include "sim/checkers/link_sending.h"
#include "sim/checkers/path_health.h"

namespace sim::link_checkers_test {

using namespace std::chrono_literals;

Where at(Duration time, std::uint32_t node) { return {Instant{time}, node, 1}; }

std::string property(const Findings& findings) {
    return findings.first().value_or(Violation{}).property;
}

// Network 0 is dead from 10 s to 12 s. Node 2 still calls it faulty at `checked`.
std::string still_faulty(Duration checked) {
    Options options;
    options.nodes = 2;
    options.networks.count = 2;
    options.ring.token = 300ms;
    Findings findings;
    PathHealth checker(findings, options);
    const Direction path{0, 0, 1};
    NetworkState state(2, 2);
    state.paths[path] = PathCondition::kDead;
    checker.on(NetworksChanged{at(10s, 0), &state});
    PathReported sender{at(10100ms, 0), {}, {}};
    sender.status.peer = id_of(1);
    sender.status.state = totem::link::PathState::kDown;
    PathReported receiver{at(10100ms, 1), {}, sender.status};
    receiver.status.peer = id_of(0);
    sender.status.out.fault = receiver.status.in.fault = totem::link::Fault::kDead;
    checker.on(sender);
    checker.on(receiver);
    const NetworkState clean(2, 2);
    checker.on(NetworksChanged{at(12s, 0), &clean});
    checker.on(DatagramSent{at(checked, 0)});
    EXPECT_EQ(property(findings), "");
    return findings.first_miss().value_or(Violation{}).property;
}

TEST(PathHealth, ALateRecoveryMissesAPredictionAndFailsNoSeed) {
    EXPECT_EQ(still_faulty(14200ms), "");
    EXPECT_EQ(still_faulty(14500ms), "N6");
}

// Network 1 is a backup. Network 0 is dead for 100 ms at 10 s. Its last two heartbeats before
// `time` take `delay`.
std::string sends_on_backup(Duration time, totem::FrameType kind, Duration delay = {}) {
    Options options;
    options.nodes = 2;
    options.networks = {.count = 2, .priorities = {2, 1}};
    options.ring.token = 300ms;
    Findings findings;
    PathHealth checker(findings, options);
    NetworkState state(2, 2);
    if (time > 10s) {
        state.paths[{0, 0, 1}] = PathCondition::kDead;
        checker.on(NetworksChanged{at(10s, 0), &state});
        state.paths[{0, 0, 1}] = PathCondition::kClean;
        checker.on(NetworksChanged{at(10100ms, 0), &state});
    }
    const auto heartbeat = [&](Duration sent) {
        checker.on(LinkFrameArrived{at(sent + delay, 1), {0, 0, 1}, Instant{sent}});
    };
    heartbeat(time - 27ms);
    checker.on(DatagramSent{at(time, 0), 1, totem::kNoNode, kind});
    heartbeat(time - 7ms);
    checker.on(DatagramSent{at(time + 60ms, 0), 0, totem::kNoNode, kLinkFrame});
    return property(findings);
}

TEST(PathHealth, ABackupMayCarryMessagesOnlyUntilTheBetterPathHasRecovered) {
    EXPECT_EQ(sends_on_backup(9s, totem::FrameType::kData), "N14");
    EXPECT_EQ(sends_on_backup(9s, kLinkFrame), "");
    EXPECT_EQ(sends_on_backup(12s, totem::FrameType::kData), "");
    EXPECT_EQ(sends_on_backup(13s, totem::FrameType::kData), "N14");
}

TEST(PathHealth, ALateHeartbeatCountsWhileItIsStillOnItsWay) {
    EXPECT_EQ(sends_on_backup(9s, totem::FrameType::kData, 8ms), "");
}

// The token of two nodes takes `hop` each way, and then once `stall`.
std::string token_stalls(Duration hop, Duration stall) {
    Options options;
    options.nodes = 2;
    options.networks.count = 2;
    options.latency = {hop, {}, Tail::kNone};
    Findings findings;
    Failover checker(findings, options);
    for (std::uint32_t node = 0; node < 2; ++node) {
        checker.on(Configured{at(0s, node), true, {}, 0b11});
    }
    Duration now = 5s;
    totem::OrfToken token;
    for (token.token_seq = 1; token.token_seq <= 20; ++token.token_seq) {
        const std::uint32_t from = token.token_seq % 2;
        checker.on(TokenSent{at(now, from), &token});
        now += token.token_seq == 20 ? stall : hop;
        checker.on(TokenTaken{at(now, 1 - from), {}, token.token_seq, {}});
    }
    return findings.first_miss().value_or(Violation{}).property;
}

TEST(Failover, TheLongestStallFollowsFromTheRoundTrips) {
    EXPECT_EQ(token_stalls(1ms, 8ms), "");
    EXPECT_EQ(token_stalls(1ms, 76ms), "N3");
    EXPECT_EQ(token_stalls(10ms, 76ms), "");
}

// The link between two nodes reverses its only direction, after `gap` without any.
std::string gathers_after_reversal(Duration gap) {
    Options options;
    options.nodes = 2;
    options.heal_at = 600s;
    options.networks.detection = 1s;
    Findings findings;
    Components checker(findings, options);
    checker.on(ReachChanged{at(0s, 0), {0b11, 0b10}, 0});
    for (std::uint32_t node = 0; node < 2; ++node) {
        checker.on(Started{.where = at(0s, node)});
        checker.on(StateChanged{.where = at(0s, node), .to = totem::State::kOperational});
        checker.on(Configured{at(0s, node), true, {id_of(0), 0}, 0b11});  // they have met
        checker.on(Configured{at(0s, node), true, {id_of(node), 4}, mask_of(node), 0, 0, true});
    }
    checker.on(ReachChanged{at(100s, 0), {0b01, 0b10}, 0});
    checker.on(ReachChanged{at(100s + gap, 0), {0b01, 0b11}, 0});
    checker.on(StateChanged{.where = at(100100ms + gap, 0), .to = totem::State::kGather});
    return property(findings);
}

TEST(Components, AReversedLinkLooksWholeOnlyUntilItsHeartbeatsHaveTimedOut) {
    EXPECT_EQ(gathers_after_reversal(300ms), "");
    EXPECT_EQ(gathers_after_reversal(1s), "L7");
}

// Node 3 is cut off at 20 s, and node 1 fails to receive. The others install their ring `after`
// that. Its link to node 1 has been down for `lead` by then.
std::string excluded(Duration after, bool loser_knows, Duration lead = {}) {
    Options options;
    options.nodes = 3;
    options.heal_at = 60s;
    options.networks.detection = 1s;
    Findings findings;
    Components checker(findings, options);
    const auto install = [&](Duration time, std::uint32_t node, NodeMask members) {
        checker.on(StateChanged{.where = at(time, node), .to = totem::State::kOperational});
        checker.on(Configured{at(time, node), true, {id_of(0), 4}, members, 0, 0, true});
    };
    for (std::uint32_t node = 0; node < 3; ++node) {
        checker.on(Started{at(0s, node)});
        install(0s, node, 0b111);
        checker.on(QuorumView{at(0s, node), true, false, {}, {}});
    }
    checker.on(Woke{at(19s, 0)});
    checker.on(ReachChanged{at(20s - lead, 0), graph_with(3, {{0b100, 0b001}})});
    checker.on(ReachChanged{at(20s, 0), graph_with(3, {{0b100, 0b011}})});
    checker.on(StateChanged{.where = at(20750ms, 0),
                            .to = totem::State::kGather,
                            .reason = totem::GatherReason::kFailedToReceive});
    if (loser_knows) {
        checker.on(QuorumView{at(20s + after, 2), false, false, {}, {}});
    }
    install(20s + after, 0, 0b011);
    return property(findings);
}

TEST(Components, FailingToReceiveLiftsOnlyTheDeadline) {
    EXPECT_EQ(excluded(1500ms, true), "");
    EXPECT_EQ(excluded(760ms, false), "L11");
    EXPECT_EQ(excluded(900ms, false), "") << "the lease delays the synchronisation instead";
}

TEST(Components, AStallCountsFromACutThatNoRelayHadBridged) {
    EXPECT_EQ(excluded(760ms, true, 100ms), "");
    EXPECT_EQ(excluded(760ms, true, 20ms), "L11");
    EXPECT_EQ(excluded(760ms, true, 600ms), "L11");
}

// Node 1 makes two messages, and sends only the token, with `riders` of them.
std::string sent_with_token(std::uint32_t riders, NodeMask link_layer) {
    Options options;
    options.nodes = 2;
    options.networks.link_layer = link_layer;
    Findings findings;
    LinkSending checker(findings, options);
    using totem::FrameType;
    for (const FrameType kind : {FrameType::kData, FrameType::kData, FrameType::kOrfToken}) {
        checker.on(Spoke{at(1s, 0), static_cast<std::uint8_t>(kind), {}, {}});
    }
    checker.on(DatagramSent{at(1s, 0), 0, id_of(1), FrameType::kOrfToken, riders, riders});
    checker.on(Woke{at(2s, 0)});
    return property(findings);
}

TEST(LinkSending, AMessageThatIsNotMulticastMustRideToANodeThatReadsIt) {
    EXPECT_EQ(sent_with_token(2, 0b11), "");
    EXPECT_EQ(sent_with_token(1, 0b11), "N7");
    EXPECT_EQ(sent_with_token(2, 0b01), "N13");
}

}  // namespace sim::link_checkers_test
