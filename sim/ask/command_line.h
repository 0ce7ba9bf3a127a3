// The command line as a report shows it, ready to be pasted into a shell.
#pragma once

#include <span>
#include <string>

#include "totem/core/quoting.h"

namespace sim::ask {

// Without the options that have no influence on the answer.
inline std::string command_line(std::span<char*> words) {
    std::string line = "totem-sim";
    for (std::size_t i = 1; i < words.size(); ++i) {
        const std::string word = words[i];
        if (word == "--jobs" || word == "--report") {
            ++i;
        } else if (!word.starts_with("--jobs=") && !word.starts_with("--report=")) {
            line += ' ';
            line += totem::shell_word(word);
        }
    }
    return line;
}

}  // namespace sim::ask
