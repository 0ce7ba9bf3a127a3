// PathStatistics: the stats.path.nodeN.linkM.* keys, which show the health of each path.
// docs/reference/json.md lists them; totemctl reads them.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "totem/group/cmap_store.h"
#include "totem/link/path.h"

namespace totem::daemon {

class PathStatistics {
  public:
    static constexpr std::string_view kPrefix = "stats.path.";

    // One moment on both clocks.
    struct Now {
        Instant steady;
        std::chrono::system_clock::time_point wall;
    };

    // Updates the keys of the paths that `about`, a key or a prefix, concerns. Erases the keys of
    // paths that are no longer in `paths`.
    void fill(group::CmapStore& stats, std::string_view about,
              std::span<const link::PathStatus> paths, const Now& now);

  private:
    // Converted once per change. The clocks drift, and trackers would see each drift as a change.
    struct Since {
        Instant steady;
        std::uint64_t unix_ms = 0;
    };

    std::map<std::string, Since> shown_;  // by the key prefix of the path
};

}  // namespace totem::daemon
