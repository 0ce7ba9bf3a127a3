// A transfer over a line with a rate and a latency: the sizes of its pieces, and its speed.
#include <array>

#include <gtest/gtest.h>

#include "cfs/core/transfer/transfer_pacer.h"
#include "cfs/core/transfer/transfer_replies.h"
#include "tests/cfs/transfer_rig.h"

namespace cfs::testing {

namespace {

using namespace std::chrono_literals;
using totem::Duration;
using totem::Instant;

constexpr std::size_t kBacklogBytes = std::size_t{100} * 60'000;

Replica with_backlog() {
    Replica files;
    for (int i = 0; i < 100; ++i) {
        files.put("f" + std::to_string(i), std::string(kBacklogBytes / 100, 'x'));
        stored(files);
    }
    return files;
}

struct PacedTransfer {
    PacedTransfer() : pacer(TransferReceiver({kAsker, Life{5}, 1}, kDonor, own.snapshot())) {}

    // One round trip: each request that is due, and its reply.
    void exchange() {
        const auto requests = pacer.ask(now);
        ASSERT_FALSE(requests.empty());
        now += latency;
        std::size_t bytes = 0;
        for (const Message& request : requests) {
            const Message reply = replies.answer(request).value();
            bytes += reply.size();
            now += Duration{1ms} * static_cast<std::int64_t>(reply.size()) / bytes_per_ms;
            ASSERT_TRUE(pacer.take(now, reply).has_value());
        }
        bursts.push_back(bytes);
    }
    void finish() {
        while (!pacer.receiver().done() && !::testing::Test::HasFatalFailure()) {
            exchange();
        }
        expect_same(own.adopt(pacer.receiver().image()).value(), donor.state);
    }
    [[nodiscard]] Duration line_needs() const { return Duration{1ms} * 6'000'000 / bytes_per_ms; }

    Replica donor = with_backlog();
    State own;
    TransferReplies replies{TransferDonor(kDonor, transfer_snapshot(donor.state, 1))};
    TransferPacer pacer;
    std::int64_t bytes_per_ms = 250;
    Duration latency = 2ms;
    Instant now;
    std::vector<std::size_t> bursts;
};

TEST(TransferPacing, ASlowLineIsWellUsedAndNeverHoldsMoreThan20Ms) {
    for (const std::int64_t rate : {250, 1250}) {
        PacedTransfer transfer;
        transfer.bytes_per_ms = rate;
        transfer.finish();
        EXPECT_LE(std::ranges::max(transfer.bursts), static_cast<std::size_t>(20 * rate));
        EXPECT_LT(transfer.now - Instant{}, transfer.line_needs() * 5 / 4);
    }
}

TEST(TransferPacing, OnALongLineTheHistoryComesBesideTheTree) {
    PacedTransfer transfer;
    transfer.latency = 500ms;
    transfer.exchange();
    EXPECT_EQ(transfer.pacer.ask(transfer.now).size(), 2U);
}

TEST(TransferPacing, AFastLineGetsSeveralWholeRepliesAtOnce) {
    PacedTransfer transfer;
    transfer.bytes_per_ms = 125'000;
    transfer.finish();
    EXPECT_GT(std::ranges::max(transfer.bursts), 3 * kTransferDataMax);
    EXPECT_LT(transfer.bursts.size(), 25U);
}

TEST(TransferPacing, ALongLineIsNotTakenForASlowOne) {
    PacedTransfer transfer;
    transfer.bytes_per_ms = 1250;
    transfer.latency = 100ms;
    transfer.finish();
    EXPECT_LT(transfer.now - Instant{}, transfer.line_needs() * 5 / 2);
}

TEST(TransferPacing, TheWindowFollowsALineThatSlowsDown) {
    PacedTransfer transfer;
    transfer.bytes_per_ms = 125'000;
    for (int round = 0; round < 25; ++round) {
        transfer.bytes_per_ms = round < 12 ? transfer.bytes_per_ms : 250;
        transfer.exchange();
    }
    EXPECT_LE(transfer.bursts.back(), 5000U);
    transfer.finish();
}

TEST(TransferPacing, DelayByOtherTrafficDoesNotStarveIt) {
    PacedTransfer transfer;
    transfer.bytes_per_ms = 125'000;
    transfer.exchange();
    transfer.latency = 50ms;
    transfer.finish();
    EXPECT_LT(transfer.bursts.size(), 30U);
}

TEST(TransferPacing, TwoTransfersOnOneLineDoNotOutbidEachOther) {
    std::array<TransferWindow, 2> windows;
    for (int round = 0; round < 200; ++round) {
        const std::array loads{windows[0].bytes(), windows[1].bytes()};
        const auto bytes = static_cast<std::int64_t>(loads[0] + loads[1]);
        for (const std::size_t i : {0U, 1U}) {
            windows.at(i).overheard(loads.at(1 - i));
            windows.at(i).measured(round == 0 ? 2ms : 10ms + Duration{4us} * bytes, loads.at(i));
        }
        ASSERT_LT(bytes, 20'000);
    }
}

TEST(TransferPacing, OnlyTheFirstRequestIsRepeatedAndNoneIsAnsweredTwice) {
    PacedTransfer transfer;
    for (int round = 0; round < 3; ++round) {
        const auto requests = transfer.pacer.ask({});
        EXPECT_EQ(transfer.pacer.ask_again(), round == 0 ? requests : std::vector<Message>{});
        const Message reply = transfer.replies.answer(requests.at(0)).value();
        EXPECT_TRUE(transfer.replies.answer(requests.at(0)).value().empty());
        EXPECT_EQ(transfer.pacer.take({}, reply).value(), TransferReceiver::Taken::kTaken);
        EXPECT_EQ(transfer.pacer.take({}, reply).value(), TransferReceiver::Taken::kIgnored);
    }
}

TEST(TransferPacing, TheEstimateIsCloseOnceTheTreesAreCompared) {
    PacedTransfer transfer;
    EXPECT_EQ(transfer.pacer.total_bytes(), 0U);
    while (transfer.pacer.fetched_bytes() < kBacklogBytes / 20) {
        transfer.exchange();
    }
    const auto estimate = static_cast<double>(transfer.pacer.total_bytes());
    transfer.finish();
    EXPECT_EQ(transfer.pacer.total_bytes(), transfer.pacer.fetched_bytes());
    EXPECT_NEAR(estimate, static_cast<double>(transfer.pacer.fetched_bytes()), estimate / 100);
}

TEST(TransferPacing, PiecesThatCannotBeAreRefused) {
    const TransferHead head{{kAsker, Life{5}, 1}, kDonor, 2};
    const Message other = encode(TransferAsked{{head.id, kDonor, 3}, AskSnapshot{}});
    EXPECT_EQ(decode_piece(encode(Piece{head, 0, true, {}})).error(), DecodeError::kTooShort);
    EXPECT_EQ(decode_piece(encode(Piece{head, kTransferBytesMax, false, other})).error(),
              DecodeError::kTooLong);
    EXPECT_EQ(decode_piece_question(encode(PieceAsked{head, 1, 0})).error(),
              DecodeError::kBadRange);
    EXPECT_EQ(decode_piece_question(encode(PieceAsked{head, 0, 1, other})).error(),
              DecodeError::kBadIdentifier);
    EXPECT_EQ(decode_piece_question(encode(PieceAsked{head, 1, 1, other})).error(),
              DecodeError::kTrailingBytes);
}

}  // namespace

}  // namespace cfs::testing
