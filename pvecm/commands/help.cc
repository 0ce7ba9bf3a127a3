// `pvecm help [CMD ...] [-verbose]`: how all or some commands are called.
//
// Source: pvecm.md 1.
#include <ostream>

#include "pvecm/commands/all.h"
#include "pvecm/program.h"
#include "pvecm/usage.h"

namespace pvecm {

namespace {

int run_help(Context& context, const Values& values) {
    const bool verbose = values.flag("verbose");
    for (std::span<const std::string> words = values.rest(); !words.empty();) {
        const FoundCommands found = find_commands(context, words);
        if (found.commands.empty()) {
            return kFailed;
        }
        words = words.subspan(found.words);
        context.out << help_text(found, verbose) << (words.empty() ? "" : "\n");
    }
    if (!values.rest().empty()) {
        return kDone;
    }
    context.out << usage_of_all();
    for (const Command& command : commands()) {
        context.out << (verbose && !command.hidden ? '\n' + long_usage(command) : std::string{});
    }
    return kDone;
}

}  // namespace

Command help_command() {
    return {.name = "help",
            .description = "Show how commands are called.",
            .parameters = {.arguments = {},
                           .options = {{"verbose", Format::kFlag,
                                        "Describe every listed command in full."}},
                           .rest = "command"},
            .run = run_help,
            .needs_root = false};
}

}  // namespace pvecm
