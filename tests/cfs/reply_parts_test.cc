#include "cfs/api/reply_parts.h"

#include <array>
#include <bit>
#include <cerrno>
#include <string>

#include <gtest/gtest.h>

namespace cfs::api {
namespace {

constexpr ReplyParts::ConnectionId kFetcher{1};

std::string index_payload(std::uint32_t index) {
    const auto bytes = std::bit_cast<std::array<char, sizeof index>>(index);
    return {bytes.begin(), bytes.end()};
}

TEST(ReplyParts, AddUpToTheReplyAtEverySize) {
    const std::string text = "0123456789abc";
    ReplyParts parts;
    for (std::size_t size = 0; size <= text.size(); ++size) {
        ReplyPart part = parts.first(kFetcher, {0, text.substr(0, size)}, 4);
        std::string whole = part.reply.data;
        for (std::uint32_t index = 1; !part.last; ++index) {
            ASSERT_EQ(part.reply.data.size(), 4U);
            part = parts.next(kFetcher, index_payload(index));
            ASSERT_EQ(part.index, index);
            ASSERT_FALSE(part.reply.data.empty());
            whole += part.reply.data;
        }
        EXPECT_EQ(whole, text.substr(0, size));
        EXPECT_EQ(parts.bytes(), 0U);
    }
}

TEST(ReplyParts, AWrongRequestEndsTheReply) {
    ReplyParts parts;
    for (const std::string& payload :
         {index_payload(0), index_payload(2), index_payload(1) + 'x', std::string()}) {
        ASSERT_FALSE(parts.first(kFetcher, {0, "0123456789"}, 4).last);
        const ReplyPart refusal = parts.next(kFetcher, payload);
        EXPECT_EQ(refusal.reply.error, EINVAL);
        EXPECT_TRUE(refusal.last);
        EXPECT_EQ(parts.next(kFetcher, index_payload(1)).reply.error, EINVAL);
        EXPECT_EQ(parts.bytes(), 0U);
    }
}

TEST(ReplyParts, ClientsThatNeverFetchGiveWayToOneThatDoes) {
    const Reply large{0, std::string(ReplyParts::kBytesMax / 8, 'x')};
    ReplyParts parts;
    ASSERT_FALSE(parts.first(kFetcher, large, 10).last);
    for (std::uint32_t round = 1; round <= 20; ++round) {
        ASSERT_FALSE(parts.first(ReplyParts::ConnectionId{1 + round}, large, 10).last);
        ASSERT_LE(parts.bytes(), ReplyParts::kBytesMax);
        ASSERT_EQ(parts.next(kFetcher, index_payload(round)).reply.error, 0);
    }
    EXPECT_EQ(parts.next(ReplyParts::ConnectionId{2}, index_payload(1)).reply.error, EINVAL);
    EXPECT_EQ(parts.next(ReplyParts::ConnectionId{21}, index_payload(1)).reply.error, 0);
}

}  // namespace
}  // namespace cfs::api
