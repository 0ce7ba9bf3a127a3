// DiskAlerts: reports a disk that is behind, in the log, to `pvecm health` and as metrics.
#pragma once

#include <optional>

#include "cfs/core/backlog/backlog.h"
#include "cfs/daemon/alerts/alerts.h"
#include "totem/process/log.h"

namespace cfs {

class DiskAlerts {
  public:
    // Both outlive it.
    DiskAlerts(Alerts& alerts, totem::process::Log& log) : alerts_(&alerts), log_(&log) {}

    void update(totem::Instant now, const DiskLag& lag);

  private:
    void watch_open_batch(totem::Instant now, std::optional<totem::Instant> since);

    Alerts* alerts_;
    totem::process::Log* log_;
    std::optional<totem::Instant> logged_open_;  // the batch that the log has called stuck
    bool logged_behind_ = false;
    totem::Instant measure_at_{};
};

}  // namespace cfs
