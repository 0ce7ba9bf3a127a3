// Options of the command line whose values have units.
#pragma once

#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <CLI/CLI.hpp>

#include "sim/ask/setup.h"
#include "sim/scenario/units.h"

namespace sim::ask {

template <typename T>
using Parsed = totem::Result<T>;

inline Parsed<Duration> parse_positive_time(std::string_view text) {
    auto time = parse_duration(text);
    if (time && *time <= Duration{}) {
        return std::unexpected<std::string>{"must be more than 0"};
    }
    return time;
}

inline Parsed<Duration> parse_round_trip(std::string_view text) {
    const auto time = parse_positive_time(text);
    return time ? Parsed<Duration>(*time / 2) : time;
}

inline Parsed<bool> parse_yes_or_no(std::string_view text) {
    if (text != "yes" && text != "no") {
        return std::unexpected<std::string>{"must be yes or no"};
    }
    return text == "yes";
}

inline Parsed<std::uint32_t> parse_loss(std::string_view text) {
    auto loss = parse_percent(text);
    if (loss && *loss >= kAllLost) {
        return std::unexpected<std::string>{"must be below 100%"};
    }
    return loss;
}

template <typename Parse>
auto parsed_or_refused(const std::string& name, const std::string& text, Parse parse) {
    const auto value = parse(text);
    if (!value) {
        throw CLI::ValidationError(name + ' ' + text, value.error());
    }
    return *value;
}

// An option with a unit. `form` is its name and an example, as in "--latency 8ms".
template <typename Target, typename Parse>
CLI::Option* add_quantity(CLI::App& command, const std::string& form, Target& target, Parse parse,
                          const std::string& help) {
    const std::string name = form.substr(0, form.find(' '));
    const auto set = [&target, name, parse](const std::string& text) {
        target = parsed_or_refused(name, text, parse);
    };
    return command.add_option_function<std::string>(name, set, help)
        ->type_name(form.substr(name.size() + 1));
}

// The same for several values, separated by commas.
template <typename T, typename Parse>
CLI::Option* add_quantities(CLI::App& command, const std::string& form, std::vector<T>& target,
                            Parse parse, const std::string& help) {
    const std::string name = form.substr(0, form.find(' '));
    const auto set = [&target, name, parse](const std::string& list) {
        std::istringstream in(list + ',');
        // "0,5%" may mean a half.
        if (list.starts_with("0,") || in.str().contains(",0,")) {
            throw CLI::ValidationError(name + ' ' + list,
                                       "give each value its unit, and write decimals with a point");
        }
        for (std::string text; std::getline(in, text, ',');) {
            target.push_back(parsed_or_refused(name, text, parse));
        }
    };
    return command.add_option_function<std::string>(name, set, help)
        ->type_name(form.substr(name.size() + 1));
}

}  // namespace sim::ask
