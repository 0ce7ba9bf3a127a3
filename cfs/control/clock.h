// Each State carries the wall clock of its cfsd, as one of its measures.
#pragma once

#include <chrono>
#include <cstdint>

namespace cfs::control {

inline constexpr const char* kClockMeasure = "files_time_seconds";

[[nodiscard]] inline std::int64_t wall_seconds() {
    return std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds(1);
}

}  // namespace cfs::control
