// Fragments and copies from one peer.
#include "totem/knet/inbound.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "tests/totem/knet/pair.h"

namespace knet_test {
namespace {

class Fragments : public testing::Test {
  protected:
    // Piece `index` of `frame`, which has three.
    FrameRef add(std::uint16_t number, std::uint8_t index, LinkId link = {}) {
        const std::size_t offset = std::size_t{1000} * (index - 1U);
        return inbound.add(now, link, {.number = number, .count = 3, .index = index},
                           frame.slice(offset, std::min<std::size_t>(1000, 2500 - offset)), pool);
    }
    bool takes_whole(std::uint16_t number) {
        return !inbound.add(now, {}, {.number = number}, frame, pool).empty();
    }

    totem::FramePool pool;
    FrameRef frame = message(pool, 2500);
    knet::Inbound inbound;
    Instant now{1s};
};

TEST_F(Fragments, AreJoinedInAnyOrderAndOnlyOnce) {
    std::array<std::uint8_t, 3> order{1, 2, 3};
    std::uint16_t number = 0;
    do {
        EXPECT_TRUE(add(++number, order[0]).empty());
        EXPECT_TRUE(add(number, order[0]).empty());
        EXPECT_TRUE(add(number, order[1]).empty());
        EXPECT_TRUE(std::ranges::equal(add(number, order[2]).bytes(), frame.bytes()));
        for (const std::uint8_t index : order) {
            EXPECT_TRUE(add(number, index, LinkId{1}).empty());
        }
    } while (std::ranges::next_permutation(order).found);
}

TEST_F(Fragments, OfAnEarlierFrameWithTheSameNumberAreNeverUsed) {
    add(7, 1);
    add(7, 2);
    EXPECT_TRUE(add(7, 3, LinkId{1}).empty());
    inbound.advance({}, 8198);
    EXPECT_TRUE(add(7, 3).empty());
    add(7, 2);
    now += knet::Inbound::kForgetAfter;
    EXPECT_TRUE(add(7, 1).empty());
}

TEST_F(Fragments, ThatDisagreeOrExceedAFrameAreDropped) {
    const FrameRef large = message(pool, 40000);
    const auto piece = [&](std::uint16_t number, std::uint8_t count, std::uint8_t index,
                           std::size_t size) {
        return inbound.add(now, {}, {.number = number, .count = count, .index = index},
                           large.slice(0, size), pool);
    };
    piece(1, 3, 1, 1000);
    piece(1, 3, 2, 1001);
    EXPECT_TRUE(piece(1, 3, 3, 10).empty());
    piece(2, 2, 1, 1000);
    EXPECT_TRUE(piece(2, 2, 2, 1001).empty());
    piece(3, 2, 1, 40000);
    EXPECT_TRUE(piece(3, 2, 2, 25537).empty());
    piece(4, 2, 1, 40000);
    EXPECT_EQ(piece(4, 2, 2, 25536).size(), 65536U);
    EXPECT_TRUE(piece(5, 255, 254, 40000).empty());
}

TEST_F(Fragments, KeepABoundedNumberOfBuffers) {
    for (std::uint16_t number = 1; number < 3000; ++number) {
        add(number, 1);
    }
    EXPECT_EQ(pool.live(), 1 + knet::Inbound::kPartialsMax);
    add(2999, 2);
    EXPECT_FALSE(add(2999, 3).empty());
}

TEST_F(Fragments, CopiesAreDroppedAcrossSeveralWraps) {
    for (std::uint32_t count = 1; count < 200'000; ++count) {
        const auto number = static_cast<std::uint16_t>(count);
        ASSERT_TRUE(takes_whole(number)) << count;
        ASSERT_TRUE(count <= 4000 || !takes_whole(static_cast<std::uint16_t>(number - 4000)));
    }
}

TEST(Packets, ShortUnknownAndImpossibleOnesAreRefused) {
    const auto bytes_of = [](const knet::Header& header) {
        const knet::Packet packet = knet::encode(header);
        std::vector bytes(packet.header().begin(), packet.header().end());
        bytes.resize(bytes.size() + (packet.head_size == knet::kDataHeadBytes ? 1 : 0));
        return bytes;
    };
    for (const knet::Header& header : {knet::Header{NodeId{258}, knet::Data{}},
                                       {NodeId{258}, knet::Ping{}},
                                       {NodeId{258}, knet::Probe{}}}) {
        auto bytes = bytes_of(header);
        EXPECT_EQ(knet::decode(bytes).value_or(knet::Header{}).sender, NodeId{258});
        EXPECT_FALSE(knet::decode(std::span(bytes).first(bytes.size() - 1)));
        bytes[0] = std::byte{2};
        EXPECT_FALSE(knet::decode(bytes));
    }
    EXPECT_FALSE(knet::decode(bytes_of({NodeId{1}, knet::Data{.count = 0}})));
    EXPECT_FALSE(knet::decode(bytes_of({NodeId{1}, knet::Data{.count = 2, .index = 0}})));
    EXPECT_FALSE(knet::decode(bytes_of({NodeId{1}, knet::Data{.count = 2, .index = 3}})));
}

}  // namespace
}  // namespace knet_test
