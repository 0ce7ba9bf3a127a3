// The size of a rider depends on the sizes of its messages, and not on what clients put into them.
#include "totem/group/packed_headers.h"

#include <algorithm>
#include <array>
#include <vector>

#include <gtest/gtest.h>

#include "totem/core/copy_bytes.h"
#include "totem/group/messages.h"
#include "totem/group/packer.h"

namespace totem::group::packed_headers_test {
namespace {

using Payload = std::vector<std::byte>;
using Sizes = std::vector<std::size_t>;

// The numbers of reference/wire-format.md.
struct Kind {
    std::uint16_t service = 0;
    std::uint16_t function = 0;
    std::size_t header_bytes = 0;
};
constexpr Kind kMessage{2, 3, 184};
constexpr Kind kPartialMessage{2, 6, 200};
constexpr Kind kOtherService{0, 3, kServiceHeaderBytes};

// Also checks that the frame comes back.
std::size_t rider_size(FramePool& pool, Bytes data) {
    OrfToken token;
    token.from = NodeId{1};
    token.seq = {1};
    token.ring = {NodeId{1}, 4};
    const DataHeader header{
        .from = NodeId{1}, .system_from = NodeId{1}, .seq = {1}, .ring = token.ring};
    FrameRef frame = pool.allocate(kDataHeaderBytes + data.size());
    encode_data_header(header, frame.writable().first<kDataHeaderBytes>());
    copy_bytes(data, frame.writable().subspan(kDataHeaderBytes));
    const std::array riders{link::make_rider(pool, header, frame, packed_headers)};
    std::vector<link::Rider> back;
    decode_riders(pool, encode_riders(pool, encode(pool, token).bytes(), riders), token, back);
    EXPECT_TRUE(back.size() == 1 && std::ranges::equal(back.front().frame.bytes(), frame.bytes()));
    return riders.front().packed.size();
}

// Of the frames that three messages with this payload are packed into.
Sizes rider_sizes(const Kind& kind, const Payload& payload) {
    FramePool pool;
    Packer packer(pool, link::kRiderBytesMax - kDataHeaderBytes);
    const auto head =
        encode_services_head({kind.service, kind.function,
                              static_cast<std::uint32_t>(kind.header_bytes + payload.size())});
    const Payload rest_of_header(kind.header_bytes - kServiceHeaderBytes);
    const std::array<Bytes, 2> parts{rest_of_header, payload};
    for (int i = 0; i < 3; ++i) {
        EXPECT_TRUE(packer.push(packer.active(), Guarantee::kAgreed, {head, parts}));
    }
    Sizes sizes;
    while (packer.backlog() != 0) {
        sizes.push_back(rider_size(pool, packer.take().frame.bytes().subspan(kDataHeaderBytes)));
    }
    return sizes;
}

TEST(PackedHeaders, ARidersSizeTellsNothingOfThePayload) {
    for (const Kind& kind : {kMessage, kPartialMessage, kOtherService}) {
        for (std::size_t size = 0; size < 2100; size += 7) {
            ASSERT_EQ(rider_sizes(kind, Payload(size)),
                      rider_sizes(kind, Payload(size, std::byte{0xFF})))
                << "function " << kind.function << ", " << size << " bytes";
        }
    }
}

// Wherever the message is cut, one of these payloads makes the next fragment begin like a message.
TEST(PackedHeaders, APayloadThatLooksLikeAHeaderIsNone) {
    const Payload zeros(1200);
    const auto head = encode_services_head({kMessage.service, kMessage.function, 300});
    for (std::size_t at = 0; at + head.size() <= zeros.size(); ++at) {
        Payload payload = zeros;
        copy_bytes(head, std::span(payload).subspan(at));
        ASSERT_EQ(rider_sizes(kMessage, payload), rider_sizes(kMessage, zeros)) << at;
    }
}

TEST(PackedHeaders, TheirPaddingDoesNotTravel) {
    const Sizes sizes = rider_sizes(kMessage, Payload(40));
    ASSERT_EQ(sizes.size(), 1U);
    EXPECT_LT(sizes.front(), 3 * 80U) << "each message has 229 bytes";
}

}  // namespace
}  // namespace totem::group::packed_headers_test
