// The words of a command line to the command they mean, and everything that is wrong with them.
//
// Source: pvecm.md 1.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "pvecm/command.h"

namespace pvecm {

// `words` without the name of the program. Gives the exit status.
[[nodiscard]] int run_program(Context& context, std::span<const std::string> words);

// What the first words of a command line name, in full or abbreviated.
struct FoundCommands {
    // One command; or all subcommands of a group, if the next word names none of them.
    std::vector<const Command*> commands;
    std::size_t words = 0;  // how many words that took
};

// `words` is not empty. If its first word is unknown or ambiguous, the result has no command, and
// `context.err` has the error and the nearest commands.
[[nodiscard]] FoundCommands find_commands(Context& context, std::span<const std::string> words);

// One command in full. A group gets a line for each subcommand, unless `verbose`.
[[nodiscard]] std::string help_text(const FoundCommands& found, bool verbose);

}  // namespace pvecm
