#include "totemctl/path_detail.h"

#include <array>
#include <cstring>
#include <ctime>
#include <utility>

#include "totem/core/text.h"

namespace totemctl {

namespace {

template <typename Number>
std::optional<std::uint64_t> unpack(const MapValue& value) {
    Number number = 0;
    if (value.bytes.size() != sizeof number) {
        return std::nullopt;
    }
    std::memcpy(&number, value.bytes.data(), sizeof number);
    return number;
}

class PathReader {
  public:
    PathReader(const StatsLookup& lookup, std::string prefix)
        : lookup_(&lookup), prefix_(std::move(prefix)) {}

    [[nodiscard]] std::optional<PathDetail> read() const {
        const auto since_ms = number("since_ms");  // first: read_path() compares it afterwards
        const auto state = text("state");
        if (!state) {
            return std::nullopt;
        }
        return PathDetail{.state = *state,
                          .since_ms = since_ms,
                          .reason = text("reason"),
                          .in_use = number("in_use") == 1U,
                          .recovering = number("recovering") == 1U,
                          .failures = number("failures").value_or(0),
                          .latency_us = number("latency_us"),
                          .in = direction("in."),
                          .out = direction("out.")};
    }

    [[nodiscard]] std::optional<std::uint64_t> number(const std::string& name) const {
        const MapValue value = (*lookup_)(prefix_ + name).value_or(MapValue{});
        switch (value.type) {
            case CMAP_VALUETYPE_UINT8:
                return unpack<std::uint8_t>(value);
            case CMAP_VALUETYPE_UINT32:
                return unpack<std::uint32_t>(value);
            case CMAP_VALUETYPE_UINT64:
                return unpack<std::uint64_t>(value);
            default:
                return std::nullopt;
        }
    }

  private:
    [[nodiscard]] std::optional<std::string> text(const std::string& name) const {
        const auto value = (*lookup_)(prefix_ + name);
        return value && value->type == CMAP_VALUETYPE_STRING ? std::optional(content(*value))
                                                             : std::nullopt;
    }

    [[nodiscard]] PathDetail::Direction direction(const std::string& name) const {
        return {text(name + "fault"), number(name + "loss_percent"), number(name + "mtu")};
    }

    const StatsLookup* lookup_;
    std::string prefix_;
};

std::string local_time(std::uint64_t unix_ms) {
    const auto seconds = static_cast<std::time_t>(unix_ms / 1000);
    std::tm local{};
    ::localtime_r(&seconds, &local);
    std::array<char, 32> text{};
    return {text.data(), std::strftime(text.data(), text.size(), "%F %T", &local)};
}

std::string milliseconds_text(std::uint64_t microseconds) {
    return totem::text("{:.2f} ms", static_cast<double>(microseconds) / 1000);
}

}  // namespace

std::optional<PathDetail> read_path(const StatsLookup& lookup, std::uint32_t node,
                                    std::size_t link) {
    const PathReader reader(lookup, totem::text("stats.path.node{}.link{}.", node, link));
    // Each key takes its own request. If the path changed in between, the values belong to two
    // different states, so read them again.
    constexpr int kRetries = 3;
    std::optional<PathDetail> path = reader.read();
    for (int i = 0; i < kRetries && path && path->since_ms != reader.number("since_ms"); ++i) {
        path = reader.read();
    }
    return path;
}

std::vector<std::string> path_lines(const PathDetail& path) {
    std::string line = path.state;
    line += path.since_ms ? " since " + local_time(*path.since_ms) : " (no heartbeat yet)";
    line += path.in_use ? ", in use" : ", not in use";
    if (path.recovering) {
        line += ", recovering";
    }
    if (path.latency_us) {
        line += ", latency " + milliseconds_text(*path.latency_us);
    }
    if (path.in.loss_percent && path.out.loss_percent) {
        line +=
            totem::text(", loss {} % in / {} % out", *path.in.loss_percent, *path.out.loss_percent);
    }
    if (path.in.mtu) {
        line += totem::text(", MTU {} in", *path.in.mtu);
    }
    if (path.out.mtu) {
        line += totem::text(", MTU {} out", *path.out.mtu);
    }
    if (path.failures != 0) {
        line += totem::text(", failures {}", path.failures);
    }
    std::vector<std::string> lines{line};
    if (path.reason) {
        lines.push_back(*path.reason);
    }
    return lines;
}

}  // namespace totemctl
