#include "cfs/core/tree/digest.h"

#include <bit>

namespace cfs {

Hasher::Hasher() noexcept { crypto_generichash_blake2b_init(&state_, nullptr, 0, kDigestBytes); }

Hasher& Hasher::bytes(std::span<const std::byte> data) noexcept {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): as libsodium has it
    const auto* first = reinterpret_cast<const unsigned char*>(data.data());
    crypto_generichash_blake2b_update(&state_, first, data.size());
    return *this;
}

Hasher& Hasher::number(std::uint64_t value) noexcept {
    std::array<std::byte, sizeof(value)> raw{};
    for (std::size_t i = 0; i < raw.size(); ++i) {
        raw[i] = static_cast<std::byte>((value >> (8 * i)) & 0xFFU);
    }
    return bytes(raw);
}

Hasher& Hasher::text(std::string_view value) noexcept {
    number(value.size());
    return bytes(std::as_bytes(std::span(value.data(), value.size())));
}

Hasher& Hasher::digest(const Digest& value) noexcept {
    for (const std::uint64_t word : value.words) {
        number(word);
    }
    return *this;
}

Digest Hasher::finish() noexcept {
    static_assert(std::endian::native == std::endian::little);
    std::array<unsigned char, kDigestBytes> hash{};
    crypto_generichash_blake2b_final(&state_, hash.data(), hash.size());
    return std::bit_cast<Digest>(hash);
}

}  // namespace cfs
