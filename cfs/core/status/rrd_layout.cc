#include "cfs/core/status/rrd_layout.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "totem/core/parse_number.h"

namespace cfs {

namespace {

struct RrdKind {
    std::string_view prefix;      // of keys and directories, before the version
    std::string_view legacy_key;  // the first component of keys before version 9.0
    std::string_view legacy_directory;
    std::size_t names;         // components of the key after the first
    std::size_t live_columns;  // before the time; shown in .rrd, and not stored
    std::size_t legacy_columns;
    std::string_view columns;
};

constexpr std::array<RrdKind, 3> kRrdKinds{{
    {"pve-node-", "pve2-node", "pve2-node", 1, 2, 12,
     "loadavg maxcpu cpu iowait memtotal memused swaptotal swapused roottotal rootused netin "
     "netout memavailable arcsize pressurecpusome pressureiosome pressureiofull "
     "pressurememorysome pressurememoryfull"},
    {"pve-vm-", "pve2.3-vm", "pve2-vm", 1, 4, 10,
     "maxcpu cpu maxmem mem maxdisk disk netin netout diskread diskwrite memhost pressurecpusome "
     "pressurecpufull pressureiosome pressureiofull pressurememorysome pressurememoryfull"},
    {"pve-storage-", "pve2-storage", "pve2-storage", 2, 0, 2, "total used"},
}};

std::vector<std::string_view> split_at(char separator, std::string_view text) {
    std::vector<std::string_view> parts;
    for (std::size_t end = 0; end != std::string_view::npos; text.remove_prefix(end + 1)) {
        end = text.find(separator);
        parts.push_back(text.substr(0, end));
    }
    return parts;
}

const RrdKind* rrd_kind(std::string_view key) {
    const std::string_view first = key.substr(0, key.find('/'));
    const auto* found = std::ranges::find_if(kRrdKinds, [first](const auto& kind) {
        return first == kind.legacy_key || first.starts_with(kind.prefix);
    });
    return found == kRrdKinds.end() ? nullptr : found;
}

std::string current_directory(const RrdKind& kind) { return std::string(kind.prefix) + "9.0"; }

std::vector<std::string_view> columns_of(const RrdKind& kind, RrdGeneration generation) {
    auto columns = split_at(' ', kind.columns);
    columns.resize(generation == RrdGeneration::kLegacy ? kind.legacy_columns : columns.size());
    return columns;
}

// It becomes part of a path, and of a command to rrdcached.
bool is_plain_name(std::string_view name) {
    constexpr std::string_view kAllowed =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    return !name.empty() && name.front() != '.' &&
           name.find_first_not_of(kAllowed) == std::string_view::npos;
}

bool is_counter(std::string_view column) {
    return column == "netin" || column == "netout" || column == "diskread" || column == "diskwrite";
}

// rrdcached accepts any text, and later drops all samples that it writes together with a bad one.
bool fits_column(std::string_view column, std::string_view value) {
    if (is_counter(column)) {
        return totem::parse_number<std::uint64_t>(value).has_value();
    }
    return value.find_first_not_of("0123456789.eE+-") == std::string_view::npos &&
           totem::parse_number<double>(value).has_value();
}

}  // namespace

std::vector<std::string> rrd_current_directories() {
    std::vector<std::string> names(kRrdKinds.size());
    std::ranges::transform(kRrdKinds, names.begin(), current_directory);
    return names;
}

// Version 9 sends a kind's old key until that kind's new directory exists.
RrdGeneration rrd_generation(const RrdHost& host, const std::string& key) {
    const bool current = host.proxmox_version
                             ? *host.proxmox_version >= 9
                             : host.has_current_directory || key.starts_with(rrd_kind(key)->prefix);
    return current ? RrdGeneration::kCurrent : RrdGeneration::kLegacy;
}

std::optional<std::string> unknown_rrd_format(const std::string& key) {
    const RrdKind* kind = rrd_kind(key);
    const std::string first = key.substr(0, key.find('/'));
    const bool known =
        kind != nullptr && (first == kind->legacy_key || first == current_directory(*kind));
    return known ? std::nullopt : std::optional(first);
}

std::optional<RrdUpdate> rrd_update(const MetricSample& sample, RrdGeneration generation) {
    const RrdKind* kind = rrd_kind(sample.key);
    const auto names = split_at('/', sample.key);
    const auto values = split_at(':', sample.data);
    RrdUpdate update;
    if (kind == nullptr || names.size() != 1 + kind->names ||
        !std::ranges::all_of(names, is_plain_name) || values.size() <= kind->live_columns) {
        return std::nullopt;
    }
    const auto time = totem::parse_number<decltype(update.time)>(values[kind->live_columns]);
    if (!time) {
        return std::nullopt;
    }
    update.time = *time;
    const auto columns = columns_of(*kind, generation);
    if (generation == RrdGeneration::kLegacy) {
        update.file = kind->legacy_directory;
    } else {
        update.file = current_directory(*kind);
    }
    update.file += sample.key.substr(names.front().size());
    update.values = std::to_string(update.time);
    for (std::size_t i = 0; i < columns.size(); ++i) {
        const std::size_t place = kind->live_columns + 1 + i;
        const bool known = place < values.size() && fits_column(columns[i], values[place]);
        update.values.append(1, ':').append(known ? values[place] : "U");
    }
    return update;
}

std::vector<std::string> rrd_definition(const std::string& key, RrdGeneration generation) {
    std::vector<std::string> words;
    for (const std::string_view column : columns_of(*rrd_kind(key), generation)) {
        words.emplace_back("DS:").append(column).append(is_counter(column) ? ":DERIVE:120:0:U"
                                                                           : ":GAUGE:120:0:U");
    }
    // Steps in a row, and rows.
    const auto archives =
        split_at(' ', generation == RrdGeneration::kLegacy ? "1:70 30:70 180:70 720:70 10080:70"
                                                           : "1:1440 30:1440 360:1440 10080:570");
    for (const char* function : {"RRA:AVERAGE:0.5:", "RRA:MAX:0.5:"}) {
        for (const std::string_view archive : archives) {
            words.emplace_back(function).append(archive);
        }
    }
    return words;
}

}  // namespace cfs
