// The output of `pvecm metrics`, in the Prometheus text format. docs/reference/metrics.md has the
// metrics.
#pragma once

#include <optional>
#include <string>

#include "totemctl/health/snapshot.h"

namespace totemctl::health {

[[nodiscard]] std::string metrics_text(const Snapshot& snapshot);
// Returns the error, if any.
[[nodiscard]] std::optional<std::string> replace_metrics_file(const std::string& name,
                                                              const std::string& text);

}  // namespace totemctl::health
