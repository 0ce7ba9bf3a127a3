// AES keys are replaced by volume.
#include "tests/totem/net/seal_fixture.h"

namespace totem::net::test {
namespace {

constexpr std::uint64_t kFramesPerKey = 8;

// Frames of the first release. Its random bytes counted up from 1 on node 1, from 101 on node 2.
// Each frame but the answer holds the text "old".
constexpr std::string_view kOldJoin =  // of node 2, counter 1
    "51530104b45bf09902000000010000000000000065666768696a6b6c6d6e6f7071727374"
    "d4ebcc71b435d3dbf68b6c53912c03c036732a";
constexpr std::string_view kOldAnswer =  // of node 2 to the challenge of node 1, counter 2
    "51530103b45bf09902000000020000000000000065666768696a6b6c6d6e6f7071727374"
    "79660ddb4d9feb61212018bce79e8dd3a236fd71144da08f5ad1eb77508718a9abeb8579"
    "4cc2119e62777a2019f1ea78932b2214";
constexpr std::string_view kOldLate =  // of node 2, AES, counter 20
    "51530105b45bf09902000000140000000000000065666768696a6b6c6d6e6f7071727374"
    "517d2fa19b17236b0933743415cc8a6c73b7c0";
constexpr std::string_view kOldAes =  // of node 1, counter 3
    "51530105b45bf0990100000003000000000000000102030405060708090a0b0c0d0e0f10"
    "7a8c3934f56b8b6c026562a3d749bdd9dff398";

Bytes from_hex(std::string_view hex) {
    Bytes bytes;
    for (std::size_t i = 0; i < hex.size(); i += 2) {
        const std::string digits(hex.substr(i, 2));
        bytes.push_back(static_cast<std::byte>(std::stoi(digits, nullptr, 16)));
    }
    return bytes;
}

class CountingRandom : public RandomSource {
  public:
    void fill(std::span<std::byte> out) override {
        std::ranges::generate(out, [this] { return std::byte{++last_}; });
    }

  private:
    std::uint8_t last_ = 0;
};

bool uses_aes(const Bytes& frame) { return (frame.at(3) & std::byte{4}) != std::byte{0}; }

// Whether node 1 sealed this frame to node 2 with that subkey; 0 is the session key.
bool sealed_with_subkey(Bytes frame, std::uint64_t subkey, std::uint64_t counter) {
    SessionSalt salt{};
    std::copy_n(frame.begin() + 20, salt.size(), salt.begin());
    SessionKey key;
    key.derive(keys().front(), kOne, salt, subkey);
    Bytes associated(frame.begin(), frame.begin() + kSealHeaderBytes);
    associated.push_back(std::byte{2});
    associated.resize(kSealHeaderBytes + 5);
    return key.decrypt({Suite::kAes256Gcm, counter, associated},
                       std::span(frame).subspan(kSealHeaderBytes));
}

class Subkeys : public ::testing::Test {
  protected:
    void SetUp() override {
        if (!available(Suite::kAes256Gcm)) {
            GTEST_SKIP() << "this processor has no AES";
        }
        restart(one_, counting_);
        restart(two_, system_random());
    }
    static void restart(Life& node, RandomSource& random) {
        node.seal = std::make_unique<PacketSeal>(
            PacketSeal::Config{.self = node.node, .frames_per_key = kFramesPerKey}, keys(),
            node.pool, random);
        node.seal->set_nodes(std::array{kOne, kTwo});
    }
    Life& one() { return one_; }
    Life& two() { return two_; }

  private:
    CountingRandom counting_;
    Life one_{kOne};
    Life two_{kTwo};
};

TEST_F(Subkeys, EachSealsALimitedNumberOfFramesAndNoFrameIsLost) {
    introduce(one(), two());  // counters 1 and 2
    std::vector<Bytes> frames;
    for (std::uint64_t counter = 3; counter < 100; ++counter) {
        frames.push_back(one().say(kTwo, "data"));
        const std::uint64_t subkey = counter / kFramesPerKey;
        EXPECT_TRUE(sealed_with_subkey(frames.back(), subkey, counter)) << counter;
        EXPECT_FALSE(sealed_with_subkey(frames.back(), subkey - 1, counter)) << counter;
    }
    for (std::size_t i = 0; i < frames.size(); ++i) {
        // There are 97, a prime, so this is each frame once.
        EXPECT_EQ(two().verdict(frames.at(i * 10 % frames.size())), Verdict::kAccepted);
    }
    for (const Bytes& frame : frames) {
        EXPECT_EQ(two().verdict(frame), Verdict::kReplayed);
    }
    EXPECT_EQ(two().events.size(), 1U);
}

TEST_F(Subkeys, FollowRestartsAndAChangeOfTheClusterKey) {
    const auto send_until_second_subkey = [&] {
        introduce(one(), two());
        for (std::uint64_t i = 0; i < kFramesPerKey; ++i) {
            EXPECT_EQ(two().verdict(one().say(kTwo, "data")), Verdict::kAccepted);
        }
    };
    send_until_second_subkey();
    restart(one(), system_random());
    send_until_second_subkey();
    two().seal->set_keys(keys({7, 8}));
    one().seal->set_keys(keys({8, 7}));
    EXPECT_EQ(two().verdict(one().say(kTwo, "data")), Verdict::kAccepted);
    one().seal->set_keys(keys());
    restart(two(), system_random());
    send_until_second_subkey();
}

TEST_F(Subkeys, FramesUnderTheFirstKeyKeepTheirBytes) {
    EXPECT_EQ(one().verdict(from_hex(kOldJoin)), Verdict::kUnproven);
    EXPECT_EQ(one().verdict(from_hex(kOldAnswer)), Verdict::kHandshake);
    EXPECT_EQ(bytes_of(one().hear(from_hex(kOldLate)).frame), bytes_of("old"));

    EXPECT_EQ(one().say(kTwo, "old"), from_hex(kOldAes));

    introduce(two(), one());
    const Bytes frame = one().say(kTwo, "new");
    EXPECT_TRUE(uses_aes(frame));
    EXPECT_EQ(two().verdict(frame), Verdict::kAccepted);
    EXPECT_EQ(one().reported(SealEvent::Kind::kDuplicateId), 0U);
}

}  // namespace
}  // namespace totem::net::test
