// Checks a write-ahead log. SQLite takes the first bad frame for the log's end, and says nothing.
#pragma once

#include <cstdint>
#include <string>

namespace cfs::sqlite {

struct LogCheck {
    std::uint64_t frames = 0;  // before the first bad one
    // Behind the bad frame, one transaction ends and another begins. So the bad frame had been
    // synced, and no power cut explains it.
    bool damaged = false;
};

[[nodiscard]] LogCheck check_log(const std::string& path);

}  // namespace cfs::sqlite
