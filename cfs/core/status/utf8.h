// Reads UTF-8 one character at a time, from bytes that may be anything.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cfs {

struct Utf8Character {
    std::uint32_t code = 0;
    std::size_t bytes = 1;
};

inline constexpr std::uint32_t kReplacementCharacter = 0xFFFD;

// The first character of `text`, which is not empty. A byte that starts no valid sequence is read
// as kReplacementCharacter.
[[nodiscard]] constexpr Utf8Character first_character(std::string_view text) {
    constexpr Utf8Character kInvalid{kReplacementCharacter, 1};
    constexpr std::array<std::uint32_t, 5> kLowest{0, 0, 0x80, 0x800, 0x10000};  // by length
    const std::uint32_t lead = static_cast<unsigned char>(text.front());
    if (lead < 0x80) {
        return {lead, 1};
    }
    const std::size_t bytes = 2U + (lead >= 0xE0 ? 1U : 0U) + (lead >= 0xF0 ? 1U : 0U);
    if (lead < 0xC0 || lead > 0xF4 || text.size() < bytes) {
        return kInvalid;
    }
    std::uint32_t code = lead & (0x7FU >> bytes);
    for (std::size_t i = 1; i < bytes; ++i) {
        const std::uint32_t next = static_cast<unsigned char>(text[i]);
        if ((next & 0xC0U) != 0x80) {
            return kInvalid;
        }
        code = (code << 6U) | (next & 0x3FU);
    }
    const bool surrogate = code >= 0xD800 && code <= 0xDFFF;
    return code < kLowest.at(bytes) || code > 0x10FFFF || surrogate ? kInvalid
                                                                    : Utf8Character{code, bytes};
}

// JSON's \uXXXX for a code below 0x10000.
[[nodiscard]] constexpr std::array<char, 6> unicode_escape(std::uint32_t code) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    const auto digit = [&](unsigned shift) { return kDigits[(code >> shift) & 0xFU]; };
    return {'\\', 'u', digit(12), digit(8), digit(4), digit(0)};
}

}  // namespace cfs
