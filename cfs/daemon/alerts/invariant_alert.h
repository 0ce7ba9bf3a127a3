// InvariantAlert: reports the first broken invariant of this run, in the log and to `pvecm health`.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cfs/daemon/alerts/alerts.h"
#include "totem/process/log.h"

namespace cfs {

class InvariantAlert {
  public:
    // Both outlive it.
    InvariantAlert(Alerts& alerts, totem::process::Log& log) : alerts_(&alerts), log_(&log) {}

    // `broken`: what broken_invariant() of a core returns.
    void update(const std::optional<std::string_view>& broken) {
        if (!broken || reported_) {
            return;
        }
        reported_ = true;
        const std::string text(*broken);
        log_->write(totem::process::Severity::kCrit, "CFS",
                    "broken invariant: " + text +
                        ". This is a bug in cfsd, which goes on. See 'pvecm explain'");
        alerts_->raise({.cause = Alerts::Cause::kBrokenInvariant, .evidence = text + '.'});
    }

  private:
    Alerts* alerts_;
    totem::process::Log* log_;
    bool reported_ = false;
};

}  // namespace cfs
