// Quotes a text, if need be, so that it is one word of a printed command.
#pragma once

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

namespace health {

inline std::string shell_word(const std::string& word) {
    const auto plain = [](char c) {
        return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
               std::string_view("%+,-./:=@_").find(c) != std::string_view::npos;
    };
    if (!word.empty() && std::ranges::all_of(word, plain)) {
        return word;
    }
    std::string quoted = "'";
    for (const char c : word) {
        quoted += c == '\'' ? "'\\''" : std::string{c};
    }
    return quoted + '\'';
}

}  // namespace health
