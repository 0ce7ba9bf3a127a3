// Faults that repeat are listed between their occurrences too.
#include <gtest/gtest.h>

#include "health/checks.h"
#include "health/margins.h"
#include "health/notifier.h"

namespace health::repeats_test {
namespace {

// Node 1 of three has recorded `events` every 20 s, and is asked 5 s after the last time.
Facts after(std::int64_t count, const std::string& events) {
    Facts facts{
        .self = NodeId{1},
        .nodes = {{NodeId{1}, "", 1, true}, {NodeId{2}, "", 1, true}, {NodeId{3}, "", 1, true}}};
    facts.records.self = facts.self;
    for (std::int64_t turn = 1; turn <= count; ++turn) {
        for (Event event : decode(events)) {
            event.stamp().id = std::ssize(facts.records.events);
            event.stamp().time = turn * 20'000;
            facts.records.events.push_back(event);
        }
    }
    facts.present = {facts.self, {Event(Withdrawn{}, {.time = count * 20'000 + 5000})}};
    return facts;
}

std::string listed(const Facts& facts) {
    Findings found;
    check_margins(facts, found);
    std::string text;
    for (const Finding& finding : found) {
        text.append(finding.past ? "past " : "").append(to_string(finding.cause));
        text.append("/").append(finding.variant).append(" ");
        for (const NodeId node : finding.nodes) {
            text += std::to_string(raw(node));
        }
    }
    return text;
}

TEST(Repeats, ALinkThatFlaps) {
    const std::string down = "path 1 1 1 peer=3 what=down network=1\n";
    const std::string flap = down + "path 1 1 1 peer=3 what=up network=1\n";
    EXPECT_EQ(listed(after(2, flap)), "");
    EXPECT_EQ(listed(after(3, down)), "");
    EXPECT_EQ(listed(after(3, flap + "membership 1 1 1 members=1,2,3 joined=3\n")), "");
    Facts facts = after(3, flap);
    EXPECT_EQ(listed(facts), "unsteady_network/ 3");
    facts.present.events.front().stamp().time += 60'000;
    EXPECT_EQ(listed(facts), "past unsteady_network/ 3");
    facts.present.events.front().stamp().time += 600'000;
    EXPECT_EQ(listed(facts), "");
}

TEST(Repeats, ANodeThatKeepsLosingItsLeaseWithoutBeingExcluded) {
    const std::string lapse = "contact_lost 3 1 1 count=1\n";
    EXPECT_EQ(listed(after(1, lapse)), "");
    EXPECT_EQ(listed(after(3, lapse)), "unsteady/ 3");
}

TEST(Repeats, AQuorumDeviceThatComesAndGoes) {
    Margins margins;
    Facts facts = after(0, "");
    const auto at = [&](int second, bool votes) {
        margins.on_tick({.now = Instant{std::chrono::seconds{second}}, .device_votes = votes}, {});
        facts.present.events = margins.events();
        return listed(facts);
    };
    for (int turn = 0; turn < 5; ++turn) {
        EXPECT_EQ(at(20 * turn, turn % 2 == 0), "");
    }
    EXPECT_EQ(at(100, false), "qdevice_no_vote/repeated 1");
    EXPECT_EQ(at(120, true), "qdevice_no_vote/repeated 1");
    facts.device.paused = true;
    EXPECT_EQ(at(130, true), "");
    facts.device.paused = false;
    EXPECT_EQ(at(200, true), "past qdevice_no_vote/repeated 1");
    EXPECT_EQ(at(700, true), "");
}

TEST(Repeats, ALoopThatStandsStill) {
    Stalls stalls;
    std::uint64_t iterations = 0;
    for (const int second : {100, 101, 113, 114, 130, 131, 140, 141, 900}) {
        const Instant now{std::chrono::seconds{second}};
        EXPECT_FALSE(stalls.on_progress(now, iterations));
        EXPECT_EQ(stalls.on_progress(now, ++iterations), second == 140) << second;
    }
}

TEST(Repeats, ANodeThatPausesIsNotReliedOnAndIsNoSlowNetwork) {
    const std::string pause = "paused 3 1 1 what=long duration=2000\n";
    EXPECT_EQ(unsteady_members(after(2, pause)), Nodes{});
    Facts facts = after(3, pause);
    EXPECT_EQ(unsteady_members(facts), Nodes{NodeId{3}});
    facts.present.events = decode("margin 1 0 65000 peer=3 what=round_trip heard=1000\n");
    EXPECT_EQ(listed(facts), "pause/repeated 3");
    facts.present.events.front().stamp().time += 20'000;
    EXPECT_TRUE(listed(facts).starts_with("slow_round_trip/ 3"));
}

TEST(Repeats, ASwitchThatFailsIsNotBlamedOnThisNode) {
    const std::string alone = "membership 1 1 1 members=1 left=2,3\n";
    EXPECT_EQ(listed(after(3, alone)), "unsteady/ 1");
    EXPECT_EQ(listed(after(3, alone + "lost 2 1 1 peer=3\nlost 3 1 1 peer=2\n")),
              "unsteady/all 123");
}

TEST(Repeats, ACfsdThatSystemdRestarts) {
    Facts facts = after(0, "");
    facts.replicas = {{facts.self, Presence::kRunning}};
    facts.host.daemons = {{.program = "cfsd", .restarts = 2}};
    EXPECT_EQ(listed(facts), "");
    facts.host.daemons.front().restarts = 3;
    EXPECT_EQ(listed(facts), "cfsd_crashes/ 1");
    facts.host.daemons.front().started_ago = 600'000;
    EXPECT_EQ(listed(facts), "");
}

TEST(Repeats, SlowWritesAreOneTopicWhicheverNodesMakeThem) {
    EXPECT_EQ(topics_of({Cause::kWritesSlow, {NodeId{1}}}),
              topics_of({Cause::kWritesSlow, {NodeId{2}, NodeId{3}}}));
}

}  // namespace
}  // namespace health::repeats_test
