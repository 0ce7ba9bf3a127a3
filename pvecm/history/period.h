// The times that `-since` and `-until` take.
#pragma once

#include <cstdint>
#include <ctime>
#include <optional>
#include <string_view>

namespace pvecm {

inline constexpr std::string_view kTimeExamples =
    "2027-01-05, '2027-01-05 02:03', 2027-01-05T02:03:11Z, 'Jan 05 02:03:11', 14:40, "
    "'yesterday 22:00', now, @1799114591, or an age such as 10min, 1h30m or '2 days ago'";

// A date names a whole day, and a time without seconds a whole minute. A local time that
// occurs twice, as when summer time ends, reaches from the first to the second.
struct Period {
    std::uint64_t first = 0;  // seconds since 1970
    std::uint64_t last = 0;   // included
};

// Reads what journalctl reads or prints, in local time unless the text has a zone. Absent if the
// text could mean several days, or names a time that does not exist.
[[nodiscard]] std::optional<Period> parse_period(std::string_view text, std::time_t now);

}  // namespace pvecm
