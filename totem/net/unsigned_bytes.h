// Bytes as C libraries take them.
#pragma once

#include <cstddef>
#include <span>

namespace totem::net {

[[nodiscard]] inline const unsigned char* as_unsigned(std::span<const std::byte> bytes) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast)
    return reinterpret_cast<const unsigned char*>(bytes.data());
}

[[nodiscard]] inline unsigned char* as_unsigned(std::span<std::byte> bytes) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast)
    return reinterpret_cast<unsigned char*>(bytes.data());
}

}  // namespace totem::net
