// Numbers that people type are decimal, also with leading zeros.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

namespace totem {

// "10" for "010", which strtol(3) with base 0 would read as 8. What is no number stays as it is.
[[nodiscard]] inline std::string without_leading_zeros(std::string text) {
    const std::size_t first = text.find_first_not_of(" \t+-");
    const std::size_t last = text.find_last_not_of(" \t");
    if (first == std::string::npos || text.find_first_not_of("0123456789", first) <= last) {
        return text;
    }
    text.erase(first, std::min(text.find_first_not_of('0', first), last) - first);
    return text;
}

}  // namespace totem
