#include "health/write_watch.h"

#include <algorithm>

#include "health/journal.h"

namespace health {

// HA tries every ten seconds. After a longer silence, nothing shows that writes would have failed.
Instant WriteWatch::gap_start(Instant tried) const {
    constexpr std::chrono::seconds kRetriedWithin{15};
    const bool continues = failed_at_ && !succeeded_ && tried - *failed_at_ < kRetriedWithin;
    return continues ? std::min(failing_since_, tried) : tried;
}

void WriteWatch::on_answer(Instant now, std::uint64_t ticket, bool failed) {
    const auto submitted = waiting_.extract(ticket);
    // Services write as soon as they start. Being refused, or waiting, until the files are writable
    // for the first time is part of every boot.
    if (!ever_succeeded_ && failed && submitted.empty()) {
        return;
    }
    if (!ever_succeeded_ && !failed) {
        failed_at_.reset();
        for (auto& [other, since] : waiting_) {
            since = now;
        }
    }
    const Instant start = gap_start(submitted.empty() ? now : submitted.mapped());
    if (ever_succeeded_) {
        gap_.add(now, now - start);
    }
    if (failed) {
        const bool continues = failed_at_ && now - *failed_at_ < kMemory;
        failures_ = continues ? failures_ + 1 : 1;
        relapsed_ = continues && (relapsed_ || succeeded_);
        succeeded_ = false;
        failed_at_ = now;
        failing_since_ = start;
        return;
    }
    succeeded_ = ever_succeeded_ = true;
    if (!submitted.empty() && now - submitted.mapped() >= kSlow) {
        slow_at_ = now;
        slow_ = now - submitted.mapped();
    }
}

WriteReport WriteWatch::report(Instant now) const {
    WriteReport report;
    if (!waiting_.empty()) {
        report.waiting = to_millis(now - waiting_.begin()->second);
    }
    if (failed_at_ && now - *failed_at_ < kMemory) {
        report.failures = failures_;
        report.failed_ago = to_millis(now - *failed_at_);
        report.recovered = succeeded_ && !relapsed_;
    }
    if (slow_at_ && now - *slow_at_ < kMemory) {
        report.slow = to_millis(slow_);
        report.slow_ago = to_millis(now - *slow_at_);
    }
    const bool waits = ever_succeeded_ && !waiting_.empty();
    const Duration open = waits ? now - gap_start(waiting_.begin()->second) : Duration{};
    report.gap = to_millis(std::max(open, gap_.highest(now)));
    report.gap_ago =
        open >= kNearReset ? 0 : to_millis(gap_.reached(now, kNearReset).value_or(Duration{}));
    return report;
}

}  // namespace health
