// Configuration text as editors and web pages deliver it: encodings, line ends, invisible blanks.
#pragma once

#include <string>
#include <string_view>

namespace totem::config {

// The text with LF line ends, and as UTF-8 if it has a UTF-16 byte order mark.
[[nodiscard]] std::string normalize_text(std::string_view saved);

// Without blanks at either end. No-break spaces (UTF-8 or Latin-1), the byte order mark and other
// invisible Unicode spaces count as blanks.
[[nodiscard]] std::string_view trim(std::string_view text);

}  // namespace totem::config
