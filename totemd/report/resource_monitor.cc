#include "totemd/report/resource_monitor.h"

#include <algorithm>
#include <utility>

#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace totem::daemon {

namespace {

using group::CmapValue;

// Of the period, in milliseconds.
constexpr std::uint64_t kPeriod = 3000;
constexpr std::uint64_t kLeast = 500;
constexpr std::uint64_t kMost = 120'000;

std::optional<double> number(std::string_view text) {
    const std::size_t begin = text.find_first_not_of(" \t");
    return totem::leading_number<double>(text.substr(std::min(begin, text.size())));
}

// "MemTotal:       16318496 kB"
std::optional<double> field(std::string_view text, std::string_view name) {
    const std::size_t at = text.find(name);
    return at == std::string_view::npos ? std::nullopt : number(text.substr(at + name.size()));
}

}  // namespace

std::optional<double> memory_used(std::string_view meminfo) {
    const auto memory = field(meminfo, "MemTotal:");
    const auto available = field(meminfo, "MemAvailable:");
    const double swap = field(meminfo, "SwapTotal:").value_or(0);
    const double swap_free = field(meminfo, "SwapFree:").value_or(0);
    if (!memory || !available || *memory <= 0) {
        return std::nullopt;
    }
    constexpr double kPercent = 100;
    return (*memory - *available + swap - swap_free) * kPercent / (*memory + swap);
}

std::optional<double> load_15min(std::string_view loadavg) {
    for (int skipped = 0; skipped < 2; ++skipped) {
        loadavg.remove_prefix(std::min(loadavg.find(' '), loadavg.size() - 1) + 1);
    }
    return number(loadavg);
}

ResourceMonitor::ResourceMonitor(group::CmapStore& map, Read read, Say say)
    : map_(map),
      read_(std::move(read)),
      say_(std::move(say)),
      resources_{{{"resources.system.load_15min.", "/proc/loadavg", load_15min, false, {}, {}},
                  {"resources.system.memory_used.", "/proc/meminfo", memory_used, true, {}, {}}}} {
    for (const Resource& resource : resources_) {
        map_.set_internal(resource.prefix + "current",
                          resource.whole ? CmapValue::i32(0) : CmapValue::f64(0));
        map_.set_internal(resource.prefix + "last_updated", CmapValue::u64(0));
        map_.set_internal(resource.prefix + "state", CmapValue::text("stopped"));
        if (!map_.find_u64(resource.prefix + "poll_period")) {
            map_.set_internal(resource.prefix + "poll_period", CmapValue::u64(kPeriod));
        }
    }
}

void ResourceMonitor::look(Time now) {
    for (Resource& resource : resources_) {
        const auto text = map_.find_text(resource.prefix + "max");
        const std::optional<std::string> max(text);
        const auto limit = max ? number(*max) : std::nullopt;
        const bool changed = std::exchange(resource.max, max) != max;
        if (changed) {
            set_state(resource, limit ? "running" : "stopped");
        }
        if (limit && (changed || now >= resource.next)) {
            const auto period = map_.find_u64(resource.prefix + "poll_period");
            resource.next = now + std::chrono::milliseconds(
                                      std::clamp(period.value_or(kPeriod), kLeast, kMost));
            measure(resource, *limit, now);
        }
    }
}

void ResourceMonitor::measure(const Resource& resource, double max, Time now) {
    const auto value = resource.measure(read_(resource.file));
    if (!value) {
        return;
    }
    // Signed until it is first measured, unsigned from then on: as clients know it from corosync.
    map_.set_internal(resource.prefix + "current",
                      resource.whole ? CmapValue::u32(static_cast<std::uint32_t>(*value))
                                     : CmapValue::f64(*value));
    const auto since_1970 =
        std::chrono::duration_cast<std::chrono::nanoseconds>(now.time_since_epoch());
    map_.set_internal(resource.prefix + "last_updated",
                      CmapValue::u64(static_cast<std::uint64_t>(since_1970.count())));
    if (*value > max && map_.find_text(resource.prefix + "state") != "failed") {
        set_state(resource, "failed");
        say_(totem::text("{} is {:.2f}, more than the limit of {:g}",
                         resource.prefix.substr(0, resource.prefix.size() - 1), *value, max));
    }
}

void ResourceMonitor::set_state(const Resource& resource, std::string_view state) {
    map_.set_internal(resource.prefix + "state", CmapValue::text(state));
}

}  // namespace totem::daemon
