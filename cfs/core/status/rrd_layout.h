// Which round-robin database a metric goes into, and how its columns are arranged there.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cfs/core/status/metric_table.h"

namespace cfs {

inline constexpr unsigned long kRrdStepSeconds = 60;

// Proxmox VE 9 has more columns and rows than its predecessors, in other directories.
enum class RrdGeneration : std::uint8_t { kCurrent, kLegacy };

struct RrdUpdate {
    std::string file;        // relative to rrdcached's directory: "pve-vm-9.0/100"
    std::uint64_t time = 0;  // s
    std::string values;      // "TIME:VALUE:...", with U for what is missing or no number
};

// What tells which files the programs of a host read.
struct RrdHost {
    std::optional<unsigned> proxmox_version{};  // major; absent: not installed
    bool has_current_directory = false;         // one of rrd_current_directories() exists
};
[[nodiscard]] std::vector<std::string> rrd_current_directories();
// The key decides only if the host does not. It is one that rrd_update() accepts.
[[nodiscard]] RrdGeneration rrd_generation(const RrdHost& host, const std::string& key);
// The key's first component, unless it is of a known kind and version.
[[nodiscard]] std::optional<std::string> unknown_rrd_format(const std::string& key);
// Absent: the key is of no known kind or names no plain file, or the sample has no time.
[[nodiscard]] std::optional<RrdUpdate> rrd_update(const MetricSample& sample,
                                                  RrdGeneration generation);
// The data sources and archives of a new file, in the words of `rrdtool create`. The key is one
// that rrd_update() accepts.
[[nodiscard]] std::vector<std::string> rrd_definition(const std::string& key,
                                                      RrdGeneration generation);

}  // namespace cfs
