// The output of `pvecm metrics`, in the Prometheus text format. docs/reference/metrics.md has the
// metrics.
#pragma once

#include <string>

#include "totem/core/result.h"
#include "totemctl/health/snapshot.h"

namespace totemctl::health {

[[nodiscard]] std::string metrics_text(const Snapshot& snapshot);
[[nodiscard]] totem::Result<void> replace_metrics_file(const std::string& name,
                                                       const std::string& text);

}  // namespace totemctl::health
