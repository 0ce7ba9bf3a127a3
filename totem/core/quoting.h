// Keeps a name that a user has chosen plain text, on a terminal and in a printed command.
#pragma once

#include <string>
#include <string_view>

namespace totem {

// With \xNN for each byte of a control character, including U+0080 to U+009F.
[[nodiscard]] inline std::string printable_text(std::string_view text) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::string shown;
    shown.reserve(text.size());
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        const bool ends_control = byte >= 0x80U && byte < 0xA0U && shown.ends_with('\xC2');
        if (ends_control) {
            shown.pop_back();
            shown += "\\xc2";
        }
        if (ends_control || byte < 0x20U || byte == 0x7FU) {
            shown += {'\\', 'x', kDigits[byte / 16U], kDigits[byte % 16U]};
        } else {
            shown += c;
        }
    }
    return shown;
}

// Quoted, if need be, so that a shell reads it as one word. It is printable too: a word with
// control characters gets bash's $'...'.
[[nodiscard]] inline std::string shell_word(std::string_view word) {
    constexpr std::string_view kPlain =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789%+,-./:=@_";
    if (!word.empty() && word.find_first_not_of(kPlain) == std::string_view::npos) {
        return std::string(word);
    }
    const bool escapes = printable_text(word) != word;
    std::string quoted = escapes ? "$'" : "'";
    for (const char c : word) {
        if (c == '\'') {
            quoted += escapes ? "\\x27" : "'\\''";
        } else {
            quoted.append(escapes && c == '\\' ? 2 : 1, c);
        }
    }
    return printable_text(quoted) + '\'';
}

}  // namespace totem
