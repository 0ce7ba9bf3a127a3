// Reads a number as std::from_chars does: without blanks, a plus sign or a prefix for the base.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>
#include <system_error>

namespace totem {

// The number at the start of `text`, which then holds the rest. Absent if there is none, or if it
// does not fit. `form` is a base, or a std::chars_format.
template <typename Number, typename... Form>
[[nodiscard]] std::optional<Number> take_number(std::string_view& text, Form... form) {
    Number number{};
    const auto [rest, error] = std::from_chars(text.begin(), text.end(), number, form...);
    if (error != std::errc{}) {
        return std::nullopt;
    }
    text = {rest, text.end()};
    return number;
}

// The same if the rest does not matter.
template <typename Number, typename... Form>
[[nodiscard]] std::optional<Number> leading_number(std::string_view text, Form... form) {
    return take_number<Number>(text, form...);
}

// The same if there must be no rest.
template <typename Number, typename... Form>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text, Form... form) {
    const auto number = take_number<Number>(text, form...);
    return text.empty() ? number : std::nullopt;
}

}  // namespace totem
