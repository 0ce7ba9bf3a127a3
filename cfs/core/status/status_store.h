// StatusStore: all that a node keeps in memory only: status values, metrics and the cluster log.
#pragma once

#include <string>
#include <string_view>

#include "cfs/core/status/cluster_log.h"
#include "cfs/core/status/metric_table.h"
#include "cfs/core/status/status_values.h"
#include "cfs/core/status/unknown_requests.h"

namespace cfs {

// The value with the node's address. It is shown in .members, and not among the other values.
inline constexpr std::string_view kAddressKey = "nodeip";

// Clients end their texts with a NUL.
[[nodiscard]] inline std::string_view up_to_nul(std::string_view bytes) {
    return bytes.substr(0, bytes.find('\0'));
}

struct StatusStore {
    StatusValues values;
    MetricTable metrics;
    UnknownRequests unknown;  // not replicated
    ClusterLog log;

    // A client's "set status": a key that starts with "rrd/" names a metric.
    [[nodiscard]] Errno set(totem::Instant now, std::string_view key, std::string_view data) {
        constexpr std::string_view kMetricPrefix = "rrd/";
        if (!key.starts_with(kMetricPrefix)) {
            return values.set(std::string(key), data);
        }
        key.remove_prefix(kMetricPrefix.size());
        return metrics.set(now, {std::string(key), std::string(up_to_nul(data))});
    }
};

}  // namespace cfs
