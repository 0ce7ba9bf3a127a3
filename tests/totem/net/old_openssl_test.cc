// In OpenSSL 3.0.0 to 3.0.2, EVP_MAC_init() without a key succeeds and resets nothing. This program
// replaces that function, to imitate them.
#include <algorithm>
#include <array>
#include <dlfcn.h>
#include <memory>
#include <openssl/evp.h>

#include <gtest/gtest.h>

#include "totem/net/knet_crypto.h"

namespace {

struct Library {
    bool old = false;
    int keys_given = 0;
};

Library& library() {
    static Library state;
    return state;
}

}  // namespace

extern "C" int EVP_MAC_init(EVP_MAC_CTX* ctx, const unsigned char* key, size_t keylen,
                            const OSSL_PARAM* params) {
    library().keys_given += key != nullptr ? 1 : 0;
    if (library().old && key == nullptr) {
        return 1;
    }
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): dlsym() has no other way
    const auto real = reinterpret_cast<decltype(&EVP_MAC_init)>(::dlsym(RTLD_NEXT, "EVP_MAC_init"));
    return real(ctx, key, keylen, params);
}

namespace totem::net {
namespace {

constexpr std::array kText{std::byte{1}, std::byte{2}, std::byte{3}};

KnetCipher make_cipher(const char* cipher, const char* hash) {
    const auto key = std::make_shared<SecretBytes>(256);
    std::ranges::fill(key->bytes(), std::byte{7});
    return KnetCipher::make({{}, "", cipher, hash, key}).value();
}

// Each packet is opened by a new cipher, whose first MAC is right with any release.
void expect_packets_pass(const char* name, const char* hash) {
    FramePool pool;
    KnetCipher cipher = make_cipher(name, hash);
    for (int count = 0; count < 3; ++count) {
        const FrameRef sent = cipher.protect({}, kText, pool);
        EXPECT_TRUE(
            std::ranges::equal(make_cipher(name, hash).open(sent.bytes(), pool).bytes(), kText));
        const FrameRef answer = make_cipher(name, hash).protect({}, kText, pool);
        EXPECT_TRUE(cipher.open(answer.bytes().subspan(0, answer.size() - 1), pool).empty());
        EXPECT_TRUE(std::ranges::equal(cipher.open(answer.bytes(), pool).bytes(), kText));
    }
}

TEST(OldOpenSsl, SignsAndOpensEveryPacket) {
    library().old = true;
    for (const char* hash : {"md5", "sha1", "sha256", "sha384", "sha512"}) {
        SCOPED_TRACE(hash);
        expect_packets_pass("aes256", hash);
        expect_packets_pass("none", hash);
    }
}

TEST(OldOpenSsl, ANewerOneGetsTheKeyOnlyOnce) {
    if (::OpenSSL_version_num() < 0x30000030) {
        GTEST_SKIP() << "this machine has an old one";
    }
    library() = {};
    FramePool pool;
    KnetCipher cipher = make_cipher("aes256", "sha256");
    EXPECT_FALSE(cipher.open(cipher.protect({}, kText, pool).bytes(), pool).empty());
    EXPECT_EQ(library().keys_given, 1);
}

}  // namespace
}  // namespace totem::net
