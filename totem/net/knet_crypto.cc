#include "totem/net/knet_crypto.h"

#include <algorithm>
#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include "totem/core/check.h"
#include "totem/core/copy_bytes.h"
#include "totem/core/text.h"
#include "totem/net/packet_seal.h"
#include "totem/net/unsigned_bytes.h"

namespace totem::net {

namespace {

// The contexts run one endless CBC chain, because giving them an IV costs more than a short
// packet does. The sender encrypts a random block, and its ciphertext is the packet's IV. The
// receiver discards the first block that it decrypts (RFC 4346, section 6.2.3.2).
void run_chain(EVP_CIPHER_CTX* context, std::span<const std::byte> from, std::span<std::byte> to) {
    int written = 0;
    const int size = static_cast<int>(from.size());
    const bool done =
        ::EVP_CipherUpdate(context, as_unsigned(to), &written, as_unsigned(from), size) == 1;
    TOTEM_CHECK(done && written == size);
}

std::string openssl_reason() {
    const char* reason = ::ERR_reason_error_string(::ERR_peek_error());
    ::ERR_clear_error();
    return reason != nullptr ? reason : "unknown reason";
}

}  // namespace

void KnetCipher::Free::operator()(EVP_CIPHER_CTX* context) const noexcept {
    ::EVP_CIPHER_CTX_free(context);
}

void KnetCipher::Free::operator()(EVP_MAC_CTX* context) const noexcept {
    ::EVP_MAC_CTX_free(context);
}

Result<KnetCipher> KnetCipher::make(const KnetCrypto& crypto) {
    KnetCipher cipher;
    if (!crypto.key) {
        return cipher;
    }
    if (const std::size_t size = crypto.key->bytes().size();
        size < kKeyFileBytesMin || size > kKeyFileBytesMax) {
        return std::unexpected{totem::text("The key has {} bytes, and knet needs {} to {}", size,
                                           kKeyFileBytesMin, kKeyFileBytesMax)};
    }
    if (!cipher.load_hash(crypto) || (crypto.cipher != "none" && !cipher.load_cipher(crypto))) {
        return std::unexpected{"OpenSSL cannot use crypto_cipher " + crypto.cipher +
                               " with crypto_hash " + crypto.hash + ": " + openssl_reason() +
                               ". Check the providers in openssl.cnf, or choose other algorithms. "
                               "totemd never falls back to clear text"};
    }
    return cipher;
}

bool KnetCipher::load_hash(const KnetCrypto& crypto) {
    const std::unique_ptr<EVP_MAC, void (*)(EVP_MAC*)> hmac(
        ::EVP_MAC_fetch(nullptr, "HMAC", nullptr), ::EVP_MAC_free);
    mac_.reset(hmac ? ::EVP_MAC_CTX_new(hmac.get()) : nullptr);
    std::string digest = crypto.hash;
    const std::array parameters{
        ::OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest.data(), 0),
        ::OSSL_PARAM_construct_end()};
    const auto key = crypto.key->bytes();
    if (!mac_ || ::EVP_MAC_init(mac_.get(), as_unsigned(key), key.size(), parameters.data()) != 1) {
        return false;
    }
    protection_.hash = ::EVP_MAC_CTX_get_mac_size(mac_.get());
    // OpenSSL 3.0.0 to 3.0.2 start a new MAC only if they get the key again, which is slower.
    // Distributions backport fixes, so the version number does not tell.
    const std::array text{std::byte{1}};
    std::array<std::byte, EVP_MAX_MD_SIZE> first{};
    std::array<std::byte, EVP_MAX_MD_SIZE> second{};
    if (!try_to_sign(text, first) || !try_to_sign(text, second) || first != second) {
        ::ERR_clear_error();
        key_for_each_packet_ = crypto.key;
    }
    return try_to_sign(text, second) && first == second;
}

// The cipher takes as much of the start of the key as it needs.
bool KnetCipher::load_cipher(const KnetCrypto& crypto) {
    const std::unique_ptr<EVP_CIPHER, void (*)(EVP_CIPHER*)> cbc(
        ::EVP_CIPHER_fetch(nullptr, crypto.cipher.c_str(), nullptr), ::EVP_CIPHER_free);
    const std::array<unsigned char, EVP_MAX_IV_LENGTH> start{};
    const auto load = [&](auto& context, int encrypts) {
        context.reset(::EVP_CIPHER_CTX_new());
        return context &&
               ::EVP_CipherInit_ex2(context.get(), cbc.get(), as_unsigned(crypto.key->bytes()),
                                    start.data(), encrypts, nullptr) == 1 &&
               ::EVP_CIPHER_CTX_set_padding(context.get(), 0) == 1;
    };
    if (!cbc || ::EVP_CIPHER_get_mode(cbc.get()) != EVP_CIPH_CBC_MODE) {
        return false;
    }
    protection_.block = static_cast<std::size_t>(::EVP_CIPHER_get_block_size(cbc.get()));
    return load(encryption_, 1) && load(decryption_, 0);
}

bool KnetCipher::try_to_sign(std::span<const std::byte> text, std::span<std::byte> tag) {
    const auto key =
        key_for_each_packet_ ? key_for_each_packet_->bytes() : std::span<const std::byte>{};
    std::size_t written = 0;
    return ::EVP_MAC_init(mac_.get(), as_unsigned(key), key.size(), nullptr) == 1 &&
           ::EVP_MAC_update(mac_.get(), as_unsigned(text), text.size()) == 1 &&
           ::EVP_MAC_final(mac_.get(), as_unsigned(tag), &written, tag.size()) == 1 &&
           written == protection_.hash;
}

void KnetCipher::sign(std::span<const std::byte> text, std::span<std::byte> tag) {
    const bool done = try_to_sign(text, tag);
    TOTEM_CHECK(done);
}

void KnetCipher::fill_random(std::span<std::byte> block) {
    if (random_left_ < block.size()) {
        system_random().fill(random_);
        random_left_ = random_.size();
    }
    random_left_ -= block.size();
    copy_bytes(std::span(random_).subspan(random_left_, block.size()), block);
}

FrameRef KnetCipher::protect(std::span<const std::byte> head, std::span<const std::byte> body,
                             FramePool& pool) {
    const auto [block, hash] = protection_;
    const std::size_t plain = head.size() + body.size();
    const std::size_t padding = block != 0 ? block - plain % block : 0;
    FrameRef packet = pool.allocate(block + plain + padding + hash);
    const std::span<std::byte> text = packet.writable().first(packet.size() - hash);
    std::ranges::fill(copy_bytes(body, copy_bytes(head, text.subspan(block))),
                      static_cast<std::byte>(padding));
    if (block != 0) {
        fill_random(text.first(block));
        run_chain(encryption_.get(), text, text);
    }
    if (hash != 0) {
        sign(text, packet.writable().last(hash));
    }
    return packet;
}

FrameRef KnetCipher::open(std::span<const std::byte> datagram, FramePool& pool) {
    const auto [block, hash] = protection_;
    if (datagram.size() <= block + hash || (block != 0 && (datagram.size() - hash) % block != 0)) {
        return {};
    }
    const auto text = datagram.first(datagram.size() - hash);
    if (hash != 0) {
        std::array<std::byte, EVP_MAX_MD_SIZE> tag{};
        sign(text, tag);
        if (::CRYPTO_memcmp(tag.data(), datagram.last(hash).data(), hash) != 0) {
            return {};
        }
    }
    if (block == 0) {
        return pool.copy(text);
    }
    FrameRef plain = pool.allocate(text.size());
    run_chain(decryption_.get(), text, plain.writable());
    const auto padding = std::to_integer<std::size_t>(plain.bytes().back());
    if (padding == 0 || padding > block) {
        return {};
    }
    return plain.slice(block, plain.size() - block - padding);
}

}  // namespace totem::net
