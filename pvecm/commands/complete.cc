// `pvecm complete` prints each command with its options, one to a line, for bash completion.
#include <ostream>

#include "pvecm/commands/all.h"

namespace pvecm {

namespace {

int run_complete(Context& context, const Values& /*values*/) {
    for (const Command& command : commands()) {
        if (command.hidden) {
            continue;
        }
        context.out << command.name;
        for (const Parameter& option : command.parameters.options) {
            context.out << " --" << option.name;
        }
        context.out << '\n';
    }
    return kDone;
}

}  // namespace

Command complete_command() {
    return {.name = "complete",
            .description = "List the commands and their options.",
            .parameters = {},
            .run = run_complete,
            .hidden = true,
            .needs_root = false};
}

}  // namespace pvecm
