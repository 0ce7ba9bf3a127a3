// Reads the text of Proxmox VE's files: lines, lists, and files of sections such as storage.cfg.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "totem/core/result.h"
#include "totem/core/text.h"

namespace pvecm::guests {

using totem::joined;

// The content of each file, by its path below /etc/pve, such as "firewall/100.fw".
using Files = std::map<std::string, std::string, std::less<>>;
using Lines = std::vector<std::string>;

inline constexpr std::string_view kBlanks = " \t\r";

// Empty if there is no such file.
[[nodiscard]] std::string_view text_of(const Files& files, std::string_view path);
[[nodiscard]] std::string_view trimmed(std::string_view text);
// Without a byte order mark. Empty lines are kept.
[[nodiscard]] std::vector<std::string_view> lines_of(std::string_view text);
// The parts between any of the separators, without empty ones.
[[nodiscard]] Lines split(std::string_view text, std::string_view separators);
[[nodiscard]] std::string lowered(std::string_view text);
[[nodiscard]] bool is_one_of(std::string_view word, std::string_view words);
// Whether the value of a switch means on.
[[nodiscard]] bool is_on(std::string_view value);

struct Property {
    std::string key;
    std::string value;
    std::size_t end = 0;  // the offset in the file's text at which the value ends
};

// A line "TYPE: NAME" or "NAME", and the indented lines "KEY VALUE" below it.
struct Section {
    std::string type;
    std::vector<Property> properties = {};

    // The last one with that key, or null.
    [[nodiscard]] const Property* find(std::string_view key) const;
    [[nodiscard]] std::string value(std::string_view key) const;
    // A switch without a value is on.
    [[nodiscard]] bool has_on(std::string_view key) const;
    // Whether the list `nodes` is absent, or has that node.
    [[nodiscard]] bool applies_to(const std::string& node) const;
};
using Sections = std::map<std::string, Section, std::less<>>;

// `typed`: every section has a type. The error begins with "line N: ".
[[nodiscard]] totem::Result<Sections> parse_sections(std::string_view text, bool typed);

}  // namespace pvecm::guests
