// A checksum for stored bytes that no digest covers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "totem/core/hash.h"

namespace cfs {

[[nodiscard]] inline std::uint64_t checksum(std::span<const std::byte> bytes,
                                            std::uint64_t seed = 0) {
    totem::Hasher hasher;
    hasher.add(seed);
    for (const std::byte byte : bytes) {
        hasher.add(std::to_integer<std::uint64_t>(byte));
    }
    return hasher.value();
}

}  // namespace cfs
