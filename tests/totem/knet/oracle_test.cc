// Our transport against a real libknet, on the loopback of a network namespace of our own.
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <malloc.h>
#include <sys/socket.h>

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include "tests/totem/knet/pair.h"
#include "tests/totem/net/cable.h"
#include "totem/config/knet_core.h"
#include "totem/net/knet_transport.h"

extern "C" {
#include <libknet.h>
}

namespace knet_test {
namespace {

namespace net = totem::net;

constexpr std::uint16_t kPort = 5405;

net::IpAddress address_of(unsigned node) {
    return {net::IpAddress::Family::kV4, {127, 0, 0, static_cast<std::uint8_t>(node)}, 0};
}

net::KnetCrypto crypto_of(const std::string& cipher, const std::string& hash) {
    auto key = std::make_shared<net::SecretBytes>(256);
    std::ranges::generate(key->bytes(),
                          [n = 0]() mutable { return static_cast<std::byte>(n += 7); });
    return {{}, "", cipher, hash, hash != "none" ? key : nullptr};
}

std::shared_ptr<net::KnetCipher> cipher_of(const net::KnetCrypto& crypto) {
    return std::make_shared<net::KnetCipher>(net::KnetCipher::make(crypto).value());
}

// Node 1 is ours, and node 2 is libknet.
class Libknet : public testing::Test, public net::LinkListener {
  protected:
    void SetUp() override {
        if (!net::test::Cable::instance().ready()) {
            GTEST_SKIP() << "network namespaces cannot be made here";
        }
        ASSERT_TRUE(net::test::run("ip link set lo mtu 1500"));
        ours.use_keys(cipher_of({}), nullptr);
        configure(0, 0);
        theirs = ::knet_handle_new_ex(2, 0, KNET_LOG_ERR, 0);
        ASSERT_NE(theirs, nullptr);
        auto from = net::to_socket_address(address_of(2), kPort);
        auto to = net::to_socket_address(address_of(1), kPort);
        std::int8_t channel = 0;
        const auto ignore = [](void*, int, std::int8_t, std::uint8_t, int, int) {};
        ASSERT_TRUE(::knet_handle_enable_sock_notify(theirs, nullptr, ignore) == 0 &&
                    ::knet_handle_add_datafd(theirs, &socket, &channel) == 0 &&
                    ::knet_host_add(theirs, 1) == 0 &&
                    ::knet_link_set_config(theirs, 1, 0, KNET_TRANSPORT_UDP, &from.storage,
                                           &to.storage, 0) == 0 &&
                    ::knet_link_set_ping_timers(theirs, 1, 0, 200, 60000, 2048) == 0 &&
                    ::knet_link_set_pong_count(theirs, 1, 0, 1) == 0 &&
                    ::knet_link_set_enable(theirs, 1, 0, 1) == 0 &&
                    ::knet_handle_setfwd(theirs, 1) == 0);
        ASSERT_TRUE(wait([this] { return their_link().connected != 0 && our_link().mtu != 0; }));
    }
    void TearDown() override {
        if (theirs == nullptr) {
            return;
        }
        ::knet_link_set_enable(theirs, 1, 0, 0);
        ::knet_link_clear_config(theirs, 1, 0);
        ::knet_host_remove(theirs, 1);
        EXPECT_EQ(::knet_handle_free(theirs), 0);
    }
    void on_frames(std::span<totem::Received> frames) override { received = frames.back().frame; }
    void on_link_change(LinkId /*link*/, bool /*up*/) override {}

    void configure(std::uint8_t compression, int level) {
        net::KnetTransport::Settings settings;
        net::LinkConfig& link = settings.links.emplace_back();
        link.self = settings.core.self = NodeId{1};
        link.local = address_of(1);
        link.peers = {{NodeId{2}, address_of(2)}};
        settings.core.nodes = {NodeId{1}, NodeId{2}};
        settings.core.links = {{.ping_interval = 200ms, .ping_timeout = 60s}};
        settings.core.compression = compression;
        settings.compression_level = level;
        ASSERT_TRUE(ours.configure(settings, *this));
    }
    void set_crypto(const std::string& model, const net::KnetCrypto& crypto) {
        knet_handle_crypto_cfg config{};
        model.copy(config.crypto_model, model.size());
        crypto.cipher.copy(config.crypto_cipher_type, crypto.cipher.size());
        crypto.hash.copy(config.crypto_hash_type, crypto.hash.size());
        std::memcpy(config.private_key, crypto.key->bytes().data(), 256);
        config.private_key_len = 256;
        slot = slot == 1 ? 2 : 1;
        ASSERT_TRUE(::knet_handle_crypto_set_config(theirs, &config, slot) == 0 &&
                    ::knet_handle_crypto_use_config(theirs, slot) == 0 &&
                    ::knet_handle_crypto_rx_clear_traffic(
                        theirs, KNET_CRYPTO_RX_DISALLOW_CLEAR_TRAFFIC) == 0);
        ours.use_keys(cipher_of(crypto), nullptr);
    }
    [[nodiscard]] knet_link_status their_link() const {
        knet_link_status status{};
        ::knet_link_get_status(theirs, 1, 0, &status, sizeof status);
        return status;
    }
    [[nodiscard]] const knet::Link& our_link() const {
        return ours.port()->peers().front().links().front();
    }
    bool wait(const std::function<bool()>& done) {
        const auto end = std::chrono::steady_clock::now() + 30s;
        while (!done()) {
            if (std::chrono::steady_clock::now() > end) {
                return false;
            }
            io.restart();
            io.run_one_for(1ms);
        }
        return true;
    }
    // Frames are repeated. libknet takes none for a moment after its link has come up.
    void exchange(std::size_t size) {
        const FrameRef frame = message(pool, size, ++seq);
        std::vector<std::byte> buffer(knet::kFrameBytesMax);
        int polls = 0;
        EXPECT_TRUE(wait([&] {
            if (polls++ % 100 == 0) {
                ours.queue({.link = totem::kLinkByPings, .to = NodeId{2}, .body = frame});
                ours.flush();
            }
            const ssize_t got = ::recv(socket, buffer.data(), buffer.size(), MSG_DONTWAIT);
            return got > 0 &&
                   std::ranges::equal(std::span(buffer).first(static_cast<std::size_t>(got)),
                                      frame.bytes());
        })) << "to libknet: "
            << size;
        polls = 0;
        EXPECT_TRUE(wait([&] {
            if (polls++ % 100 == 0) {
                EXPECT_TRUE(::send(socket, frame.bytes().data(), size, 0) > 0 || errno == EAGAIN);
            }
            return std::ranges::equal(received.bytes(), frame.bytes());
        })) << "from libknet: "
            << size;
    }
    void exchange_all_sizes() {
        for (const std::size_t size : {45U, 49U, 50U, 51U, 1409U, 1410U, 30000U, 65536U}) {
            exchange(size);
        }
    }
    void exchange_with_every_hash(const std::string& model, const char* cipher) {
        for (const char* hash : {"md5", "sha1", "sha256", "sha384", "sha512"}) {
            SCOPED_TRACE(model + '/' + cipher + '/' + hash);
            set_crypto(model, crypto_of(cipher, hash));
            EXPECT_EQ(ours.port()->config().protection,
                      totem::config::knet_protection(cipher, hash));
            exchange_all_sizes();
            ASSERT_FALSE(HasFailure());
        }
    }

    boost::asio::io_context io;
    totem::FramePool pool;
    net::ReadySet ready{io};
    net::Networks networks{io, ready, pool};
    net::KnetTransport ours{io, networks, pool, [](const net::KnetLogLine&) {}};
    knet_handle_t theirs = nullptr;
    int socket = 0;
    std::uint8_t slot = 0;
    std::uint32_t seq = 0;
    FrameRef received;
};

TEST_F(Libknet, ReadsAndWritesEveryCipherAndHash) {
    exchange_all_sizes();
    for (const char* model : {"nss", "openssl"}) {
        for (const char* cipher : {"none", "aes128", "aes192", "aes256"}) {
            exchange_with_every_hash(model, cipher);
            ASSERT_FALSE(HasFailure());
        }
    }
}

TEST_F(Libknet, ReadsAndWritesEveryCompressionModel) {
    // Filling the 674 MB that lzma reserves for each frame would take seconds (CMakeLists.txt).
    ::mallopt(M_PERTURB, 0);  // NOLINT(concurrency-mt-unsafe)
    set_crypto("nss", crypto_of("aes256", "sha256"));
    using Model = std::pair<std::string, int>;
    for (const auto& [name, level] : {Model{"zlib", 0},
                                      {"zlib", 9},
                                      {"lz4", 0},
                                      {"lz4hc", 9},
                                      {"lzo2", 0},
                                      {"lzo2", 11},
                                      {"lzo2", 12},
                                      {"lzo2", 15},
                                      {"lzo2", 999},
                                      {"lzma", 0},
                                      {"lzma", 9},
                                      {"bzip2", 1},
                                      {"bzip2", 9},
                                      {"zstd", 0},
                                      {"zstd", 19}}) {
        SCOPED_TRACE(name + ' ' + std::to_string(level));
        knet_handle_compress_cfg config{};
        name.copy(config.compress_model, name.size());
        config.compress_level = level;
        ASSERT_EQ(::knet_handle_compress(theirs, &config), 0);
        configure(net::KnetCompression::number_of(name).value_or(0), level);
        ours.clear_counters();
        exchange(30000);
        exchange(65536);
        EXPECT_GE(ours.counters().compressed.packets, 2U);
        EXPECT_GE(ours.counters().decompressed.packets, 2U);
        ASSERT_FALSE(HasFailure());
    }
}

TEST_F(Libknet, BothFindTheSameMtuAndKeepTalkingThroughWraps) {
    set_crypto("openssl", crypto_of("aes256", "sha256"));
    EXPECT_TRUE(wait([this] {
        return their_link().mtu == 1397 &&
               ours.port()->peers().front().payload(0, our_link().mtu) == 1397;
    })) << their_link().mtu;
    // libknet gets none of these frames, but only the pings that announce their numbers.
    for (int round = 0; round < 20; ++round) {
        for (int count = 0; count < 9000; ++count) {
            ours.send_to({}, address_of(3), message(pool, 50).bytes());
        }
        exchange(3000);
    }
}

TEST(KnetCipher, RefusesEveryChangedBitEveryCutAndAnotherKey) {
    totem::FramePool pool;
    const FrameRef plain = message(pool, 50);
    for (const char* name : {"aes256", "none"}) {
        const auto cipher = cipher_of(crypto_of(name, "sha1"));
        FrameRef packet = cipher->protect({}, plain.bytes(), pool);
        for (std::size_t bit = 0; bit < 8 * packet.size(); ++bit) {
            packet.writable()[bit / 8] ^= static_cast<std::byte>(1U << bit % 8);
            EXPECT_TRUE(cipher->open(packet.bytes(), pool).empty());
            packet.writable()[bit / 8] ^= static_cast<std::byte>(1U << bit % 8);
            EXPECT_TRUE(cipher->open(packet.bytes().first(bit / 8), pool).empty());
        }
        EXPECT_TRUE(std::ranges::equal(cipher->open(packet.bytes(), pool).bytes(), plain.bytes()));
        net::KnetCrypto other = crypto_of(name, "sha1");
        other.key = std::make_shared<net::SecretBytes>(256);
        EXPECT_TRUE(cipher_of(other)->open(packet.bytes(), pool).empty());
    }
}

TEST(KnetCipher, TwoRunsWithOneKeyShareNoIv) {
    totem::FramePool pool;
    const FrameRef plain = message(pool, 50);
    const auto first_iv = [&] {
        return cipher_of(crypto_of("aes256", "sha256"))
            ->protect({}, plain.bytes(), pool)
            .slice(0, 16);
    };
    EXPECT_FALSE(std::ranges::equal(first_iv().bytes(), first_iv().bytes()));
}

TEST(KnetCompression, RefusesWhatIsDamagedOrLargerThanAFrame) {
    totem::FramePool pool;
    net::KnetCompression compression(pool);
    const std::vector<std::byte> zeros(knet::kFrameBytesMax);
    for (std::uint8_t model = 1; model <= 7; ++model) {
        compression.use(model, 0);
        const FrameRef small = compression.compress(zeros);
        EXPECT_EQ(compression.decompress(model, small.bytes()).size(), zeros.size());
        EXPECT_TRUE(compression.decompress(model, small.bytes().first(small.size() - 2)).empty());
        EXPECT_TRUE(compression.decompress(8, small.bytes()).empty());
    }
    // zstd reads frames that follow each other as one.
    const FrameRef once = compression.compress(zeros);
    std::vector twice(once.bytes().begin(), once.bytes().end());
    twice.insert(twice.end(), once.bytes().begin(), once.bytes().end());
    EXPECT_TRUE(compression.decompress(7, twice).empty());
}

}  // namespace
}  // namespace knet_test
