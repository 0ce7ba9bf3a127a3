// Tells `pvecm health` about writes without a majority, and about what they have replaced.
#pragma once

#include <chrono>

#include "cfs/daemon/alerts/alerts.h"
#include "cfs/daemon/status_text.h"

namespace cfs {

inline void alert_of(const Status& status, const Words& words, Alerts& alerts) {
    if (status.automatic_override && status.obstacle == Obstacle::kNone) {
        alerts.raise(
            {.cause = Alerts::Cause::kNoReplicaQuorum, .detail = names(status.absent, words)});
    } else if (status.obstacle != Obstacle::kExchange) {
        alerts.clear(Alerts::Cause::kNoReplicaQuorum);
    }
    if (status.disks_left_out.empty()) {
        alerts.clear(Alerts::Cause::kDiskLeftOut);
    } else {
        alerts.raise(
            {.cause = Alerts::Cause::kDiskLeftOut, .detail = names(status.disks_left_out, words)});
    }
}

inline void alert_of(const Notice& notice, Instant now, Alerts& alerts) {
    if (notice.kind == Notice::Kind::kOverridden) {
        alerts.raise({.cause = Alerts::Cause::kOverrideKept, .detail = notice.detail},
                     now + std::chrono::hours(24));
    }
}

}  // namespace cfs
