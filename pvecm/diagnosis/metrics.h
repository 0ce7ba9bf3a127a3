// The output of `pvecm metrics`, in the Prometheus text format. docs/admin/diagnosis.md lists the
// metrics.
#pragma once

#include <string>

#include "pvecm/diagnosis/snapshot.h"

namespace pvecm {

[[nodiscard]] std::string metrics_text(const Snapshot& snapshot);

}  // namespace pvecm
