// The line about a daemon that stood still: its words, and how often it is written.
#include "totemd/report/pause_report.h"

#include <cstdlib>
#include <ctime>

#include <gtest/gtest.h>

#include "totemd/step_gaps.h"

namespace totem::daemon {
namespace {

using namespace std::chrono_literals;

class PauseReportTest : public ::testing::Test {
  protected:
    PauseReportTest() {
        ::setenv("TZ", "UTC", 1);
        ::tzset();
    }
    std::string pause(Duration at, Duration late) {
        return report_.on_pause({Instant(at), late, late + 100ms, 500ms,
                                 std::chrono::system_clock::time_point(12h + 3min + 11250ms)});
    }
    PauseReport report_;
};

TEST_F(PauseReportTest, SaysHowLongSinceWhenAndWhatToDo) {
    EXPECT_EQ(pause(0s, 812900us),
              "totemd main process was not scheduled for 812 to 913 ms (threshold is 500 ms, the "
              "deadline was 12:03:11.250); the token may be lost. Consider token timeout "
              "increase.");
}

TEST_F(PauseReportTest, IsSilentAboutAsShortOnesForAWhileAndCountsThem) {
    EXPECT_FALSE(pause(0s, 900ms).empty());
    EXPECT_TRUE(pause(2s, 700ms).empty());
    EXPECT_TRUE(pause(9s, 900ms).empty());
    const std::string next = pause(10s, 600ms);
    EXPECT_NE(next.find("for 600 to 700 ms"), std::string::npos) << next;
    EXPECT_NE(next.find("Shorter pauses since the last report: 2."), std::string::npos) << next;
    EXPECT_TRUE(pause(11s, 600ms).empty());
    EXPECT_EQ(pause(30s, 600ms).find("last report: 3"), std::string::npos);
}

TEST_F(PauseReportTest, TellsOfALongerOneAtOnce) {
    EXPECT_FALSE(pause(0s, 600ms).empty());
    EXPECT_FALSE(pause(1s, 601ms).empty());
    EXPECT_TRUE(pause(2s, 600ms).empty());
}

TEST(StepGapsTest, APauseLiesBetweenTheDeadlineAndTheLastStep) {
    StepGaps gaps;
    gaps.on_step(Instant(100s), std::nullopt);
    gaps.on_step(Instant(105s), Instant(100s + 80ms));
    gaps.on_step(Instant(105s + 30ms), Instant(105s + 20ms));  // only this one reaches the ring
    const StepGaps::Gap gap = gaps.take(4200ms);
    EXPECT_EQ(gap.least, 4920ms);
    EXPECT_EQ(gap.most, 5s);
}

TEST(StepGapsTest, AnEarlierLongerGapIsNotTakenForThePause) {
    StepGaps gaps;
    gaps.on_step(Instant(100s), std::nullopt);
    gaps.on_step(Instant(120s), Instant(100s));
    EXPECT_EQ(gaps.take(20s).most, 20s);
    gaps.on_step(Instant(122s + 500ms), Instant(120s));  // the ring does not notice this one
    gaps.on_step(Instant(124s + 500ms), Instant(122s + 500ms));
    EXPECT_EQ(gaps.take(1900ms).most, 2s);
}

}  // namespace
}  // namespace totem::daemon
