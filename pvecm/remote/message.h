// Message: named fields of any bytes, which one pvecm sends to another.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace pvecm {

class Message {
  public:
    using Fields = std::map<std::string, std::string, std::less<>>;

    Message() = default;
    Message(std::initializer_list<Fields::value_type> fields) : fields_(fields) {}

    void set(std::string name, std::string value) {
        fields_.insert_or_assign(std::move(name), std::move(value));
    }
    void erase(const std::string& name) { fields_.erase(name); }
    [[nodiscard]] bool has(std::string_view name) const { return fields_.contains(name); }
    // Empty if the field is absent.
    [[nodiscard]] std::string text(std::string_view name) const;
    // None if the field is absent or not a decimal number.
    [[nodiscard]] std::optional<std::uint64_t> number(std::string_view name) const;
    [[nodiscard]] const Fields& fields() const { return fields_; }

    // Each name and each value is written as LENGTH, a colon and the bytes.
    [[nodiscard]] std::string encode() const;
    [[nodiscard]] static std::optional<Message> decode(std::string_view bytes);

    bool operator==(const Message&) const = default;

  private:
    Fields fields_;
};

}  // namespace pvecm
