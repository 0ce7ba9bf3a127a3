#include "pvecm/rename/mentions.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "pvecm/guests/text.h"
#include "pvecm/membership/node_directory.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totem/process/read_file.h"

namespace pvecm::renaming {

namespace {

std::vector<std::string> paths_of_place(const Context& context, const Place& place) {
    constexpr std::string_view kEachNode = "nodes/*/";
    const std::filesystem::path mount = membership::mount_of(context);
    if (place.path.starts_with('/')) {
        return {context.root + std::string(place.path)};
    }
    if (!place.path.starts_with(kEachNode)) {
        return {(mount / place.path).string()};
    }
    std::vector<std::string> paths;
    std::error_code error;
    for (std::filesystem::directory_iterator at(mount / "nodes", error), end; at != end;
         at.increment(error)) {
        paths.push_back(at->path() / place.path.substr(kEachNode.size()));
    }
    std::ranges::sort(paths);
    return paths;
}

// The line of a match, or only its surroundings in a line as long as an ssh key.
std::string excerpt_at(std::string_view text, std::size_t offset) {
    constexpr std::size_t kEachSide = 60;
    const std::size_t line_begin = text.rfind('\n', offset) + 1;
    const std::size_t line_end = std::min(text.find('\n', offset), text.size());
    const std::size_t begin = offset - line_begin > kEachSide ? offset - kEachSide / 3 : line_begin;
    const std::size_t end = line_end - offset > 2 * kEachSide ? offset + kEachSide : line_end;
    return (begin == line_begin ? "" : "...") +
           totem::joined(guests::split(text.substr(begin, end - begin), guests::kBlanks), " ") +
           (end == line_end ? "" : "...");
}

guests::Lines lines_of_mention(const Mention& mention) {
    if (!mention.error.empty()) {
        return {mention.error};
    }
    const std::string_view text = mention.text;
    guests::Lines lines;
    std::size_t counted = 0;  // `number` is that of the line with this offset
    std::ptrdiff_t number = 1;
    for (const Match& match : mention.matches) {
        if (match.offset == std::string::npos) {
            lines.push_back(mention.path + ": " + match.owner);
            continue;
        }
        const auto passed = std::ranges::count(text.substr(counted, match.offset - counted), '\n');
        counted = match.offset;
        number += passed;
        if (passed != 0 || lines.empty()) {
            lines.push_back(totem::text("{}:{}: {}{}", mention.path, number,
                                        excerpt_at(text, match.offset),
                                        match.owner.empty() ? "" : " (in " + match.owner + ')'));
        }
    }
    return lines;
}

}  // namespace

Mention search_file(const Place& place, const std::string& path, const std::string& name) {
    Mention mention{&place, path};
    auto text = totem::process::read_file(path);
    if (!text) {
        if (text.error() != ENOENT && text.error() != ENOTDIR) {
            mention.error =
                path + " cannot be read: " + totem::process::read_file_problem(text.error());
        }
        return mention;
    }
    mention.text = std::move(*text);
    if (auto matches = matches_in(place, mention.text, name)) {
        mention.matches = std::move(*matches);
    } else {
        mention.error = path + " has the word, and cannot be parsed: " + matches.error();
    }
    return mention;
}

std::vector<Mention> find_mentions(const Context& context, const std::string& name) {
    std::vector<Mention> mentions;
    for (const Place& place : places()) {
        for (const std::string& path : paths_of_place(context, place)) {
            mentions.push_back(search_file(place, path, name));
        }
    }
    std::erase_if(mentions,
                  [](const Mention& one) { return one.matches.empty() && one.error.empty(); });
    return mentions;
}

std::vector<Mention> with_action(std::vector<Mention> mentions, Action action) {
    std::erase_if(mentions, [action](const Mention& one) { return one.place->action != action; });
    return mentions;
}

std::string mentions_text(const std::string& heading, const std::vector<Mention>& mentions) {
    std::string text;
    for (const Mention& mention : mentions) {
        for (const std::string& line : lines_of_mention(mention)) {
            text += "  " + totem::printable_text(line) + '\n';
        }
    }
    return text.empty() ? text : heading + '\n' + text;
}

}  // namespace pvecm::renaming
