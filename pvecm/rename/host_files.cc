#include "pvecm/rename/host_files.h"

#include <algorithm>

#include "pvecm/guests/text.h"
#include "pvecm/rename/places.h"
#include "totem/core/text.h"

namespace pvecm::renaming {

namespace {

std::vector<std::string_view> words_before_comment(std::string_view line) {
    return parts_of(line.substr(0, line.find('#')), guests::kBlanks);
}

std::size_t offset_in(std::string_view text, std::string_view part) {
    return static_cast<std::size_t>(part.data() - text.data());
}

// The first name of a line is the canonical one. So after renaming back, the names that were kept
// as aliases move to the front again.
std::string hosts_line_with(std::string_view line, std::string_view from, std::string_view to) {
    const std::vector<std::string_view> words = words_before_comment(line);
    const auto is_old = [&](std::string_view word) {
        return short_name(word) != to && same_host_name(short_name(word), from);
    };
    const auto first_old =
        std::find_if(words.begin() + (words.empty() ? 0 : 1), words.end(), is_old);
    guests::Lines added;
    for (auto word = first_old; word != words.end(); ++word) {
        const std::string name = std::string(to).append(word->substr(short_name(*word).size()));
        if (is_old(*word) && std::find(words.begin(), first_old, name) == first_old &&
            !std::ranges::contains(added, name)) {
            added.push_back(name);
        }
    }
    std::string result(line);
    if (added.empty()) {
        return result;
    }
    for (auto word = words.end() - 1; word != first_old; --word) {
        if (std::ranges::contains(added, *word)) {
            const std::size_t begin = offset_in(line, word[-1]) + word[-1].size();
            result.erase(begin, offset_in(line, *word) + word->size() - begin);
        }
    }
    return result.insert(offset_in(line, *first_old), totem::joined(added, " ") + ' ');
}

}  // namespace

std::string hosts_with_new_name(std::string_view text, std::string_view from, std::string_view to) {
    std::string result;
    std::size_t copied = 0;
    for (const std::string_view line : guests::lines_of(text)) {
        result.append(text.substr(copied, offset_in(text, line) - copied));
        result.append(hosts_line_with(line, from, to));
        copied = offset_in(text, line) + line.size();
    }
    return result.append(text.substr(copied));
}

std::vector<std::string> addresses_in_hosts(std::string_view text, std::string_view name) {
    std::vector<std::string> addresses;
    for (const std::string_view line : guests::lines_of(text)) {
        const std::vector<std::string_view> words = words_before_comment(line);
        const auto is_name = [&](std::string_view word) { return same_host_name(word, name); };
        if (!words.empty() && std::any_of(words.begin() + 1, words.end(), is_name)) {
            addresses.emplace_back(words.front());
        }
    }
    return addresses;
}

std::string hostname_with_new_name(std::string_view text, std::string_view to) {
    std::string result(text);
    for (const std::string_view line : guests::lines_of(text)) {
        if (const auto words = words_before_comment(line); !words.empty()) {
            return result.replace(offset_in(text, words[0]), short_name(words[0]).size(), to);
        }
    }
    return result.append(text.empty() || text.ends_with('\n') ? "" : "\n").append(to) + '\n';
}

}  // namespace pvecm::renaming
