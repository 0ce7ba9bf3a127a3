// The times that `-since` and `-until` take.
#pragma once

#include <cstdint>
#include <ctime>
#include <optional>
#include <string_view>

namespace pvecm {

inline constexpr std::string_view kTimeExamples =
    "2027-01-05, '2027-01-05 02:03', '2027-01-05 02:03:11', today, yesterday, or an age such as "
    "90s, 30m, 2h, 3d or 1w";

// A date names a whole day, and a time without seconds a whole minute.
struct Period {
    std::uint64_t first = 0;  // seconds since 1970
    std::uint64_t last = 0;   // included
};

// In local time. Absent if the text has none of the forms above, or is no day of the calendar.
[[nodiscard]] std::optional<Period> parse_period(std::string_view text, std::time_t now);

}  // namespace pvecm
