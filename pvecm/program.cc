#include "pvecm/program.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <iterator>
#include <new>
#include <ostream>
#include <system_error>

#include "pvecm/help_index.h"
#include "pvecm/proxmox/proxmox.h"
#include "pvecm/usage.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

using Names = std::vector<std::string_view>;

// Scripts abbreviate the commands of the first release, so these win over later ones: `pvecm c` is
// create, although config and conflict exist. wait-quorum is older than wake.
constexpr auto kFirstCommands = std::to_array<std::string_view>(
    {"create", "expected", "help", "keygen", "nodes", "status", "wait-quorum"});

// The same for `pvecm qdevice`: s is setup, and r and re are remove.
constexpr auto kFirstDeviceCommands = std::to_array<std::string_view>({"remove", "setup"});

// Ours need cfsd. While pmxcfs is in charge, Proxmox's commands of the same names run instead.
constexpr auto kProxmoxCommands = std::to_array<std::string_view>(
    {"add", "addnode", "create", "delnode", "mtunnel", "qdevice remove", "qdevice setup"});

// The package keeps cfsd masked for that time.
bool pmxcfs_is_in_charge(const Context& context) {
    std::error_code ignored;
    return std::filesystem::read_symlink(context.units + "/cfsd.service", ignored) == "/dev/null";
}

// What Proxmox's program cannot do in our place. `values` is null if the words are invalid.
bool needs_cfsd(const Command& command, const Values* values) {
    return command.name == "leave" || command.name == "rename" ||
           command.name == "qdevice repair" ||
           (values != nullptr && values->find("archive") != nullptr);
}

int complain(Context& context, const std::string& error, const Names& nearest) {
    context.err << "ERROR: " << error << (nearest.empty() ? "\n" : "\nDid you mean:\n");
    for (const std::string_view name : nearest) {
        context.err << summary_line(name);
    }
    context.err << "'pvecm help' lists all commands.\n";
    return kFailed;
}

bool is_help_option(const std::string& word) {
    return word == "-h" || word == "-help" || word == "--help";
}

std::string_view first_word(const Command& command) {
    return command.name.substr(0, command.name.find(' '));
}

std::string_view second_word(const Command& command) {
    return command.name.substr(std::min(first_word(command).size() + 1, command.name.size()));
}

// The names that `word` may stand for, where `part` takes a word from the name of a command.
Names matching(const std::vector<const Command*>& among, std::string_view (*part)(const Command&),
               std::string_view word) {
    Names names;
    for (const Command* command : among) {
        const auto name = part(*command);
        if ((!command->hidden || name == word) && !std::ranges::contains(names, name)) {
            names.push_back(name);
        }
    }
    return candidates(word, names);
}

std::string not_found(const std::string& typed, const Names& names) {
    return names.empty() ? "unknown command 'pvecm " + typed + '\''
                         : "ambiguous command 'pvecm " + typed + "': " + totem::joined(names);
}

// `words` name the group of `found`, but none of its subcommands.
int complain_of_group(Context& context, const FoundCommands& found,
                      std::span<const std::string> words) {
    const std::string group{first_word(*found.commands.front())};
    Names all;
    std::ranges::transform(found.commands, std::back_inserter(all), &Command::name);
    if (words.size() < 2 || words[1].starts_with('-')) {
        return complain(context, "incomplete command 'pvecm " + group + '\'', all);
    }
    return complain(
        context, not_found(group + ' ' + words[1], matching(found.commands, second_word, words[1])),
        all);
}

// The words that name a command which we lack: the first, or two in one of our groups. Otherwise
// empty.
std::span<const std::string> foreign_name(std::span<const std::string> words) {
    std::size_t count = 1;
    for (const Command& command : commands()) {
        if (!first_word(command).starts_with(words[0])) {
            continue;
        }
        if (words.size() < 2 || second_word(command).empty() ||
            second_word(command).starts_with(words[1])) {
            return {};
        }
        count = 2;
    }
    return words[count - 1].starts_with('-') ? words.first(0) : words.first(count);
}

// A later Proxmox VE may add commands. It is asked first, so that a typing error gets our hints.
bool only_proxmox_knows(const Proxmox& proxmox, std::span<const std::string> words) {
    const auto name = foreign_name(words.subspan(words.size() > 1 && words[0] == "help" ? 1 : 0));
    return !name.empty() && proxmox.may_know(name);
}

}  // namespace

FoundCommands find_commands(Context& context, std::span<const std::string> words) {
    std::vector<const Command*> found;
    std::ranges::transform(commands(), std::back_inserter(found),
                           [](const Command& command) { return &command; });
    Names names = matching(found, first_word, words.front());
    if (const Names first = candidates(words.front(), kFirstCommands);
        names.size() > 1 && first.size() == 1) {
        names = first;
    }
    if (names.size() != 1) {
        complain(context, not_found(words.front(), names),
                 names.empty() ? nearest_commands(words.front()) : Names{});
        return {};
    }
    std::erase_if(found, [&](const Command* one) { return first_word(*one) != names.front(); });
    if (words.size() < 2 || second_word(*found.front()).empty()) {
        return {found, 1};
    }
    const Names older =
        names.front() == "qdevice" ? candidates(words[1], kFirstDeviceCommands) : Names{};
    names = older.size() == 1 ? older : matching(found, second_word, words[1]);
    if (names.size() != 1) {
        return {found, 1};
    }
    std::erase_if(found, [&](const Command* one) { return second_word(*one) != names.front(); });
    return {found, 2};
}

std::string help_text(const FoundCommands& found, bool verbose) {
    const Command& first = *found.commands.front();
    if (found.commands.size() == 1) {
        return long_usage(first);
    }
    std::string text =
        "USAGE: pvecm " + std::string{first_word(first)} + " <COMMAND> [ARGS] [OPTIONS]\n\n";
    for (const Command* command : found.commands) {
        text +=
            verbose && !command->hidden ? long_usage(*command) + '\n' : summary_line(command->name);
    }
    return text;
}

int run_program(Context& context, std::span<const std::string> words) {
    if (words.empty()) {
        context.err << "ERROR: no command specified\n" << usage_of_all();
        return kFailed;
    }
    if (words.front() == "--version" || words.front() == "-version" || words.front() == "version") {
        context.out << "Quorate pvecm " QUORATE_RELEASE "\n";
        return kDone;
    }
    const auto proxmox = Proxmox::of(context);
    if (proxmox && only_proxmox_knows(*proxmox, words)) {
        return proxmox->run({words.begin(), words.end()}, context.err);
    }
    const std::array<std::string, 1> help{"help"};
    const FoundCommands found = find_commands(
        context, is_help_option(words.front()) ? std::span<const std::string>{help} : words);
    if (found.commands.empty()) {
        return kFailed;
    }
    const Command& command = *found.commands.front();
    const auto values = read_words(command.parameters, words.subspan(found.words));
    // No command has such an option. So if the words are valid, "-h" is an option's value.
    if (!values && std::any_of(words.begin(), std::ranges::find(words, "--"), is_help_option)) {
        context.out << (found.commands.size() == 1 ? long_usage(command, context.tool)
                                                   : help_text(found, false));
        return kDone;
    }
    if (found.words == 1 && !second_word(command).empty()) {
        return complain_of_group(context, found, words);
    }
    if (command.needs_root && !context.host.is_root()) {
        context.err << "please run as root\n";
        return kFailed;
    }
    if (proxmox && pmxcfs_is_in_charge(context)) {
        if (needs_cfsd(command, values ? &*values : nullptr)) {
            context.err
                << "pmxcfs still serves /etc/pve on this node. Run 'quorate-move to-cfsd' first\n";
            return kFailed;
        }
        if (std::ranges::contains(kProxmoxCommands, command.name)) {
            return proxmox->run({words.begin(), words.end()}, context.err);
        }
    }
    if (!values) {
        context.err << values.error().text << '\n' << short_usage(command, context.tool) << "\n\n";
        return kFailed;
    }
    try {
        return command.run(context, *values);
    } catch (const std::bad_alloc&) {
        context.err << context.tool << ' ' << command.name
                    << " ran out of memory. Free some or raise 'ulimit -v', and repeat it\n";
        return kFailed;
    }
}

}  // namespace pvecm
