// For a text of several lines that may quote a name, a path or another program's output.
#pragma once

#include <string>
#include <string_view>

#include "totem/core/quoting.h"

namespace pvecm {

// As totem::printable_text(), but tabs and line ends stay. ssh ends its lines with \r\n.
[[nodiscard]] inline std::string printable_lines(std::string_view text) {
    std::string shown;
    for (std::size_t end = 0; (end = text.find_first_of("\t\n")) != std::string_view::npos;
         text.remove_prefix(end + 1)) {
        const bool returns = text.substr(0, end + 1).ends_with("\r\n");
        shown += totem::printable_text(text.substr(0, returns ? end - 1 : end)) + text[end];
    }
    return shown +
           totem::printable_text(text.substr(0, text.size() - (text.ends_with('\r') ? 1 : 0)));
}

}  // namespace pvecm
