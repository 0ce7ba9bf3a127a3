// Alerts: the problems and metrics that parts of cfsd report to `pvecm health`. Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "health/finding.h"
#include "totem/core/types.h"

namespace cfs {

class Alerts {
  public:
    using Cause = health::Cause;
    using Report = health::Report;
    using Measure = health::Measure;

    // A problem of health/catalogue.h. It replaces the one with the same cause.
    void raise(const health::Raised& problem, totem::Instant until = totem::Instant::max()) {
        const std::scoped_lock lock(mutex_);
        alerts_[problem.cause] = {report_of(problem), until};
    }
    void clear(Cause cause) {
        const std::scoped_lock lock(mutex_);
        alerts_.erase(cause);
    }
    void set(const Measure& measure) {
        const std::scoped_lock lock(mutex_);
        measures_[measure.name] = measure;
    }

    [[nodiscard]] std::vector<Report> raised(totem::Instant now) const {
        const std::scoped_lock lock(mutex_);
        std::vector<Report> all;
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
    std::map<Cause, std::pair<Report, totem::Instant>> alerts_;  // with their end
    std::map<std::string, Measure> measures_;
};

}  // namespace cfs
