// The command line as a report shows it, ready to be pasted into a shell.
#pragma once

#include <algorithm>
#include <cctype>
#include <span>
#include <string>
#include <string_view>

namespace sim::ask {

inline std::string shell_word(const std::string& word) {
    const auto plain = [](char c) {
        return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
               std::string_view("%+,-./:=_").find(c) != std::string_view::npos;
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

// Without the options that have no influence on the answer.
inline std::string command_line(std::span<char*> words) {
    std::string line = "totem-sim";
    for (std::size_t i = 1; i < words.size(); ++i) {
        const std::string word = words[i];
        if (word == "--jobs" || word == "--report") {
            ++i;
        } else if (!word.starts_with("--jobs=") && !word.starts_with("--report=")) {
            line += ' ';
            line += shell_word(word);
        }
    }
    return line;
}

}  // namespace sim::ask
