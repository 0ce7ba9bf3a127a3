#include "health/write_watch.h"

#include "health/journal.h"

namespace totem::diagnosis {

void WriteWatch::on_answer(Instant now, std::uint64_t ticket, bool failed) {
    const auto submitted = waiting_.extract(ticket);
    if (failed) {
        on_failure(now);
        return;
    }
    succeeded_ = true;
    if (!submitted.empty() && now - submitted.mapped() >= kSlow) {
        slow_at_ = now;
        slow_ = now - submitted.mapped();
    }
}

void WriteWatch::on_failure(Instant now) {
    const bool continues = failed_at_ && now - *failed_at_ < kMemory;
    failures_ = continues ? failures_ + 1 : 1;
    relapsed_ = continues && (relapsed_ || succeeded_);
    succeeded_ = false;
    failed_at_ = now;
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
    return report;
}

}  // namespace totem::diagnosis
