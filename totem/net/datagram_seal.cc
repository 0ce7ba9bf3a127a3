#include "totem/net/datagram_seal.h"

#include <algorithm>
#include <cstdint>

#include "totem/core/byte_io.h"

namespace totem::net {

namespace {

constexpr std::uint32_t kDatagramStart = 0x00015351;  // "QS", version 1, no flags
constexpr std::size_t kSaltAt = 20;

// A frame of the ring also authenticates its destination and link, so neither opens as the other.
SessionKey::Sealing sealing_of(std::span<const std::byte> datagram) {
    return {Suite::kChaCha20Poly1305, 0, datagram.first(kSealHeaderBytes)};
}

}  // namespace

std::vector<std::byte> DatagramSeal::seal(std::span<const std::byte> message) {
    SessionSalt salt{};
    random_.fill(salt);
    std::vector<std::byte> datagram(kSealBytes + message.size());
    const std::span<std::byte> bytes(datagram);
    ByteWriter out(bytes);
    out.u32(kDatagramStart);
    out.u32(static_cast<std::uint32_t>(keys_.front().id()));
    out.node(self_);
    std::ranges::copy(salt, bytes.subspan(kSaltAt).begin());
    std::ranges::copy(message, bytes.subspan(kSealHeaderBytes).begin());
    key_.derive(keys_.front(), self_, salt);
    key_.encrypt(sealing_of(bytes), bytes.subspan(kSealHeaderBytes));
    return datagram;
}

std::optional<std::vector<std::byte>> DatagramSeal::open(std::span<const std::byte> datagram) {
    ByteReader in(datagram);
    if (in.left() <= kSealBytes || in.u32() != kDatagramStart) {
        return std::nullopt;
    }
    const auto key = std::ranges::find(keys_, static_cast<KeyId>(in.u32()), &ClusterKey::id);
    const NodeId sender = in.node();
    if (in.u64() != 0 || key == keys_.end()) {
        return std::nullopt;
    }
    SessionSalt salt{};
    std::ranges::copy(datagram.subspan(kSaltAt, salt.size()), salt.begin());
    const auto sealed = datagram.subspan(kSealHeaderBytes);
    std::vector<std::byte> message(sealed.begin(), sealed.end());
    key_.derive(*key, sender, salt);
    if (!key_.decrypt(sealing_of(datagram), message)) {
        return std::nullopt;
    }
    message.resize(message.size() - kTagBytes);
    return message;
}

}  // namespace totem::net
