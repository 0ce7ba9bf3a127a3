#include "totem/config/encoding.h"

#include <algorithm>
#include <array>
#include <cstddef>

namespace totem::config {

namespace {

constexpr auto kBlanks = std::to_array<std::string_view>({
    " ", "\t", "\r", "\n", "\v", "\f",
    "\x1A",          // end-of-file mark of DOS
    "\xC2\xA0",      // no-break space
    "\xE2\x80\x82",  // en space
    "\xE2\x80\x83",  // em space
    "\xE2\x80\x87",  // figure space
    "\xE2\x80\x89",  // thin space
    "\xE2\x80\x8B",  // zero-width space
    "\xE2\x80\xAF",  // narrow no-break space
    "\xE3\x80\x80",  // ideographic space
    "\xEF\xBB\xBF",  // byte order mark
});
constexpr char kLatin1NoBreak = '\xA0';

// No blank begins or ends with such a byte, which spares most lines the search.
bool is_visible_ascii(char c) { return c > ' ' && c <= '~'; }

std::size_t leading_blank(std::string_view text) {
    if (text.empty() || is_visible_ascii(text.front())) {
        return 0;
    }
    const auto* found =
        std::ranges::find_if(kBlanks, [&](auto blank) { return text.starts_with(blank); });
    if (found != kBlanks.end()) {
        return found->size();
    }
    return text.starts_with(kLatin1NoBreak) ? 1 : 0;
}

std::size_t trailing_blank(std::string_view text) {
    if (text.empty() || is_visible_ascii(text.back())) {
        return 0;
    }
    const auto* found =
        std::ranges::find_if(kBlanks, [&](auto blank) { return text.ends_with(blank); });
    if (found != kBlanks.end()) {
        return found->size();
    }
    // 0xA0 also ends UTF-8 characters. It is a blank only behind ASCII.
    const auto last = text.find_last_not_of(kLatin1NoBreak);
    const bool ascii =
        last != std::string_view::npos && static_cast<unsigned char>(text[last]) < 0x80;
    return ascii ? text.size() - last - 1 : 0;
}

void append_utf8(char32_t code, std::string& out) {
    constexpr std::array<char32_t, 4> kFirstByte{0x00, 0xC0, 0xE0, 0xF0};
    constexpr std::array<char32_t, 3> kLimits{0x80, 0x800, 0x10000};
    auto more = static_cast<unsigned>(std::ranges::upper_bound(kLimits, code) - kLimits.begin());
    out.push_back(static_cast<char>(kFirstByte.at(more) | (code >> (6U * more))));
    while (more-- > 0) {
        out.push_back(static_cast<char>(0x80U | ((code >> (6U * more)) & 0x3FU)));
    }
}

std::string from_utf16(std::string_view bytes, bool little_endian) {
    const auto unit = [&](std::size_t at) {
        const char32_t first = static_cast<unsigned char>(bytes[at]);
        const char32_t second = static_cast<unsigned char>(bytes[at + 1]);
        return static_cast<char32_t>(little_endian ? (second << 8U) | first
                                                   : (first << 8U) | second);
    };
    std::string text;
    for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
        char32_t code = unit(at);
        if ((code & 0xFC00U) == 0xD800U && at + 3 < bytes.size()) {  // a surrogate pair
            at += 2;
            code = 0x10000U + ((code & 0x3FFU) << 10U) + (unit(at) & 0x3FFU);
        }
        append_utf8(code, text);
    }
    return text;
}

}  // namespace

std::string normalize_text(std::string_view saved) {
    const bool little_endian = saved.starts_with("\xFF\xFE");
    const std::string decoded = little_endian || saved.starts_with("\xFE\xFF")
                                    ? from_utf16(saved, little_endian)
                                    : std::string{saved};
    std::string text;
    char previous = 0;
    for (const char c : decoded) {
        if (c != '\n' || previous != '\r') {
            text.push_back(c == '\r' ? '\n' : c);
        }
        previous = c;
    }
    return text;
}

std::string_view trim(std::string_view text) {
    while (const auto size = leading_blank(text)) {
        text.remove_prefix(size);
    }
    while (const auto size = trailing_blank(text)) {
        text.remove_suffix(size);
    }
    return text;
}

}  // namespace totem::config
