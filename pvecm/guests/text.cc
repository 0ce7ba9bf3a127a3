#include "pvecm/guests/text.h"

#include <algorithm>

#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/classification.hpp>
#include <boost/algorithm/string/split.hpp>
#include <boost/algorithm/string/trim.hpp>

#include "totem/core/text.h"

namespace pvecm::guests {

std::string_view text_of(const Files& files, std::string_view path) {
    const auto found = files.find(path);
    return found != files.end() ? found->second : std::string_view{};
}

std::string_view trimmed(std::string_view text) {
    return boost::trim_copy_if(text, boost::is_any_of(kBlanks));
}

std::vector<std::string_view> lines_of(std::string_view text) {
    std::vector<std::string_view> lines;
    for (std::size_t at = text.starts_with("\xEF\xBB\xBF") ? 3 : 0; at < text.size();) {
        lines.push_back(text.substr(at, text.find('\n', at) - at));
        at += lines.back().size() + 1;
    }
    return lines;
}

Lines split(std::string_view text, std::string_view separators) {
    Lines parts;
    std::erase(boost::split(parts, text, boost::is_any_of(separators)), "");
    return parts;
}

std::string lowered(std::string_view text) { return boost::to_lower_copy(std::string(text)); }

bool is_one_of(std::string_view word, std::string_view words) {
    return std::ranges::contains(split(words, " \t,;"), word);
}

bool is_on(std::string_view value) { return !is_one_of(lowered(value), "0 no off false"); }

const Property* Section::find(std::string_view key) const {
    const auto found =
        std::ranges::find(properties.rbegin(), properties.rend(), key, &Property::key);
    return found != properties.rend() ? &*found : nullptr;
}

std::string Section::value(std::string_view key) const {
    return find(key) != nullptr ? find(key)->value : "";
}

bool Section::has_on(std::string_view key) const {
    return find(key) != nullptr && is_on(value(key));
}

bool Section::applies_to(const std::string& node) const {
    return value("nodes").empty() || is_one_of(node, value("nodes"));
}

totem::Result<Sections> parse_sections(std::string_view text, bool typed) {
    Sections sections;
    Section* current = nullptr;  // an empty line ends it
    std::size_t number = 0;
    for (const std::string_view whole : lines_of(text)) {
        const std::string place = totem::text("line {}: ", ++number);
        const std::string_view line = trimmed(whole);
        if (line.empty() || line.starts_with('#')) {
            current = line.empty() ? nullptr : current;
            continue;
        }
        const bool indented = line.data() != whole.data();
        if (indented && current != nullptr) {
            const std::string_view key = line.substr(0, line.find_first_of(kBlanks));
            current->properties.push_back(
                {std::string(key), std::string(trimmed(line.substr(key.size()))),
                 static_cast<std::size_t>(line.data() - text.data()) + line.size()});
            continue;
        }
        // The name of an IPv6 subnet has further colons.
        const std::size_t colon = std::min(line.find(':'), line.size());
        const Lines words = split(std::string(line).replace(colon, 1, " "), kBlanks);
        if (indented || words.size() != (typed ? 2 : 1) || typed == (colon == line.size())) {
            return std::unexpected{place + "expected '" + (typed ? "TYPE: NAME" : "NAME") +
                                   "', or an indented property directly below such a line"};
        }
        const auto [added, is_new] = sections.emplace(words.back(), Section{lowered(words[0])});
        if (!is_new) {
            return std::unexpected{place + "'" + words.back() + "' is defined twice"};
        }
        current = &added->second;
    }
    return sections;
}

}  // namespace pvecm::guests
