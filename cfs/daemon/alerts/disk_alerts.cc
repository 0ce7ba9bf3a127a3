#include "cfs/daemon/alerts/disk_alerts.h"

#include <chrono>
#include <utility>

#include "totem/core/text.h"

namespace cfs {

using totem::process::Severity;

void DiskAlerts::update(totem::Instant now, const DiskLag& lag) {
    constexpr std::chrono::seconds kBehindMax{10};
    constexpr std::chrono::milliseconds kMeasureEvery{250};
    watch_open_batch(now, lag.open_since);
    if (now < measure_at_) {
        return;
    }
    measure_at_ = now + kMeasureEvery;
    const totem::Duration behind = now - lag.reported_since.value_or(now);
    const std::int64_t seconds = behind / std::chrono::seconds(1);
    alerts_->set(
        {"disk_behind_seconds", "The age of the oldest change that is only in memory.", seconds});
    alerts_->set({"disk_behind_changes", "Changes that are only in memory.",
                  static_cast<std::int64_t>(lag.changes)});
    if (behind > kBehindMax) {
        alerts_->raise({.cause = Alerts::Cause::kDiskBehind,
                        .evidence = totem::text("It is {} s and {} change{} behind.", seconds,
                                                lag.changes, lag.changes == 1 ? "" : "s")});
        if (!std::exchange(logged_behind_, true)) {
            log_->write(Severity::kWarning, "CFS",
                        "the disk is over 10 s behind; this node keeps the changes in memory");
        }
    } else if (behind < kBehindMax / 2 && std::exchange(logged_behind_, false)) {
        alerts_->clear(Alerts::Cause::kDiskBehind);
        log_->write(Severity::kNotice, "CFS", "the disk has caught up");
    }
}

void DiskAlerts::watch_open_batch(totem::Instant now, std::optional<totem::Instant> since) {
    if (logged_open_ && logged_open_ != since) {
        const std::chrono::duration<double> took = now - *logged_open_;
        logged_open_.reset();
        log_->write(Severity::kWarning, "CFS",
                    totem::text("the disk took {:.1f} s to store", took.count()));
    }
    if (since && !logged_open_ && now - *since >= std::chrono::seconds(1)) {
        logged_open_ = since;
        log_->write(Severity::kWarning, "CFS",
                    "not stored within 1 s, is the disk stuck? Reads go on, writes wait");
    }
}

}  // namespace cfs
