#include "pvecm/usage.h"

#include "pvecm/help_index.h"
#include "pvecm/screen.h"
#include "totem/core/text.h"

namespace pvecm {

namespace {

std::string type_text(const Parameter& parameter) {
    switch (parameter.format) {
        case Format::kInteger:
            return totem::text("<integer> ({} - N)", parameter.minimum);
        case Format::kFlag:
            return "<boolean>";
        case Format::kWord:
            return '<' + std::string{parameter.words} + '>';
        case Format::kText:
        case Format::kNodeName:
        case Format::kClusterName:
        case Format::kAddress:
        case Format::kLink:
            break;
    }
    return "<string>";
}

std::string paragraph(std::string_view words, std::size_t indent) {
    std::string text;
    for (const std::string& line : wrapped(std::string(indent, ' ').append(words), 79, indent)) {
        text += line + '\n';
    }
    return text;
}

std::string described(const std::string& head, const Parameter& parameter) {
    return "\n  " + head + ' ' + type_text(parameter) + '\n' + paragraph(parameter.description, 6);
}

}  // namespace

std::string short_usage(const Command& command, const std::string& tool) {
    std::string text = tool + ' ' + std::string{command.name};
    for (const Parameter& argument : command.parameters.arguments) {
        text += " <" + std::string{argument.name} + '>';
    }
    if (command.parameters.last_repeats) {
        text += "...";
    }
    if (!command.parameters.rest.empty()) {
        text += " [<" + std::string{command.parameters.rest} + ">]";
    }
    return text + (command.parameters.options.empty() ? "" : " [OPTIONS]");
}

std::string long_usage(const Command& command, const std::string& tool) {
    std::string text =
        "USAGE: " + short_usage(command, tool) + "\n\n" + paragraph(command.description, 2);
    for (const Parameter& argument : command.parameters.arguments) {
        text += described('<' + std::string{argument.name} + '>', argument);
    }
    for (const Parameter& option : command.parameters.options) {
        text += described('-' + std::string{option.name}, option);
    }
    if (const HelpEntry* entry = help_entry(command.name)) {
        text += "\nExample:\n  " + tool + ' ' + std::string{entry->name} +
                (entry->example.empty() ? "" : " ") + std::string{entry->example} + '\n';
    }
    return text;
}

std::string summary_line(std::string_view name) {
    constexpr std::size_t kSummaryColumn = 20;
    const HelpEntry* entry = help_entry(name);
    std::string text = "  " + std::string{name};
    text.resize(kSummaryColumn, ' ');
    return entry == nullptr ? "" : text.append(entry->summary) + '\n';
}

std::string usage_of_all() {
    std::string text = "USAGE: pvecm <COMMAND> [ARGS] [OPTIONS]\n";
    for (const HelpGroup& group : help_groups()) {
        text += '\n' + std::string{group.title} + ":\n";
        for (const HelpEntry& entry : group.entries) {
            text += summary_line(entry.name);
        }
    }
    return text + "\nEvery command takes --help, and 'pvecm --version' prints the version.\n";
}

}  // namespace pvecm
