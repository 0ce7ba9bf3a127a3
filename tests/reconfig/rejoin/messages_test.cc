// The bytes of the messages about corosync.conf, and what other programs make of them.
#include "reconfig/rejoin/messages.h"

#include <gtest/gtest.h>

#include "totem/core/codec.h"

namespace reconfig::rejoin {
namespace {

std::vector<Message> samples() {
    return {{NodeId{3}, 77, Query{1, 2, std::string(kNameMax, 'n')}},
            {NodeId{1}, 78, Status{5, Listing::kOtherName, 900}},
            {NodeId{3}, 79, PieceRequest{4, 384, "pve3"}},
            {NodeId{1}, 80, Piece{4, 384, std::string(kPieceMax, '\xff')}}};
}

std::vector<Message> with_standings() {
    Standing standing{{5, 6}, {4, 3}, 7, 4, Quorum::kOverride, true, false, Refusal::kInReturn};
    for (std::uint32_t id = 1; id <= totem::kProcessorsMax; ++id) {
        standing.listed.push_back(NodeId{id});
    }
    standing.members = {NodeId{2}, NodeId{9}};
    standing.forced = standing.keeper = true;
    standing.forks.assign(kForksMax, {4, 8});
    standing.outvoted = {NodeId{3}};
    standing.device = DeviceUse::kNeeded;
    standing.outlasted = {NodeId{3}, NodeId{4}};
    standing.contest = Contest::kOpen;
    std::vector<Message> messages = samples();
    std::get<Query>(messages[0].body).standing = standing;
    std::get<Status>(messages[1].body).standing = standing;
    return messages;
}

TEST(RejoinMessages, TellOfALostEditAfterTheContest) {
    Message message = with_standings().at(1);
    const auto older = encode(message);
    std::get<Status>(message.body).standing.lost_edit = 0x0102030405060709;
    const auto bytes = encode(message);
    EXPECT_TRUE(std::ranges::equal(std::span(bytes).first(older.size()), older));
    EXPECT_EQ(decode(bytes), message);
    EXPECT_EQ(decode(std::span(bytes).first(bytes.size() - 1)), decode(older));
}

TEST(RejoinMessages, SurviveEncodingAndTrailingBytes) {
    for (const Message& message : with_standings()) {
        auto bytes = encode(message);
        EXPECT_EQ(decode(bytes), message);
        bytes.push_back(std::byte{1});
        EXPECT_EQ(decode(bytes), message);
    }
}

TEST(RejoinMessages, AreRefusedWhenCutShort) {
    auto messages = samples();
    const auto more = with_standings();
    messages.insert(messages.end(), more.begin(), more.end());
    for (const Message& message : messages) {
        const auto bytes = encode(message);
        for (std::size_t size = 0; size < bytes.size(); ++size) {
            EXPECT_FALSE(decode(std::span(bytes).first(size))) << size;
        }
    }
}

TEST(RejoinMessages, AreRefusedBeyondTheirLimits) {
    EXPECT_FALSE(decode(encode({NodeId{3}, 0, Query{1, 2, std::string(kNameMax + 1, 'n')}})));
    EXPECT_FALSE(decode(encode({NodeId{3}, 0, Piece{1, 2, std::string(kPieceMax + 1, 'n')}})));
    for (const std::size_t format_or_type : {0U, 1U}) {
        auto bytes = encode(samples().front());
        bytes.at(format_or_type) = std::byte{4};
        EXPECT_FALSE(decode(bytes));
    }
}

TEST(RejoinMessages, WithoutSecauthAreAHoldCancelOfNoRing) {
    const auto message = encode(samples().front());
    const auto frame = wrap_plain(NodeId{3}, message);
    const auto as_ring_frame = totem::decode_hold_cancel(frame);
    ASSERT_TRUE(as_ring_frame);
    EXPECT_EQ(as_ring_frame->from, NodeId{3});
    EXPECT_EQ(as_ring_frame->ring, totem::RingId{});
    EXPECT_TRUE(std::ranges::equal(unwrap_plain(frame), message));

    auto of_a_ring = frame;
    of_a_ring.at(totem::kFrameHeaderBytes) = std::byte{1};
    EXPECT_TRUE(unwrap_plain(of_a_ring).empty());
}

TEST(RejoinMessages, AStandingThatListsANodeTwiceIsRefused) {
    Standing standing;
    standing.listed = standing.members = {NodeId{1}, NodeId{2}, NodeId{2}};
    EXPECT_EQ(decode(encode({NodeId{2}, 1, Query{1, 2, "pve2", standing}})), std::nullopt);
}

}  // namespace
}  // namespace reconfig::rejoin
