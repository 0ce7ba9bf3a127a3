#include "totem/config/editor.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <ranges>
#include <utility>

#include "totem/config/encoding.h"
#include "totem/config/schema.h"
#include "totem/core/text.h"

namespace totem::config {

namespace {

constexpr std::string_view kNodes = "nodelist.node";
constexpr std::string_view kInterfaces = "totem.interface";

// "a.b.c" to "a.b" and "c".
std::pair<std::string_view, std::string_view> split_last(std::string_view path) {
    const auto dot = path.rfind('.');
    if (dot == std::string_view::npos) {
        return {{}, path};
    }
    return {path.substr(0, dot), path.substr(dot + 1)};
}

std::uint64_t network_of(const Item& interface) {
    std::uint64_t number = 0;
    for (const Item& item : interface.items) {
        if (!item.section && (item.name == "linknumber" || item.name == "ringnumber")) {
            number = parse_number(item.value, KeyType::kU8).value_or(0);
        }
    }
    return number;
}

// Collects the sections of one path, in file order.
struct SectionSearch {
    std::string_view wanted;
    std::vector<const Item*> found = {};
    std::uint32_t nodes = 0;

    void visit(const Item& section, const std::string& path) {
        if (path == wanted) {
            found.push_back(&section);
        }
        for (const Item& item : section.items) {
            if (item.section) {
                visit(item, path_of(item, path));
            }
        }
    }

    std::string path_of(const Item& section, const std::string& parent) {
        std::string path = parent.empty() ? section.name : parent + '.' + section.name;
        if (path == kNodes) {
            return totem::text("{}.{}", path, nodes++);
        }
        return path == kInterfaces ? totem::text("{}.{}", path, network_of(section)) : path;
    }
};

// The blanks that `line` begins with, without a byte order mark.
std::string indent_of(std::string_view line) {
    return std::string{line.substr(0, line.find_first_not_of(" \t"))};
}

bool is_blank(std::string_view line) { return trim(line).empty(); }

// Why the parser would not read the key or the section's name back as it is; empty if it would.
std::string unwritable(const Item& item) {
    if (item.name.empty() || !is_legal_key("..." + item.name) || item.name.contains(':')) {
        return "'" + item.name + "' is not a valid name in corosync.conf";
    }
    const bool control = std::ranges::any_of(
        item.value, [](char c) { return static_cast<unsigned char>(c) < ' ' && c != '\t'; });
    if (control || item.value.contains('{') || trim(item.value) != item.value) {
        return "the value of " + item.name +
               " must be one line without '{' that neither begins nor ends with a blank";
    }
    return {};
}

// The line behind which `item` belongs: a key by its name, a section behind its like.
std::uint32_t place_for(const Item& parent, const Item& item) {
    const auto before = std::ranges::find_if(std::views::reverse(parent.items), [&](auto& other) {
        return item.section ? other.section && other.name == item.name
                            : !other.section && other.name <= item.name;
    });
    if (before != parent.items.rend()) {
        return before->last_line;
    }
    if (!item.section) {
        return parent.line;
    }
    return parent.line == 0 ? parent.last_line : parent.last_line - 1;
}

}  // namespace

ConfigEditor::ConfigEditor(std::string_view text, std::string_view file_name)
    : file_name_(file_name), line_end_(text.contains("\r\n") ? "\r\n" : "\n") {
    const std::string plain = normalize_text(text);
    for (std::string_view rest = plain; !rest.empty();) {
        const auto end = std::min(rest.find('\n'), rest.size());
        lines_.emplace_back(rest.substr(0, end));
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    reread();
}

const std::string* ConfigEditor::find(std::string_view key) const {
    const auto found = keys(key);
    return found.empty() ? nullptr : &found.back()->value;
}

bool ConfigEditor::has_section(std::string_view section) const {
    return !sections(section).empty();
}

void ConfigEditor::set(std::string_view key, std::string_view value) {
    const auto [section, name] = split_last(key);
    const Item wanted{.name = std::string{name}, .value = std::string{value}};
    error_ = error_.empty() ? unwritable(wanted) : error_;
    if (!error_.empty()) {
        return;
    }
    const auto present = keys(key);
    for (const Item* item : present) {
        std::string& line = lines_[item->line - 1];
        const auto colon = line.find(':');
        line = item->value.empty()
                   ? line.substr(0, colon + 1) + ' ' + wanted.value
                   : line.replace(line.find(item->value, colon + 1), item->value.size(), value);
    }
    if (!present.empty()) {
        reread();
    } else if (const Item* parent = ensure_section(section)) {
        insert(*parent, wanted);
    }
}

void ConfigEditor::remove_key(std::string_view key) {
    for (auto left = keys(key).size(); left > 0 && error_.empty(); --left) {
        erase(*keys(key).back());
    }
}

void ConfigEditor::remove_section(std::string_view section) {
    for (auto left = sections(section).size(); left > 0 && !section.empty() && error_.empty();
         --left) {
        erase(*sections(section).back());
    }
}

void ConfigEditor::add_section(std::string_view parent, const Item& section) {
    if (const Item* found = ensure_section(parent)) {
        insert(*found, section);
    }
}

void ConfigEditor::add_node(const std::vector<KeyValue>& keys) {
    Item node{.name = "node", .section = true};
    for (const auto& [key, value] : keys) {
        node.items.push_back({.name = key, .value = value});
    }
    add_section("nodelist", node);
}

void ConfigEditor::remove_node(std::uint32_t position) {
    remove_section(totem::text("{}.{}", kNodes, position));
}

std::uint64_t ConfigEditor::raise_version(std::uint64_t above) {
    constexpr std::string_view kVersion = "totem.config_version";
    const std::string* present = find(kVersion);
    const std::uint64_t version =
        std::max(above, present == nullptr ? 0 : parse_number(*present, KeyType::kU64).value_or(0));
    if (version == std::numeric_limits<std::uint64_t>::max()) {
        error_ = error_.empty() ? "totem.config_version is too large to be raised" : error_;
        return version;
    }
    set(kVersion, std::to_string(version + 1));
    return version + 1;
}

Result<std::string> ConfigEditor::text() const {
    if (!error_.empty()) {
        return std::unexpected{error_};
    }
    std::string text;
    for (const std::string& line : lines_) {
        text.append(line).append(line_end_);
    }
    return text;
}

std::vector<const Item*> ConfigEditor::sections(std::string_view path) const {
    SectionSearch search{path};
    search.visit(top_, {});
    return search.found;
}

std::vector<const Item*> ConfigEditor::keys(std::string_view path) const {
    const auto [parent, name] = split_last(path);
    std::vector<const Item*> found;
    for (const Item* section : sections(parent)) {
        for (const Item& item : section->items) {
            found.push_back(&item);
        }
    }
    std::erase_if(
        found, [wanted = name](const Item* item) { return item->section || item->name != wanted; });
    return found;
}

const Item* ConfigEditor::ensure_section(std::string_view path) {
    const auto is_ringnumber = [](const auto& line) {
        return trim(line).starts_with("ringnumber");
    };
    if (error_.empty() && !has_section(path)) {
        const auto [parent, name] = split_last(path);
        if (parent == kInterfaces) {
            // Each spelling is also evidence of the corosync version that the file is meant for.
            const bool old = std::ranges::any_of(lines_, is_ringnumber);
            const Item number{.name = old ? "ringnumber" : "linknumber",
                              .value = std::string{name}};
            add_section("totem", {.name = "interface", .section = true, .items = {number}});
        } else if (parent != kNodes) {
            add_section(parent, {.name = std::string{name}, .section = true});
        }
    }
    const auto found = sections(path);
    if (error_.empty() && found.empty()) {
        error_ = file_name_ + " has no section " + std::string{path};
    }
    return error_.empty() ? found.back() : nullptr;
}

// That of its first item, or else one step more than its own. The file's first section sets the
// step.
std::string ConfigEditor::indent_inside(const Item& section) const {
    if (!section.items.empty()) {
        return indent_of(lines_[section.items.front().line - 1]);
    }
    if (&section == &top_) {
        return {};
    }
    const auto first =
        std::ranges::find_if(top_.items, [](const Item& item) { return !item.items.empty(); });
    const std::string own = section.line == 0 ? "" : indent_of(lines_[section.line - 1]);
    return own + (first == top_.items.end() ? "  " : indent_inside(*first));
}

void ConfigEditor::render(const Item& item, const std::string& indent,
                          std::vector<std::string>& out) {
    error_ = error_.empty() ? unwritable(item) : error_;
    if (!item.section) {
        out.push_back(indent + item.name + (item.value.empty() ? ":" : ": ") + item.value);
        return;
    }
    out.push_back(indent + item.name + " {");
    for (const Item& inner : item.items) {
        render(inner, indent + indent_inside(Item{}), out);
    }
    out.push_back(indent + '}');
}

void ConfigEditor::insert(const Item& parent, const Item& item) {
    const std::uint32_t behind = place_for(parent, item);
    // Sections are set apart by empty lines at the top level, and wherever their siblings are.
    const bool spaced =
        &parent == &top_ || std::ranges::any_of(parent.items, [&](const Item& other) {
            return other.section && is_blank(lines_[other.line - 2]);
        });
    std::vector<std::string> added;
    if (item.section && spaced && behind > 0 && !is_blank(lines_[behind - 1])) {
        added.emplace_back();
    }
    render(item, indent_inside(parent), added);
    if (error_.empty()) {
        lines_.insert(lines_.begin() + behind, added.begin(), added.end());
        reread();
    }
}

void ConfigEditor::erase(const Item& item) {
    auto first = lines_.begin() + item.line - 1;
    const auto end = lines_.begin() + item.last_line;
    // The empty line that set the section apart goes with it.
    const bool gap_follows = end == lines_.end() || is_blank(*end) || trim(*end) == "}";
    if (item.section && gap_follows && first != lines_.begin() && is_blank(*std::prev(first))) {
        --first;
    }
    lines_.erase(first, end);
    reread();
}

void ConfigEditor::reread() {
    std::string text;
    for (const std::string& line : lines_) {
        text.append(line).push_back('\n');
    }
    Report report{file_name_};
    top_ = read_syntax(text, report).top;
    if (!report.ok()) {
        error_ = to_string(report.problems().front());
    }
}

}  // namespace totem::config
