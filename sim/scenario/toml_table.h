// Strict reading of TOML: an unknown key or a wrong value is an error with file, line and field.
//
// Readers go on after an error, with defaults. The file keeps only the first, so one check at the
// end suffices.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "totem/core/result.h"

namespace sim {

// The content of a small text file, as UTF-8 with LF line ends. The error begins with the path.
[[nodiscard]] totem::Result<std::string> read_text_file(const std::string& path);

struct TomlValue {
    enum class Type : std::uint8_t { kBoolean, kInteger, kString, kArray, kTable, kOther };
    Type type = Type::kOther;
    std::string key{};  // within its table
    std::uint32_t line = 0;
    std::int64_t integer = 0;        // also of a boolean, and of a float without a fraction
    std::string text{};              // of a string; of other single values, as they are written
    std::vector<TomlValue> items{};  // of an array or table, in the order of the file
};

class TomlTable;

class TomlFile {
  public:
    explicit TomlFile(std::string path);

    // Empty if the file could not be read. Valid while this object stays where it is.
    [[nodiscard]] TomlTable root();
    void fail(std::uint32_t line, const std::string& message);
    [[nodiscard]] const std::optional<std::string>& error() const noexcept { return error_; }
    [[nodiscard]] const std::string& path() const noexcept { return path_; }

  private:
    std::string path_;
    TomlValue root_;
    std::optional<std::string> error_;
};

// Each getter gives nothing for a key that is absent or wrong.
class TomlTable {
  public:
    // `prefix` leads the names of its keys in errors, as in "fault.".
    TomlTable(TomlFile& file, const TomlValue& value, std::string prefix)
        : file_(&file), value_(&value), prefix_(std::move(prefix)) {}

    // `keys` are separated by ", ". Any other key is an error.
    void allow(std::string_view keys) const;
    void require(std::string_view key, std::string_view example) const;
    // "FILE:LINE: KEY = VALUE: message".
    void fail(const TomlValue& value, const std::string& message) const;
    void fail(std::string_view key, const std::string& message) const;
    // At the table's own line.
    void fail(const std::string& message) const { file_->fail(value_->line, message); }

    [[nodiscard]] const TomlValue* find(std::string_view key) const;
    [[nodiscard]] bool has(std::string_view key) const { return find(key) != nullptr; }
    [[nodiscard]] const std::vector<TomlValue>& entries() const { return value_->items; }
    [[nodiscard]] TomlFile& file() const { return *file_; }

    [[nodiscard]] std::optional<bool> boolean(std::string_view key) const;
    [[nodiscard]] std::optional<std::int64_t> integer(std::string_view key, std::int64_t least,
                                                      std::int64_t most) const;
    [[nodiscard]] std::optional<std::uint32_t> count(std::string_view key, std::uint32_t least,
                                                     std::uint32_t most) const;
    [[nodiscard]] std::optional<std::string> text(std::string_view key) const;
    // One of `words`, which are separated by ", ".
    [[nodiscard]] std::optional<std::string> choice(std::string_view key,
                                                    std::string_view words) const;
    // A value with a unit, read by a parser of units.h.
    template <typename T>
    [[nodiscard]] std::optional<T> quantity(std::string_view key,
                                            totem::Result<T> (*parse)(std::string_view)) const {
        const TomlValue* const value = find(key);
        if (value == nullptr) {
            return std::nullopt;
        }
        const auto parsed = parse(value->text);
        if (!parsed) {
            fail(*value, parsed.error());
            return std::nullopt;
        }
        return *parsed;
    }
    [[nodiscard]] std::optional<TomlTable> table(std::string_view key) const;
    // Of [[key]]; a single [key] counts as one.
    [[nodiscard]] std::vector<TomlTable> tables(std::string_view key) const;

  private:
    TomlFile* file_;
    const TomlValue* value_;
    std::string prefix_;
};

}  // namespace sim
