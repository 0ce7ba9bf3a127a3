// Builds texts: from a format, and from a list.
#pragma once

#include <format>
#include <functional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

namespace totem {

[[nodiscard]] std::string vtext(std::string_view form, std::format_args args);

// As std::format. Each unit that calls that one compiles the whole formatter, for 2 to 3 s.
template <typename... Args>
[[nodiscard]] std::string text(std::format_string<const Args&...> form, const Args&... args) {
    return vtext(form.get(), std::make_format_args(args...));
}

// The texts that `word` gives for `items`, with `separator` between them. Numbers are decimal.
template <std::ranges::input_range Items, typename Word = std::identity>
[[nodiscard]] std::string joined(Items&& items, std::string_view separator = ", ", Word word = {}) {
    std::string all;
    std::string_view before;
    for (const auto& item : std::forward<Items>(items)) {
        all += std::exchange(before, separator);
        all += text("{}", std::invoke(word, item));
    }
    return all;
}

}  // namespace totem
