// The time that the replica knows, which never goes back, and what a clock on the wall shows then.
#pragma once

#include <string>

#include "cfs/core/replica/replica.h"

namespace cfs {

[[nodiscard]] Instant clock_now();
// Local time: "2026-12-18 12:03:11.250", and the same without the date.
[[nodiscard]] std::string date_and_time(Instant instant);
[[nodiscard]] std::string time_of_day(Instant instant);

}  // namespace cfs
