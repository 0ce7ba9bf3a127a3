#include "pvecm/history/period.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "totem/core/parse_number.h"

namespace pvecm {

namespace period {
namespace {

constexpr std::int64_t kDaySeconds = 86400;
constexpr std::string_view kDigits = "0123456789";

// 0 means "no limit" to cfsd, so an earlier time becomes the first second.
Period between(std::int64_t first, std::int64_t last) {
    return {static_cast<std::uint64_t>(std::max<std::int64_t>(first, 1)),
            static_cast<std::uint64_t>(std::max<std::int64_t>(last, 1))};
}

// Takes pieces from the start of a text. A piece that does not fit changes nothing.
class Cursor {
  public:
    explicit Cursor(std::string_view text) : rest_(text) {}

    [[nodiscard]] const std::string& rest() const { return rest_; }
    // `format` is that of strptime(3), in which a blank stands for any number of them.
    bool take(const char* format, std::tm& parts) {
        std::tm read = parts;
        const char* end = ::strptime(rest_.c_str(), format, &read);
        if (end != nullptr) {
            parts = read;
            rest_.erase(0, static_cast<std::size_t>(end - rest_.c_str()));
        }
        return end != nullptr;
    }
    bool take(const char* literal) {
        std::tm unused{};
        return take(literal, unused);
    }
    std::string take_any_of(std::string_view characters) {
        std::string taken = rest_.substr(0, rest_.find_first_not_of(characters));
        rest_.erase(0, taken.size());
        return taken;
    }

  private:
    std::string rest_;
};

// The units of systemd.time(7), each name between blanks.
std::optional<double> seconds_of_unit(const std::string& name) {
    constexpr std::array<std::pair<std::string_view, double>, 8> kUnits{{
        {" ms msec ", 0.001},
        {" s sec second seconds ", 1},
        {" m min minute minutes ", 60},
        {" h hr hour hours ", 3600},
        {" d day days ", kDaySeconds},
        {" w week weeks ", 7 * kDaySeconds},
        {" M month months ", 2629800},
        {" y year years ", 31557600},
    }};
    const auto* const unit = std::ranges::find_if(
        kUnits, [&](const auto& each) { return each.first.contains(' ' + name + ' '); });
    return unit != kUnits.end() ? std::optional(unit->second) : std::nullopt;
}

// Such as "1.5". Milliseconds since 1970 are too large, so they do not pass for seconds.
std::optional<double> take_amount(Cursor& text) {
    const auto amount = totem::parse_number<double>(text.take_any_of("0123456789."));
    return amount && *amount < 1e10 ? amount : std::nullopt;
}

// "1h30m", "-1h" and "1 hour ago" are past, and "+1h" is future. Each number needs its unit.
std::optional<Period> of_age(Cursor text, std::time_t now) {
    const bool future = text.take("+");
    const bool has_sign = future || text.take("-");
    double seconds = 0;
    do {
        const auto amount = take_amount(text);
        text.take(" ");
        const auto unit = seconds_of_unit(text.take_any_of("acdehikmnorstuwyM"));
        if (!amount || !unit) {
            return std::nullopt;
        }
        seconds = std::min(seconds + *amount * *unit, 1e11);
        text.take(" ");
    } while (!text.rest().empty() && (has_sign || text.rest() != "ago"));
    const std::int64_t time = now + std::llround(future ? seconds : -seconds);
    return between(time, time);
}

std::optional<Period> of_seconds(Cursor text) {
    const auto seconds = take_amount(text);
    const auto time = static_cast<std::int64_t>(seconds.value_or(0));
    return seconds && text.rest().empty() ? std::optional(between(time, time)) : std::nullopt;
}

std::chrono::year_month_day day_of(const std::tm& parts) {
    return {std::chrono::year(parts.tm_year + 1900),
            std::chrono::month(static_cast<unsigned>(parts.tm_mon) + 1),
            std::chrono::day(static_cast<unsigned>(parts.tm_mday))};
}

// Reads a day into `parts`, which is today before. A day without a year is the last one so far.
bool take_day(Cursor& text, std::tm& parts) {
    const std::tm today = parts;
    if (text.rest().find_first_not_of(kDigits) == 4) {
        return text.take("%Y-%m-%d", parts);
    }
    if (text.take("%b %d", parts)) {
        const bool ahead =
            std::pair(parts.tm_mon, parts.tm_mday) > std::pair(today.tm_mon, today.tm_mday + 1);
        parts.tm_year -= ahead ? 1 : 0;
        return true;
    }
    for (const auto& [word, days] : {std::pair("yesterday", -1), {"today", 0}, {"tomorrow", 1}}) {
        if (text.take(word)) {
            parts.tm_mday += days;
            ::timegm(&parts);  // only to carry into the month
            return true;
        }
    }
    return false;
}

// The moments at which the local clock shows `parts`, ascending: one, or none or two around a
// change of the clocks. With a `zone` such as "CEST", only those in which it holds.
std::vector<std::time_t> local_moments(std::tm parts, const std::string& zone) {
    const std::time_t as_utc = ::timegm(&parts);
    std::vector<std::time_t> moments;
    for (const std::time_t near : {as_utc - kDaySeconds, as_utc + kDaySeconds}) {
        std::tm local{};
        const std::time_t moment = as_utc - ::localtime_r(&near, &local)->tm_gmtoff;
        ::localtime_r(&moment, &local);
        if (moment + local.tm_gmtoff == as_utc && (zone.empty() || zone == local.tm_zone)) {
            moments.push_back(moment);
        }
    }
    return moments;
}

// It may have 23 or 25 hours.
Period whole_local_day(const std::tm& parts) {
    const auto start = [&parts](int days) {
        std::tm day = parts;
        day.tm_mday += days;
        day.tm_isdst = -1;
        return std::mktime(&day);
    };
    return between(start(0), start(1) - 1);
}

// `zone` is all that follows the time. Names of other zones than UTC and this host's are ambiguous.
std::optional<Period> in_zone(std::tm parts, std::int64_t seconds, Cursor zone) {
    constexpr long kOffsetMax = 14L * 3600;
    std::tm offset{};
    if (zone.take("UTC") || zone.take("%z", offset)) {
        const std::time_t first = ::timegm(&parts) - offset.tm_gmtoff;
        const bool valid = zone.rest().empty() && std::abs(offset.tm_gmtoff) <= kOffsetMax;
        return valid ? std::optional(between(first, first + seconds - 1)) : std::nullopt;
    }
    const auto moments = local_moments(parts, zone.rest());
    if (moments.empty()) {
        return std::nullopt;
    }
    return between(moments.front(), moments.back() + seconds - 1);
}

// Midnight of today, in the zone that ends `text`, or else in this host's.
std::tm today_for(const std::string& text, std::time_t now) {
    std::tm parts{};
    const std::size_t sign = text.find_first_of("+-Z", std::min(text.find(':'), text.size()));
    Cursor zone(text.substr(std::min(sign, text.size())));
    if (text.ends_with("UTC") || zone.take("%z", parts)) {
        now += parts.tm_gmtoff;
        ::gmtime_r(&now, &parts);
    } else {
        ::localtime_r(&now, &parts);
    }
    parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
    return parts;
}

// [WEEKDAY] [DAY] [HH:MM[:SS[.FRACTION]] [ZONE]]
std::optional<Period> of_date(Cursor text, std::time_t now) {
    std::tm named{};
    const bool has_weekday = text.take("%a ", named);
    std::tm parts = today_for(text.rest(), now);
    const bool has_day = take_day(text, parts);
    const auto day = day_of(parts);
    if (!day.ok() || parts.tm_year < 70 ||
        (has_weekday &&
         std::chrono::weekday(day) != std::chrono::weekday(static_cast<unsigned>(named.tm_wday)))) {
        return std::nullopt;
    }
    if (has_day && text.rest().empty()) {
        return whole_local_day(parts);
    }
    if (has_day && text.rest() == " UTC") {
        return in_zone(parts, kDaySeconds, Cursor("UTC"));
    }
    const bool iso = has_day && text.take("T");
    if ((has_day && !iso && text.take_any_of(" ").empty()) || !text.take("%H:%M", parts)) {
        return std::nullopt;
    }
    const bool has_seconds = text.take(":%S", parts);
    if (has_seconds && text.take(".") && text.take_any_of(kDigits).empty()) {
        return std::nullopt;
    }
    text.take(" ");
    // "10:00-12:00" is more likely a period than a time with a zone.
    if (text.rest().starts_with('-') && !iso && (!has_day || !has_seconds)) {
        return std::nullopt;
    }
    return in_zone(parts, has_seconds ? 1 : 60, text);
}

}  // namespace
}  // namespace period

std::optional<Period> parse_period(std::string_view text, std::time_t now) {
    if (text == "now") {
        return period::between(now, now);
    }
    if (text.starts_with('@')) {
        return period::of_seconds(period::Cursor(text.substr(1)));
    }
    const auto age = period::of_age(period::Cursor(text), now);
    return age ? age : period::of_date(period::Cursor(text), now);
}

}  // namespace pvecm
