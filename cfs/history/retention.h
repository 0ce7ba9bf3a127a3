// Retention: which versions the history deletes. docs/internals/files.md gives the rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace cfs::file_history {

struct Retention {
    std::uint64_t seconds = 0;
    std::uint64_t bytes = 0;
};

// A version that stood for this long is *lasting*, and any other one *brief*.
inline constexpr std::uint64_t kLastingSeconds = 600;
inline constexpr std::size_t kBriefVersionsPerFile = 50;

// What retention needs to know of a version.
struct Kept {
    std::uint64_t id = 0;
    std::uint64_t file = 0;   // a hash of the path
    std::uint64_t bytes = 0;  // content and row
    std::uint64_t since = 0;  // s: when it was replaced; for the newest, when it was recorded
    bool lasting = false;
    bool exists = true;  // false: the version is a removal
};

// The ids to delete. `versions` ascend by id. Beyond `retention.bytes` it frees an eighth more, so
// that it is not needed again at once. Lasting versions go for space only while brief ones hold at
// most a quarter of it.
[[nodiscard]] std::vector<std::uint64_t> select_expired(const std::vector<Kept>& versions,
                                                        const Retention& retention,
                                                        std::uint64_t now);

}  // namespace cfs::file_history
