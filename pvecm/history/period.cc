#include "pvecm/history/period.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <string>
#include <utility>

namespace pvecm {

namespace period {
namespace {

// 0 means "no limit" to cfsd, so an earlier time becomes the first second.
Period between(std::int64_t first, std::int64_t last) {
    return {static_cast<std::uint64_t>(std::max<std::int64_t>(first, 1)),
            static_cast<std::uint64_t>(std::max<std::int64_t>(last, 1))};
}

std::time_t local_seconds(std::tm parts) {
    parts.tm_isdst = -1;
    return std::mktime(&parts);
}

// The day that is `offset` days after that of `parts`. It may have 23 or 25 hours.
Period whole_day(std::tm parts, int offset) {
    parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
    parts.tm_mday += offset;
    const std::time_t first = local_seconds(parts);
    parts.tm_mday += 1;
    return between(first, local_seconds(parts) - 1);
}

std::optional<Period> of_age(std::string_view text, std::time_t now) {
    constexpr std::array<std::pair<std::string_view, std::int64_t>, 5> kUnits{
        {{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86400}, {"w", 604800}}};
    std::uint32_t count = 0;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), count);
    for (const auto& [unit, seconds] : kUnits) {
        if (error == std::errc{} && std::string_view(end, text.end()) == unit) {
            return between(now - count * seconds, now - count * seconds);
        }
    }
    return std::nullopt;
}

std::optional<Period> of_date(std::string text) {
    constexpr std::size_t kDateBytes = 10;
    if (text.size() > kDateBytes && text[kDateBytes] == 'T') {
        text[kDateBytes] = ' ';
    }
    const auto read = [&text](const char* format) -> std::optional<std::tm> {
        std::tm parts{};
        const char* end = ::strptime(text.c_str(), format, &parts);
        const std::chrono::year_month_day day{
            std::chrono::year(parts.tm_year + 1900),
            std::chrono::month(static_cast<unsigned>(parts.tm_mon) + 1),
            std::chrono::day(static_cast<unsigned>(parts.tm_mday))};
        const bool valid = end != nullptr && *end == '\0' && day.ok() && parts.tm_year >= 70;
        return valid ? std::optional(parts) : std::nullopt;
    };
    if (const auto second = read("%Y-%m-%d %H:%M:%S")) {
        return between(local_seconds(*second), local_seconds(*second));
    }
    if (const auto minute = read("%Y-%m-%d %H:%M")) {
        return between(local_seconds(*minute), local_seconds(*minute) + 59);
    }
    const auto day = read("%Y-%m-%d");
    return day ? std::optional(whole_day(*day, 0)) : std::nullopt;
}

}  // namespace
}  // namespace period

std::optional<Period> parse_period(std::string_view text, std::time_t now) {
    if (text == "today" || text == "yesterday") {
        std::tm parts{};
        ::localtime_r(&now, &parts);
        return period::whole_day(parts, text == "today" ? 0 : -1);
    }
    const auto age = period::of_age(text, now);
    return age ? age : period::of_date(std::string(text));
}

}  // namespace pvecm
