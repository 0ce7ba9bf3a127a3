// The copy for payloads. Of bytes that are const, std::ranges::copy of libstdc++ 12 moves one at a
// time, which for a frame takes about as long as to encrypt it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>

#include "totem/core/check.h"

namespace totem {

// Copies `from` to the start of `to`, which must have room for it (checked); gives the rest of
// `to`.
inline std::span<std::byte> copy_bytes(std::span<const std::byte> from, std::span<std::byte> to) {
    TOTEM_CHECK(from.size() <= to.size());
    std::copy_n(from.data(), from.size(), to.data());
    return to.subspan(from.size());
}

}  // namespace totem
