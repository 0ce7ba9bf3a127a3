#include "sim/scenario/toml_table.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): what the library asks
#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "totem/config/encoding.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using ValueType = TomlValue::Type;

constexpr std::size_t kTextFileMax = std::size_t{1} << 20U;
// toml++ recurses once for each part of a dotted key, and sets no limit of its own.
constexpr std::ptrdiff_t kDotsPerLineMax = 100;
// Deeper values are not copied. No key takes one.
constexpr int kDepthMax = 6;

TomlValue convert(const toml::node& node, const std::string& key, int depth) {
    TomlValue out{.key = key, .line = node.source().begin.line};
    if (depth > kDepthMax) {
        return out;
    }
    if (const toml::table* const table = node.as_table()) {
        out.type = ValueType::kTable;
        for (const auto& [name, value] : *table) {
            out.items.push_back(convert(value, std::string(name.str()), depth + 1));
        }
        std::ranges::stable_sort(out.items, {}, &TomlValue::line);
    } else if (const toml::array* const array = node.as_array()) {
        out.type = ValueType::kArray;
        for (const toml::node& value : *array) {
            out.items.push_back(convert(value, key, depth + 1));
        }
    } else if (node.is_string()) {
        out.type = ValueType::kString;
        out.text = node.value_or(std::string());
    } else if (node.is_boolean()) {
        out.type = ValueType::kBoolean;
        out.integer = node.value_or(false) ? 1 : 0;
        out.text = out.integer != 0 ? "true" : "false";
    } else if (const auto integer = node.value<std::int64_t>()) {
        out.type = ValueType::kInteger;
        out.integer = *integer;
        out.text = std::to_string(*integer);
    } else if (node.is_floating_point()) {
        out.text = (std::ostringstream() << node.value_or(0.0)).str();
    }
    return out;
}

// As it stands in the file, cut short and without control characters.
std::string shown(const TomlValue& value) {
    constexpr std::size_t kShownMax = 60;
    std::string out = value.type == ValueType::kString ? '"' + value.text + '"' : value.text;
    if (value.type == ValueType::kArray) {
        out = '[' + totem::joined(value.items, ", ", shown) + ']';
    }
    if (out.empty()) {
        return value.type == ValueType::kTable ? "{...}" : "...";
    }
    return out.size() > kShownMax ? out.substr(0, kShownMax) + "..." : out;
}

bool among(std::string_view word, std::string_view words) {
    return !word.contains(',') &&
           (", " + std::string(words) + ",").contains(", " + std::string(word) + ",");
}

// The number of the first line with too many dots outside of a comment line; 0 if there is none.
std::uint32_t overlong_key_line(const std::string& text) {
    std::istringstream lines(text);
    std::uint32_t number = 1;
    for (std::string line; std::getline(lines, line); ++number) {
        if (!line.starts_with('#') && std::ranges::count(line, '.') > kDotsPerLineMax) {
            return number;
        }
    }
    return 0;
}

}  // namespace

totem::Result<std::string> read_text_file(const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    std::string text(kTextFileMax + 1, '\0');
    file.read(text.data(), static_cast<std::streamsize>(text.size()));
    if (!file.is_open() || file.bad()) {
        return std::unexpected{path + ": " + std::generic_category().message(errno)};
    }
    text.resize(static_cast<std::size_t>(file.gcount()));
    if (text.size() > kTextFileMax) {
        return std::unexpected{path + ": the file is larger than 1 MiB"};
    }
    return totem::config::normalize_text(text);
}

TomlFile::TomlFile(std::string path) : path_(std::move(path)) {
    const auto text = read_text_file(path_);
    if (!text) {
        error_ = text.error();
        return;
    }
    if (const std::uint32_t line = overlong_key_line(*text); line != 0) {
        fail(line, totem::text("a line may have at most {} dots", kDotsPerLineMax));
        return;
    }
    const toml::parse_result parsed = toml::parse(*text);
    if (parsed) {
        root_ = convert(parsed.table(), "", 0);
        return;
    }
    const std::uint32_t line = parsed.error().source().begin.line;
    std::istringstream lines(*text);
    TomlValue source;
    for (std::uint32_t number = 0; number < line; ++number) {
        std::getline(lines, source.text);
    }
    const bool assigns = source.text.contains('=');
    fail(line, shown(source) + ": " + std::string(parsed.error().description()) +
                   (assigns ? " (words and values with units need quotes, as in \"8ms\")" : ""));
}

TomlTable TomlFile::root() { return {*this, root_, ""}; }

void TomlFile::fail(std::uint32_t line, const std::string& message) {
    if (!error_) {
        error_ = totem::text("{}:{}: {}", path_, line, message);
        std::ranges::replace_if(
            *error_, [](unsigned char c) { return c < ' ' || c == 0x7F; }, '?');
    }
}

void TomlTable::allow(std::string_view keys) const {
    for (const TomlValue& entry : entries()) {
        if (!among(entry.key, keys)) {
            file_->fail(entry.line,
                        "unknown key " + prefix_ + entry.key + "; known: " + std::string(keys));
        }
    }
}

void TomlTable::require(std::string_view key, std::string_view example) const {
    if (!has(key)) {
        fail(prefix_ + std::string(key) + " is missing, as in " + std::string(key) + " = " +
             std::string(example));
    }
}

void TomlTable::fail(const TomlValue& value, const std::string& message) const {
    file_->fail(value.line, prefix_ + value.key + " = " + shown(value) + ": " + message);
}

void TomlTable::fail(std::string_view key, const std::string& message) const {
    if (const TomlValue* const value = find(key)) {
        fail(*value, message);
    } else {
        fail(prefix_ + std::string(key) + ": " + message);
    }
}

const TomlValue* TomlTable::find(std::string_view key) const {
    const auto found = std::ranges::find(entries(), key, &TomlValue::key);
    return found == entries().end() ? nullptr : &*found;
}

std::optional<bool> TomlTable::boolean(std::string_view key) const {
    const TomlValue* const value = find(key);
    if (value != nullptr && value->type != ValueType::kBoolean) {
        fail(*value, "must be true or false");
        return std::nullopt;
    }
    return value == nullptr ? std::nullopt : std::optional(value->integer != 0);
}

std::optional<std::int64_t> TomlTable::integer(std::string_view key, std::int64_t least,
                                               std::int64_t most) const {
    const TomlValue* const value = find(key);
    if (value != nullptr &&
        (value->type != ValueType::kInteger || value->integer < least || value->integer > most)) {
        fail(*value, totem::text("must be a whole number from {} to {}", least, most));
        return std::nullopt;
    }
    return value == nullptr ? std::nullopt : std::optional(value->integer);
}

std::optional<std::uint32_t> TomlTable::count(std::string_view key, std::uint32_t least,
                                              std::uint32_t most) const {
    const auto number = integer(key, least, most);
    return number ? std::optional(static_cast<std::uint32_t>(*number)) : std::nullopt;
}

std::optional<std::string> TomlTable::text(std::string_view key) const {
    const TomlValue* const value = find(key);
    if (value != nullptr && value->type != ValueType::kString) {
        fail(*value, "must be text in quotes");
        return std::nullopt;
    }
    return value == nullptr ? std::nullopt : std::optional(value->text);
}

std::optional<std::string> TomlTable::choice(std::string_view key, std::string_view words) const {
    const TomlValue* const value = find(key);
    if (value != nullptr && (value->type != ValueType::kString || !among(value->text, words))) {
        std::string choices(words);
        if (const std::size_t last = choices.rfind(", "); last != std::string::npos) {
            choices.replace(last, 1, " or");
        }
        fail(*value, "must be " + choices);
        return std::nullopt;
    }
    return text(key);
}

std::optional<TomlTable> TomlTable::table(std::string_view key) const {
    const TomlValue* const value = find(key);
    if (value == nullptr) {
        return std::nullopt;
    }
    if (value->type != ValueType::kTable) {
        fail(*value,
             "must be one table, which begins with the line [" + prefix_ + value->key + "]");
        return std::nullopt;
    }
    return TomlTable(*file_, *value, prefix_ + value->key + ".");
}

std::vector<TomlTable> TomlTable::tables(std::string_view key) const {
    const TomlValue* const value = find(key);
    if (value == nullptr) {
        return {};
    }
    const std::string prefix = prefix_ + value->key + ".";
    if (value->type == ValueType::kTable) {
        return {TomlTable(*file_, *value, prefix)};
    }
    const auto is_table = [](const TomlValue& item) { return item.type == ValueType::kTable; };
    if (value->type != ValueType::kArray || !std::ranges::all_of(value->items, is_table)) {
        fail(*value, "must be tables, which each begin with the line [[" + value->key + "]]");
        return {};
    }
    std::vector<TomlTable> all;
    all.reserve(value->items.size());
    for (const TomlValue& item : value->items) {
        all.emplace_back(*file_, item, prefix);
    }
    return all;
}

}  // namespace sim
