#include "health/write_watch.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "health/journal.h"

namespace health {

// HA tries every ten seconds. After a longer silence, nothing shows that writes would have failed.
Instant WriteWatch::gap_start(Instant tried) const {
    constexpr std::chrono::seconds kRetriedWithin{15};
    const bool continues = failed_at_ && !succeeded_ && tried - *failed_at_ < kRetriedWithin;
    return continues ? std::min(failing_since_, tried) : tried;
}

void WriteWatch::on_slow_disks(Instant now, bool slow) {
    if (ever_succeeded_ && !waiting_.empty()) {
        gap_.add(now, gap_for_ha(gap_start(waiting_.begin()->second), now));
    }
    slow_disks_until_ = slow ? Instant::max() : std::min(slow_disks_until_, now);
}

// HA waits for the disks after all once the backlog is full, and its renewals then show that.
Duration WriteWatch::gap_for_ha(Instant start, Instant now) const {
    const Instant renewal = renewals_.empty() ? now : renewals_.begin()->second;
    const Instant since = std::min({now, slow_disks_until_, renewals_fail_since_, renewal});
    return now - std::max(since, start);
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
        const Duration gap = gap_for_ha(start, now);
        gap_.add(now, gap);
        disk_wait_.add(now, gap < now - start ? now - start : Duration{});
    }
    const auto renewal = renewals_.extract(ticket);
    const Instant tried = renewal.empty() ? Instant::max() : renewal.mapped();
    renewals_fail_since_ = failed ? std::min(renewals_fail_since_, tried) : Instant::max();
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
    const Instant start = waits ? gap_start(waiting_.begin()->second) : now;
    const auto measure = [now](const Peak& peak, Duration open) {
        const Duration ago = peak.reached(now, kNearReset).value_or(Duration{});
        return std::pair(to_millis(std::max(open, peak.highest(now))),
                         open >= kNearReset ? 0 : to_millis(ago));
    };
    const Duration open = gap_for_ha(start, now);
    std::tie(report.gap, report.gap_ago) = measure(gap_, open);
    std::tie(report.disk_wait, report.disk_wait_ago) =
        measure(disk_wait_, open < now - start ? now - start : Duration{});
    return report;
}

}  // namespace health
