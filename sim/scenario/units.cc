#include "sim/scenario/units.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>
#include <initializer_list>

#include "totem/config/encoding.h"
#include "totem/core/parse_number.h"
#include "totem/core/text.h"

namespace sim {

namespace {

struct Unit {
    std::string_view name;
    double factor;
};

struct Quantity {
    std::initializer_list<Unit> units;
    std::string_view needs;  // the error for a missing or unknown unit
    double most;
    std::string_view most_text;
};

totem::Result<double> parse_quantity(std::string_view text, const Quantity& quantity) {
    text = totem::config::trim(text);
    const double number = totem::take_number<double>(text, std::chars_format::fixed).value_or(NAN);
    const std::string_view name = totem::config::trim(text);
    const auto* const unit = std::ranges::find(quantity.units, name, &Unit::name);
    const bool zero = number == 0 && name.empty();
    if (!std::isfinite(number) || (unit == quantity.units.end() && !zero)) {
        return std::unexpected{std::string(quantity.needs)};
    }
    const double value = zero ? 0 : number * unit->factor;
    if (value < 0 || value > quantity.most) {
        return std::unexpected{"must be from 0 to " + std::string(quantity.most_text)};
    }
    return value;
}

// A value that is not 0 never rounds to 0.
template <typename T>
totem::Result<T> parse_whole(std::string_view text, const Quantity& quantity) {
    const auto value = parse_quantity(text, quantity);
    if (!value) {
        return std::unexpected{value.error()};
    }
    return static_cast<T>(*value == 0 ? 0 : std::max(std::llround(*value), 1LL));
}

// Three digits, or all of a larger number; no zeros at the end of a fraction.
std::string three_digits(double value) {
    return value >= 100 ? totem::text("{:.0f}", value) : totem::text("{:.3g}", value);
}

// In the largest of the ascending `units` that gives a number of 1 or more.
std::string scaled_text(double value, std::initializer_list<Unit> units) {
    Unit best = *units.begin();
    for (const Unit& unit : units) {
        best = std::abs(value) >= unit.factor * 0.9995 ? unit : best;
    }
    return three_digits(value / best.factor) + " " + std::string(best.name);
}

}  // namespace

totem::Result<totem::Duration> parse_duration(std::string_view text) {
    return parse_whole<totem::Duration>(
        text, {{{"us", 1e3},
                {"\u00B5s", 1e3},
                {"\u03BCs", 1e3},
                {"ms", 1e6},
                {"s", 1e9},
                {"min", 6e10},
                {"h", 3.6e12}},
               "must be a time in us, ms, s, min or h, as in \"8ms\" or \"1.5s\"",
               3.6e15,
               "1000h"});
}

totem::Result<std::uint32_t> parse_percent(std::string_view text) {
    return parse_whole<std::uint32_t>(
        text, {{{"%", 1e4}}, "must be a percentage, as in \"0.5%\"", 1e6, "100%"});
}

totem::Result<std::uint64_t> parse_bandwidth(std::string_view text) {
    text = totem::config::trim(text);
    std::string plain(text.substr(0, text.size() - (text.ends_with("bit/s") ? 2 : 0)));
    if (plain.ends_with("bps")) {
        plain.replace(plain.size() - 2, 2, "it");
    }
    return parse_whole<std::uint64_t>(
        plain, {{{"bit", 1},
                 {"kbit", 1e3},
                 {"Kbit", 1e3},
                 {"Mbit", 1e6},
                 {"mbit", 1e6},
                 {"Gbit", 1e9},
                 {"gbit", 1e9}},
                "must be a bandwidth in kbit, Mbit or Gbit, as in \"100Mbit\"",
                1e12,
                "1000Gbit"});
}

totem::Result<std::uint64_t> parse_size(std::string_view text) {
    return parse_whole<std::uint64_t>(
        text, {{{"B", 1}, {"kB", 1e3}, {"KB", 1e3}, {"KiB", 1024}, {"MB", 1e6}, {"MiB", 1 << 20}},
               "must be a size in B, kB, KiB, MB or MiB, as in \"200B\" or \"4KiB\"",
               1 << 30,
               "1024MiB"});
}

totem::Result<double> parse_rate(std::string_view text) {
    return parse_quantity(text, {{{"/s", 1}, {"/min", 1.0 / 60}},
                                 "must be a rate, as in \"10/s\" or \"30/min\"",
                                 1e6,
                                 "1000000/s"});
}

std::string duration_text(totem::Duration duration) {
    const double us = std::chrono::duration<double, std::micro>(duration).count();
    return us == 0 ? "0 s" : scaled_text(us, {{"us", 1}, {"ms", 1e3}, {"s", 1e6}});
}

std::string percent_text(std::uint32_t ppm) { return three_digits(ppm / 1e4) + " %"; }

std::string bandwidth_text(std::uint64_t per_second) {
    return scaled_text(static_cast<double>(per_second),
                       {{"bit/s", 1}, {"kbit/s", 1e3}, {"Mbit/s", 1e6}, {"Gbit/s", 1e9}});
}

}  // namespace sim
