#include "totemd/report/flight_recorder.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string_view>

#include "totem/core/text.h"
#include "totemd/report/notice_text.h"

namespace totem::daemon {

namespace {

// In the order of TraceKind.
constexpr std::array<std::string_view, 28> kNames{"state",
                                                  "frame rejected",
                                                  "token received",
                                                  "token sent",
                                                  "token dropped",
                                                  "token held",
                                                  "token retransmitted",
                                                  "originated",
                                                  "retransmitted",
                                                  "requested",
                                                  "released",
                                                  "join sent",
                                                  "join received",
                                                  "failed",
                                                  "commit sent",
                                                  "commit received",
                                                  "recovery queued",
                                                  "installed",
                                                  "merge detect sent",
                                                  "hold cancel sent",
                                                  "persist waited",
                                                  "left",
                                                  "number refused",
                                                  "paused",
                                                  "relayed",
                                                  "withdrawn",
                                                  "contact lost",
                                                  "flapping"};
static_assert(kNames.size() == static_cast<std::size_t>(TraceKind::kFlapping) + 1);

}  // namespace

void FlightRecorder::add(Instant now, const Trace& trace) noexcept {
    entries_.at(added_++ % kTraces) = {now, trace};
}

std::vector<std::string> FlightRecorder::lines(Instant now) const {
    std::vector<std::string> lines;
    for (std::size_t i = added_ - std::min(added_, kTraces); i < added_; ++i) {
        const auto& [at, trace] = entries_.at(i % kTraces);
        const std::chrono::duration<double> ago = now - at;
        lines.push_back(totem::text("{:.6f} s ago: {} peer {} ring {} a {} b {} c {}", ago.count(),
                                    kNames.at(static_cast<std::size_t>(trace.kind)),
                                    raw(trace.peer), to_string(trace.ring), trace.a, trace.b,
                                    trace.c));
    }
    return lines;
}

TraceMask traces_to_record() noexcept {
    TraceMask mask = kTraceAll;
    for (const TraceKind kind :
         {TraceKind::kTokenReceived, TraceKind::kTokenSent, TraceKind::kTokenHeld,
          TraceKind::kTokenRetransmitted, TraceKind::kOriginated, TraceKind::kReleased,
          TraceKind::kMergeDetectSent, TraceKind::kHoldCancelSent}) {
        mask &= ~trace_bit(kind);
    }
    return mask;
}

}  // namespace totem::daemon
