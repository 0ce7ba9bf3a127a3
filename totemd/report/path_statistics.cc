#include "totemd/report/path_statistics.h"

#include <optional>
#include <utility>

#include "totem/api/cmap_door.h"
#include "totem/core/text.h"
#include "totemd/report/path_text.h"

namespace totem::daemon {

namespace {

// Writes the keys of one path. A key without a value is erased.
class PathKeys {
  public:
    PathKeys(group::CmapStore& stats, std::string prefix)
        : stats_(&stats), prefix_(std::move(prefix)) {}

    void write(const link::PathStatus& path, std::uint64_t since_ms) {
        using group::CmapValue;
        const bool known = path.state != link::PathState::kUnknown;
        const bool faulty = known && path.state != link::PathState::kUp;
        const auto latency = std::chrono::duration_cast<std::chrono::microseconds>(
            path.round_trip.value_or(Duration{}));
        set("state", CmapValue::text(to_string(path.state)));
        set("since_ms", CmapValue::u64(since_ms), known);
        set("reason", CmapValue::text(path_reason(path)), faulty);
        set("in_use", CmapValue::u8(path.in_use ? 1 : 0));
        set("recovering", CmapValue::u8(path.recovering ? 1 : 0));
        set("failures", CmapValue::u32(path.failures));
        set("latency_us", CmapValue::u64(static_cast<std::uint64_t>(latency.count())),
            path.round_trip.has_value());
        write_direction("in.", path.in, known);
        write_direction("out.", path.out, known);
    }

  private:
    void write_direction(const std::string& name, const link::DirectionStatus& status, bool known) {
        using group::CmapValue;
        set(name + "fault", CmapValue::text(to_string(status.fault)), known);
        set(name + "loss_percent", CmapValue::u8(status.loss_percent), known);
        set(name + "mtu", CmapValue::u32(status.mtu), status.mtu != 0);
    }

    void set(const std::string& name, group::CmapValue value, bool present = true) {
        if (present) {
            stats_->set_internal(prefix_ + name, std::move(value));
        } else {
            stats_->erase_internal(prefix_ + name);
        }
    }

    group::CmapStore* stats_;
    std::string prefix_;
};

std::uint64_t to_unix_ms(Instant instant, const PathStatistics::Now& now) {
    const auto wall = now.wall.time_since_epoch() - (now.steady - instant);
    return static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(wall).count());
}

}  // namespace

void PathStatistics::fill(group::CmapStore& stats, std::string_view about,
                          std::span<const link::PathStatus> paths, const Now& now) {
    std::map<std::string, Since> gone = std::exchange(shown_, {});
    for (const link::PathStatus& path : paths) {
        const std::string prefix = totem::text("{}node{}.link{}.", kPrefix, raw(path.peer),
                                               static_cast<unsigned>(path.link));
        const auto before = gone.extract(prefix);
        const bool same = !before.empty() && before.mapped().steady == path.since;
        const Since since = same ? before.mapped() : Since{path.since, to_unix_ms(path.since, now)};
        shown_.emplace(prefix, since);
        if (ipc::concerns(about, prefix)) {
            PathKeys(stats, prefix).write(path, since.unix_ms);
        }
    }
    for (const auto& [prefix, since] : gone) {
        stats.erase_prefix_internal(prefix);
    }
}

}  // namespace totem::daemon
