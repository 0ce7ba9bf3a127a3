// The properties in words. The build takes them from the tables of docs/reference/properties.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sim {

struct PropertyWords {
    std::string name;       // "no duplicates"
    std::string statement;  // "A node delivers a message at most once."
};

// Nothing for an id that the page does not define.
[[nodiscard]] std::optional<PropertyWords> property_words(std::string_view id);

// One line "| id | name | statement |" for each property.
[[nodiscard]] std::string_view property_rows();

}  // namespace sim
