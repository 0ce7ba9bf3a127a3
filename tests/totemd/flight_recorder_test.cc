// The recorder keeps the last traces, and tells them in their order.
#include "totemd/report/flight_recorder.h"

#include <gtest/gtest.h>

namespace {

using std::chrono::milliseconds;
using totem::Instant;
using totem::Trace;
using totem::TraceKind;
using totem::daemon::FlightRecorder;

TEST(FlightRecorder, TellsWhatItWasGiven) {
    FlightRecorder recorder;
    EXPECT_TRUE(recorder.lines(Instant{}).empty());
    recorder.add(Instant(milliseconds(1000)), {.kind = TraceKind::kJoinReceived,
                                               .peer = totem::NodeId{2},
                                               .ring = {},
                                               .a = 20,
                                               .b = 0,
                                               .c = 0});
    EXPECT_EQ(
        recorder.lines(Instant(milliseconds(1500))),
        std::vector<std::string>{"0.500000 s ago: join received peer 2 ring 0.0 a 20 b 0 c 0"});
}

TEST(FlightRecorder, KeepsTheLast) {
    FlightRecorder recorder;
    constexpr std::uint64_t kMore = 10;
    for (std::uint64_t i = 0; i < FlightRecorder::kTraces + kMore; ++i) {
        recorder.add(Instant{}, {.kind = TraceKind::kPaused, .peer = {}, .ring = {}, .a = i});
    }
    const auto lines = recorder.lines(Instant{});
    ASSERT_EQ(lines.size(), FlightRecorder::kTraces);
    EXPECT_NE(lines.front().find(" a 10 "), std::string::npos) << lines.front();
    EXPECT_NE(lines.back().find(" a 2057 "), std::string::npos) << lines.back();
}

}  // namespace
