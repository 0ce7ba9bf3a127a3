// Alerts: the problems and metrics that parts of cfsd report to `pvecm health`. Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "health/alert.h"
#include "totem/core/types.h"

namespace cfs {

class Alerts {
  public:
    using Alert = totem::diagnosis::Alert;
    using Measure = totem::diagnosis::Measure;

    // Replaces the alert with the same cause.
    void raise(const Alert& alert, totem::Instant until = totem::Instant::max()) {
        const std::scoped_lock lock(mutex_);
        alerts_[alert.cause] = {alert, until};
    }
    void clear(const std::string& cause) {
        const std::scoped_lock lock(mutex_);
        alerts_.erase(cause);
    }
    void set(const Measure& measure) {
        const std::scoped_lock lock(mutex_);
        measures_[measure.name] = measure;
    }

    [[nodiscard]] std::vector<Alert> raised(totem::Instant now) const {
        const std::scoped_lock lock(mutex_);
        std::vector<Alert> all;
        for (const auto& [cause, entry] : alerts_) {
            if (now < entry.second) {
                all.push_back(entry.first);
            }
        }
        return all;
    }
    [[nodiscard]] std::vector<Measure> measures() const {
        const std::scoped_lock lock(mutex_);
        std::vector<Measure> all;
        all.reserve(measures_.size());
        for (const auto& [name, measure] : measures_) {
            all.push_back(measure);
        }
        return all;
    }

  private:
    mutable std::mutex mutex_;
    std::map<std::string, std::pair<Alert, totem::Instant>> alerts_;  // with their end
    std::map<std::string, Measure> measures_;
};

}  // namespace cfs
