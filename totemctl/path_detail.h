// PathDetail: the health of one path (one peer over one network), read from totemd's statistics.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "totemctl/engine/map.h"

namespace totemctl {

// The fields are named as the keys are. A field is empty when its key is absent.
struct PathDetail {
    struct Direction {
        std::optional<std::string> fault = {};
        std::optional<std::uint64_t> loss_percent = {};
        std::optional<std::uint64_t> mtu = {};
    };

    std::string state;
    std::optional<std::uint64_t> since_ms = {};
    std::optional<std::string> reason = {};
    bool in_use = false;
    bool recovering = false;
    std::uint64_t failures = 0;
    std::optional<std::uint64_t> latency_us = {};
    Direction in = {};
    Direction out = {};
};

// Returns the value of a key of the statistics, or nothing when the key is absent.
using StatsLookup = std::function<std::optional<MapValue>(const std::string& key)>;

// Empty when the daemon has no keys for the path: corosync and older versions of totemd have none.
[[nodiscard]] std::optional<PathDetail> read_path(const StatsLookup& lookup, std::uint32_t node,
                                                  std::size_t link);

// One line of state and figures. A degraded or down path has a second line with the reason.
[[nodiscard]] std::vector<std::string> path_lines(const PathDetail& path);

}  // namespace totemctl
