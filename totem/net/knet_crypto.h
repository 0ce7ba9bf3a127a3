// KnetCipher: encrypts and authenticates knet's packets with one key, through OpenSSL.
//
// A packet is an IV, the plain packet in AES-CBC with PKCS #7 padding, and an HMAC of both.
// Without a cipher it is the plain packet and its HMAC.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <span>
#include <string>

#include "totem/core/frame.h"
#include "totem/core/result.h"
#include "totem/knet/config.h"
#include "totem/net/seal_key.h"

struct evp_cipher_ctx_st;
struct evp_mac_ctx_st;

namespace totem::net {

// A key and its algorithms. Without a key, packets travel in clear.
struct KnetCrypto {
    KeyId id{};         // differs if anything below does; 0 without a key
    std::string model;  // the library that corosync would use; it does not show on the wire
    std::string cipher;
    std::string hash;
    std::shared_ptr<const SecretBytes> key;
};

class KnetCipher {
  public:
    // The error is one line for the log.
    [[nodiscard]] static Result<KnetCipher> make(const KnetCrypto& crypto);

    [[nodiscard]] const knet::Protection& protection() const noexcept { return protection_; }
    [[nodiscard]] bool is_clear() const noexcept { return mac_ == nullptr; }

    // `head`, then `body`, as one packet for the wire.
    [[nodiscard]] FrameRef protect(std::span<const std::byte> head, std::span<const std::byte> body,
                                   FramePool& pool);
    // The plain packet. Empty unless the datagram is authentic, which is checked first.
    [[nodiscard]] FrameRef open(std::span<const std::byte> datagram, FramePool& pool);

  private:
    struct Free {
        void operator()(evp_cipher_ctx_st* context) const noexcept;
        void operator()(evp_mac_ctx_st* context) const noexcept;
    };

    KnetCipher() = default;
    [[nodiscard]] bool load_hash(const KnetCrypto& crypto);
    [[nodiscard]] bool load_cipher(const KnetCrypto& crypto);
    [[nodiscard]] bool try_to_sign(std::span<const std::byte> text, std::span<std::byte> tag);
    void sign(std::span<const std::byte> text, std::span<std::byte> tag);
    void fill_random(std::span<std::byte> block);

    knet::Protection protection_;
    std::unique_ptr<evp_mac_ctx_st, Free> mac_;
    std::shared_ptr<const SecretBytes> key_for_each_packet_;  // null: `mac_` restarts without it
    std::unique_ptr<evp_cipher_ctx_st, Free> encryption_;
    std::unique_ptr<evp_cipher_ctx_st, Free> decryption_;
    std::array<std::byte, 4096> random_{};  // drawn in bulk, since each draw is a system call
    std::size_t random_left_ = 0;
};

}  // namespace totem::net
