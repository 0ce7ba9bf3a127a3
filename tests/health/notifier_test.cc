// When notifications are sent.
#include "health/notifier.h"

#include <gtest/gtest.h>

namespace health::notifier_test {
namespace {

using namespace std::chrono_literals;

Finding about(Cause cause, std::uint32_t node) { return {cause, {NodeId{node}}}; }

// The notifier of node 1, which polls every 5 s.
class Notifier : public testing::Test {
  protected:
    void SetUp() override { run(5s, {}); }

    // The messages: "+" with the number of new findings, and "-" with each that has ended.
    std::string run(Duration time, const std::vector<Finding>& problems, const Nodes& away = {}) {
        std::string text;
        for (const Instant end = now_ + time; now_ < end;) {
            now_ += 5s;
            text += poll(problems, away);
        }
        return text;
    }

    std::string poll(const std::vector<Finding>& problems, const Nodes& away) {
        std::vector<Sighting> present;
        for (const Finding& finding : excuses_.news(now_, facts_, {problems, {}})) {
            present.push_back({static_cast<int>(finding.severity), topics_of(finding),
                               std::string(to_string(finding.cause)) + finding.detail});
        }
        incidents_.on_poll(now_, present, away);
        const auto message = incidents_.take_message();
        if (!message) {
            return {};
        }
        std::string text =
            message->begun.empty() ? "" : '+' + std::to_string(message->begun.size());
        for (const Incidents::Ended& ended : message->ended) {
            text += '-' + ended.record;
            lasted_ = std::chrono::milliseconds(ended.lasted);
        }
        return text + ';';
    }

    // As after a reboot, if the other notifiers have kept running.
    void restart() {
        const Incidents before = std::exchange(incidents_, {});
        excuses_ = Excuses(now_);
        for (const Incidents::Sent& sent : before.sent()) {
            incidents_.on_peer(now_, sent);
        }
    }

    void set_waits_after_boot(bool waits) { facts_.votes.after_boot = waits; }
    [[nodiscard]] Duration lasted() const { return lasted_; }

  private:
    Duration lasted_{};  // the problem that has ended last
    Facts facts_{.self = NodeId{1}};
    Instant now_{};
    Excuses excuses_{now_};
    Incidents incidents_;
};

TEST_F(Notifier, ThePartsOfOneTroubleShareTheirMessages) {
    const Finding silent = about(Cause::kSilent, 3);
    const Finding spare = about(Cause::kLowRedundancy, 3);
    EXPECT_EQ(run(10s, {silent, about(Cause::kWritesSlow, 1)}), "");
    EXPECT_EQ(run(10s, {silent, spare}), "+2;");
    EXPECT_EQ(run(1h, {silent, spare}), "");
    EXPECT_EQ(run(10s, {spare}), "");
    EXPECT_EQ(run(20s, {}), "-silent-low_redundancy;");
    EXPECT_EQ(run(1h, {}), "");
}

TEST_F(Notifier, AKeepersWaitAfterItsBootIsNoNews) {
    const Finding no_quorum = about(Cause::kNoQuorum, 1);
    set_waits_after_boot(true);
    EXPECT_EQ(run(30s, {no_quorum}), "");
    set_waits_after_boot(false);
    EXPECT_EQ(run(10s, {no_quorum}), "");
    EXPECT_EQ(run(2min, {no_quorum}), "+1;");
}

TEST_F(Notifier, ABriefSideEffectEndsWithItsTrouble) {
    const Finding silent = about(Cause::kSilent, 3);
    EXPECT_EQ(run(20s, {silent, about(Cause::kWritesSlow, 1)}), "+2;");
    EXPECT_EQ(run(1h, {silent}), "");
    EXPECT_EQ(run(20s, {}), "-silent-writes_slow;");
}

TEST_F(Notifier, AShortProblemIsNewsOnlyIfItRepeats) {
    const Finding slow = about(Cause::kWritesSlow, 1);
    for (int i = 0; i < 5; ++i) {
        EXPECT_EQ(run(10s, {slow}), "");
        EXPECT_EQ(run(3min, {}), "");
    }
    for (int i = 0; i < 2; ++i) {
        EXPECT_EQ(run(10s, {slow}), "");
        EXPECT_EQ(run(30s, {}), "");
    }
    EXPECT_EQ(run(5s, {slow}), "+1;");
}

// A write waits for each exclusion, and is listed as slow at two or three polls.
TEST_F(Notifier, TwoFailuresInTwoMinutesBringNoMessageAboutSlowWrites) {
    const Finding slow = about(Cause::kWritesSlow, 1);
    for (const std::uint32_t node : {3U, 2U}) {
        const Finding silent = about(Cause::kSilent, node);
        EXPECT_EQ(run(5s, {slow}), "");
        EXPECT_EQ(run(10s, {slow, silent}), "");
        EXPECT_EQ(run(40s, {silent}), "+1;");
        EXPECT_EQ(run(40s, {}), "-silent;");
    }
}

TEST_F(Notifier, AProblemThatReturnsAndLastsIsNews) {
    const Finding slow = about(Cause::kWritesSlow, 1);
    EXPECT_EQ(run(10s, {slow}), "");
    EXPECT_EQ(run(30s, {}), "");
    EXPECT_EQ(run(15s, {slow}), "");
    EXPECT_EQ(run(5s, {slow}), "+1;");
}

TEST_F(Notifier, ADayOfFlappingGivesAFewMessagesAtAnyPace) {
    for (const Duration half : std::vector<Duration>{5s, 30s, 5min, 20min}) {
        std::string text;
        for (Duration time{}; time < 24h; time += 2 * half) {
            text += run(half, {about(Cause::kSilent, 3)});
            text += run(half, {});
        }
        text += run(3h, {});
        EXPECT_LE(std::ranges::count(text, ';'), half < 10min ? 6 : 8) << text;
        EXPECT_TRUE(text.starts_with("+1;") && text.ends_with("-silent;")) << text;
    }
}

TEST_F(Notifier, WhatAQuarantineHidesEndsWithIt) {
    EXPECT_EQ(run(20s, {about(Cause::kWritesSlow, 1)}), "+1;");
    EXPECT_EQ(run(5min, {about(Cause::kFlapping, 3), about(Cause::kNotReceiving, 3)}), "+1;");
    EXPECT_EQ(run(1min, {}), "-flapping-writes_slow;");
}

TEST_F(Notifier, LagIsNoNewsOnALongLine) {
    const Finding lag = about(Cause::kLagging, 3);
    const Finding spare = about(Cause::kLowRedundancy, 3);
    EXPECT_EQ(run(1min, {about(Cause::kSlowRoundTrip, 3), lag, spare}), "+1;");
    EXPECT_EQ(run(1min, {lag, spare}), "-slow_round_trip;+2;");
}

TEST_F(Notifier, ACleanRebootIsNewsOnlyIfTheNodeDoesNotReturnWell) {
    const std::vector<Finding> off{about(Cause::kCleanStop, 3), about(Cause::kLowRedundancy, 3)};
    EXPECT_EQ(run(10min, off), "");
    EXPECT_EQ(run(40s, {about(Cause::kFilesDown, 3)}), "");
    EXPECT_EQ(run(5s, {}), "");
    EXPECT_EQ(run(10min, off), "");
    EXPECT_EQ(run(80s, {about(Cause::kFilesDown, 3)}), "+1;");
    EXPECT_EQ(run(20s, {}), "-cfsd_down;");
    EXPECT_EQ(run(16min, off), "+2;");
}

TEST_F(Notifier, AStopOfTheOwnDaemonOrOneThatCostsQuorumIsNews) {
    EXPECT_EQ(run(20s, {about(Cause::kCleanStop, 2), about(Cause::kNoQuorum, 1)}), "+1;");
    EXPECT_EQ(run(20s, {about(Cause::kCleanStop, 1)}, {NodeId{1}}), "+1;");
}

TEST_F(Notifier, TheProblemOfAnAbsentNodeDoesNotEndAndARestartRepeatsNothing) {
    const Finding full = about(Cause::kDiskSpace, 1);
    EXPECT_EQ(run(20s, {full}), "+1;");
    restart();
    EXPECT_EQ(run(55s, {about(Cause::kNoQuorum, 1), full}, {NodeId{1}}), "");
    EXPECT_EQ(run(1h, {full}), "");
    EXPECT_EQ(run(20s, {}), "-disk_space;");
}

TEST_F(Notifier, WhatEndsIsWhatBeganEvenIfTheWordsOrTheSenderChange) {
    const Finding all{Cause::kLoss, {NodeId{1}, NodeId{2}}, {NodeId{3}}, {}, "", " all"};
    const Finding one{Cause::kLoss, {NodeId{3}}, {NodeId{1}}, {}, "", " one"};
    EXPECT_EQ(run(5min, {one, all}), "+1;");
    EXPECT_EQ(run(5min, {one}), "");
    restart();
    EXPECT_EQ(run(20s, {}), "-loss all;");
    EXPECT_EQ(lasted(), 10min - 5s);
}

TEST_F(Notifier, AProblemThatIsSentAtItsFirstSightingHasADurationOnOtherNodes) {
    const std::vector both{about(Cause::kWritesSlow, 1), about(Cause::kSilent, 3)};
    EXPECT_EQ(run(15s, {both.front()}), "");
    EXPECT_EQ(run(5s, both), "+2;");
    restart();
    EXPECT_EQ(run(5min, both, {NodeId{}, NodeId{3}}), "");
    EXPECT_EQ(run(20s, {}), "-writes_slow-silent;");
    EXPECT_GE(lasted(), 5min);
}

TEST_F(Notifier, AProblemThatIsCriticalOnOneNodeBeginsAndEndsOnce) {
    Finding there = about(Cause::kFilesDown, 3);
    there.severity = Severity::kCritical;
    there.detail = " there";
    EXPECT_EQ(run(1min, {there}), "+1;");
    EXPECT_EQ(run(1min, {about(Cause::kFilesDown, 3), there}), "");
    EXPECT_EQ(run(1min, {about(Cause::kFilesDown, 3)}), "");
    EXPECT_EQ(run(1min, {}), "-cfsd_down there;");
}

TEST(Handover, OnlyTheNextNodeTakesAMessageAndOnlyOnce) {
    Handovers sender;
    sender.offer(Instant{}, {"id"});
    const Instant now{5s};
    const std::pair offer{NodeId{2}, sender.offers(now)};
    Handovers next;
    EXPECT_EQ(next.take(now, NodeId{3}, {offer, {NodeId{4}, {}}}).size(), 1U);
    EXPECT_EQ(next.take(now + 5s, NodeId{3}, {offer}).size(), 0U);
    EXPECT_EQ(Handovers().take(now, NodeId{1}, {offer}).size(), 0U);
    Handovers last;
    EXPECT_EQ(last.take(now, NodeId{4}, {offer, {NodeId{3}, {}}}).size(), 0U);
    EXPECT_EQ(last.take(now, NodeId{4}, {offer}).size(), 1U) << "node 3 has left";
    EXPECT_TRUE(sender.offers(now + Handovers::kOffered).empty());
}

TEST(Topics, BothEndsOfAPathHaveTheSameOneButAGraverProblemIsNew) {
    EXPECT_EQ(topics_of({Cause::kLoss, {NodeId{1}}, {NodeId{3}}}),
              topics_of({Cause::kLoss, {NodeId{3}}, {NodeId{1}}}));
    EXPECT_NE(
        topics_of(
            {.cause = Cause::kFilesFull, .nodes = {NodeId{1}}, .severity = Severity::kWarning}),
        topics_of(
            {.cause = Cause::kFilesFull, .nodes = {NodeId{1}}, .severity = Severity::kCritical}));
}

}  // namespace
}  // namespace health::notifier_test
