// The bytes of a message that a simulated caller sends.
//
// No two words of a message are alike, so a misplaced fragment changes its hash. A message that the
// caller wants delivered safely ends with a mark. Checkers find it in the frames, and so need not
// believe the flags that the code under test has set.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

#include "totem/core/types.h"

namespace sim {

inline constexpr std::string_view kSafeMark = "\xFF<safe>\xFE";
// Room for the first word and the mark.
inline constexpr std::uint32_t kPayloadMin = 16;

// `bytes` has kPayloadMin at least, and begins with `first` afterwards.
inline void fill_payload(std::span<std::byte> bytes, std::uint64_t first, std::uint64_t seed,
                         totem::Guarantee guarantee) {
    std::uint64_t word = first;
    for (std::size_t at = 0; at < bytes.size(); at += sizeof(word)) {
        std::memcpy(&bytes[at], &word, std::min(sizeof(word), bytes.size() - at));
        word = seed + at * 0x9E3779B97F4A7C15ULL;
    }
    if (guarantee == totem::Guarantee::kSafe) {
        std::memcpy(bytes.last(kSafeMark.size()).data(), kSafeMark.data(), kSafeMark.size());
    }
}

// A mark that is split between two frames is found in neither.
[[nodiscard]] inline bool has_safe_mark(std::span<const std::byte> frame) {
    return ::memmem(frame.data(), frame.size(), kSafeMark.data(), kSafeMark.size()) != nullptr;
}

}  // namespace sim
