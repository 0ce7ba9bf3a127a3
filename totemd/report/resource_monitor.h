// How much of the machine is used, for clients that read resources.system.* of the map: looked at
// only while a limit is set there (resources.system.memory_used.max in percent, load_15min.max),
// by the file or by a client. Over its limit a resource is "failed" until the limit is changed.
//
// Source: ipc.md 12; states and keys as corosync 3.1.7 has them. It takes free memory for what is
// not used; this takes what the kernel could give at once.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "totem/group/cmap_store.h"

namespace totem::daemon {

// What /proc/meminfo says: percent of memory and swap together that are used.
[[nodiscard]] std::optional<double> memory_used(std::string_view meminfo);
// What /proc/loadavg says of the last 15 minutes.
[[nodiscard]] std::optional<double> load_15min(std::string_view loadavg);

class ResourceMonitor {
  public:
    using Time = std::chrono::system_clock::time_point;
    // The content of a file of /proc; empty when it cannot be read.
    using Read = std::function<std::string(const std::string& path)>;
    using Say = std::function<void(const std::string& text)>;

    // `map` must outlive it; the keys are there from now on.
    ResourceMonitor(group::CmapStore& map, Read read, Say say);

    // Looks at what is due; to be called every second or so.
    void look(Time now);

  private:
    struct Resource {
        std::string prefix;  // of its keys
        std::string file;
        std::optional<double> (*measure)(std::string_view text);
        bool whole;                      // its value is a whole number for clients
        Time next{};                     // when to look again
        std::optional<std::string> max;  // the limit as last seen
    };

    void set_state(const Resource& resource, std::string_view state);
    void measure(const Resource& resource, double max, Time now);

    group::CmapStore& map_;
    Read read_;
    Say say_;
    std::array<Resource, 2> resources_;
};

}  // namespace totem::daemon
