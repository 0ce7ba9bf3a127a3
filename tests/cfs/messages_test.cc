// What replicas say to each other, as bytes; who may decide; which turns are ordered and durable.
#include "cfs/core/replica/messages.h"

#include <gtest/gtest.h>

#include "cfs/core/replica/promise_record.h"
#include "cfs/core/replica/replica_turns.h"
#include "cfs/core/tree/fields.h"
#include "tests/cfs/cluster.h"
#include "tests/cfs/replica.h"

namespace {

using namespace std::chrono_literals;
using cfs::DecodeError;
using cfs::EpochName;
using cfs::Message;
using cfs::Progress;
using cfs::Turns;
using cfs::Voting;
using totem::NodeId;

cfs::Point point(std::uint64_t epoch, std::uint64_t index) {
    return {{epoch, index}, {{1, 2, 3, 4}}};
}

std::vector<Message> one_of_each(const std::vector<std::byte>& payload) {
    const Voting three = cfs::testing::equal_votes({1, 2, 3});
    cfs::EarlierVotes votes({2, three, {three}}, {{2, three, {three}}});
    votes.add(5, cfs::testing::equal_votes({2, 3, 4}));
    cfs::Lineage lineage;
    lineage.add({EpochName{3}, cfs::kFirstSuccession, cfs::VotingName{5}, three}, {2, 3}, true);
    lineage.add({EpochName{5}, {}, cfs::VotingName{5}, three}, {3, 4}, true);
    lineage.changes = {1, 4, 2, {3, 4}};
    const cfs::HistoryReport history{point(3, 4), cfs::Position{2, 3}, EpochName{3}, true,
                                     lineage,     cfs::TreeAge{7, 8}};
    const cfs::HistoryChoice choice{3, lineage.last_write(), {cfs::WriteMark{}}};
    cfs::Hello hello{cfs::ViewName{7}, 2, 3, cfs::VotingName{5}, votes, history, choice, true};
    hello.claims = {{9, 10}, true, false, true, {11, 12}};
    hello.history.version = 9;
    hello.history.lineage.confirmed = 6;
    hello.history.lineage.run = cfs::RunName{13};
    cfs::Hello detailed = hello;
    detailed.announced = cfs::Format::k12;
    detailed.history.imported.reset();
    detailed.claims = cfs::Claims{.details = cfs::Claims::Details{14, true, 2}};
    cfs::Propose proposal{cfs::StageName{7}, 8, point(3, 4), three, votes};
    proposal.parent_version = 9;
    return {
        hello,
        detailed,
        proposal,
        cfs::Propose{cfs::StageName{7}, 8, point(3, 4), cfs::testing::equal_votes({1, 2}), {}},
        cfs::Propose{cfs::StageName{7}, 8, point(3, 4), cfs::testing::equal_votes({1, 2}), votes},
        cfs::Promised{EpochName{6}},
        cfs::Operate{EpochName{6}, {payload}},
        cfs::Operate{EpochName{6}, {payload, {}, payload}},
        Progress{EpochName{6}, 10, 11, 9, 10},
        Progress{EpochName{6}, 10, 11, 9, 10, 9},
        cfs::Conflict{cfs::StageName{7}, NodeId{2}},
        cfs::Choose{cfs::StageName{7}, NodeId{2}},
        cfs::Transfer{payload, hello.history.lineage, true},
        cfs::Transfer{payload, {}, true},
        cfs::Transfer{payload}};
}

TEST(Messages, HaveOneEncoding) {
    const auto payload = cfs::testing::bytes_of("operation");
    for (const Message& message : one_of_each(payload)) {
        const auto bytes = encode(message);
        const auto decoded = cfs::decode_message(bytes);
        ASSERT_TRUE(decoded.has_value()) << to_string(decoded.error());
        EXPECT_EQ(decoded->index(), message.index());
        EXPECT_EQ(encode(*decoded), bytes);
        if (const auto* const hello = std::get_if<cfs::Hello>(&message)) {
            EXPECT_EQ(std::get<cfs::Hello>(*decoded), *hello);
        }
    }
}

TEST(Messages, AreRefusedWithTheReason) {
    const auto good = encode(Message{Progress{EpochName{6}, 10, 11, 9, 10}});
    const auto refused = [&](auto change) {
        auto bytes = good;
        change(bytes);
        const auto decoded = cfs::decode_message(bytes);
        EXPECT_FALSE(decoded.has_value());
        return decoded ? DecodeError::kTooLong : decoded.error();
    };
    EXPECT_EQ(refused([](auto& b) { b[0] = std::byte{8}; }), DecodeError::kNewerFormat);
    EXPECT_EQ(refused([](auto& b) { b[0] = std::byte{6}; }), DecodeError::kUnknownFormat);
    EXPECT_EQ(refused([](auto& b) { b[0] = std::byte{0}; }), DecodeError::kUnknownFormat);
    EXPECT_EQ(refused([](auto& b) { b[1] = std::byte{1}; }), DecodeError::kUnknownFormat);
    EXPECT_EQ(refused([](auto& b) { b[1] = std::byte{0}; }), DecodeError::kUnknownKind);
    EXPECT_EQ(refused([](auto& b) { b[1] = std::byte{99}; }), DecodeError::kUnknownKind);
    EXPECT_EQ(refused([](auto& b) { b[2] = std::byte{1}; }), DecodeError::kBadFlag);
    EXPECT_EQ(refused([](auto& b) { b.pop_back(); }), DecodeError::kTooShort);
    EXPECT_EQ(refused([](auto& b) { b.push_back({}); }), DecodeError::kTrailingBytes);
    EXPECT_EQ(refused([](auto& b) { b.resize(3); }), DecodeError::kTooShort);
    EXPECT_EQ(refused([](auto& b) { b[28] = std::byte{11}; }), DecodeError::kBadRange);
    EXPECT_EQ(refused([](auto& b) { b[36] = std::byte{8}; }), DecodeError::kBadRange);
    EXPECT_EQ(refused([](auto& b) { b[36] = std::byte{11}; }), DecodeError::kBadRange);
    EXPECT_EQ(refused([](auto& b) { b[19] = std::byte{255}; }), DecodeError::kBadRange);
}

TEST(Messages, WhatIsOnlyInMemoryIsAPartOfWhatIsDurable) {
    for (const std::byte in_memory : {std::byte{0}, std::byte{10}}) {
        auto bytes = encode(Message{Progress{EpochName{6}, 10, 11, 9, 10, 1}});
        bytes[bytes.size() - 8] = in_memory;
        EXPECT_EQ(cfs::decode_message(bytes).error(), DecodeError::kBadRange);
    }
}

TEST(Messages, ThePromiseRecordComesBack) {
    const cfs::PromiseRecord plain{EpochName{5}, true, std::nullopt, {}};
    const cfs::EarlierVotes votes({3}, {{4, cfs::testing::equal_votes({1, 2, 3})}});
    const cfs::PromiseRecord branch{EpochName{5}, false, point(2, 3), votes, EpochName{1}};
    EXPECT_EQ(*cfs::decode_promise_record(encode(plain)), plain);
    EXPECT_EQ(*cfs::decode_promise_record(encode(branch)), branch);
    EXPECT_EQ(*cfs::decode_promise_record({}), cfs::PromiseRecord{});
    auto first = encode(plain);  // as in the first databases, without votes
    first[0] = std::byte{1};
    first.resize(11);
    EXPECT_EQ(*cfs::decode_promise_record(first), plain);
    auto second = first;  // those did not say by which others the votes were asked
    second[0] = std::byte{2};
    cfs::FieldWriter out(second);
    out.u64(3);
    out.u32(1);
    for (const std::uint32_t word : {4U, 0U, 1U, 1U, 1U, 7U, 1U}) {  // epoch, one vote for node 7
        out.u32(word);
    }
    const cfs::EarlierVotes votes_then({3}, {{4, Voting{{{NodeId{7}, 1}}, NodeId{1}, 1}}});
    EXPECT_EQ(cfs::decode_promise_record(second)->earlier, votes_then);
    auto fourth = encode(branch);  // those had no lineage
    fourth[0] = std::byte{4};
    fourth.resize(fourth.size() - (encode(plain).size() - 35));
    EXPECT_EQ(*cfs::decode_promise_record(fourth), branch);
    auto third = fourth;  // those did not know whose files these are
    third[0] = std::byte{3};
    third.resize(third.size() - 8);
    EXPECT_EQ(cfs::decode_promise_record(third)->earlier, votes);
    EXPECT_EQ(cfs::decode_promise_record(third)->origin, EpochName{});
    cfs::PromiseRecord current = branch;
    current.lineage = {.changes = {1, 4, 2, {3, 4}}, .confirmed = 6, .run = cfs::RunName{13}};
    current.lost = {2, 8};
    EXPECT_EQ(*cfs::decode_promise_record(encode(current)), current);
    auto later = encode(plain);
    later[0] = std::byte{cfs::kRecordFormat + 1};
    EXPECT_EQ(cfs::decode_promise_record(later).error(), DecodeError::kNewerFormat);
}

TEST(Messages, PromiseRecordsOfFormat5HaveTheChangeCountAsVotersThatNeverCount) {
    constexpr std::size_t kLineageAndRest = 2 * 4 + 2 * 12 + 56 + 8 + 1;
    auto stored = encode(cfs::PromiseRecord{});
    stored[0] = std::byte{5};
    stored.resize(stored.size() - kLineageAndRest);
    cfs::FieldWriter out(stored);
    for (const std::uint32_t word : {0U, 0U, 1U, 1U, 11U, 1U, 1U, 0U, 2U, 0U, 0U, 0U, 9U, 0U, 1U,
                                     0U, 5U, 0U, 0U, 0U,  3U, 0U, 0U, 0U, 8U, 0U, 0U, 0U, 0U, 0U}) {
        out.u32(word);
    }
    out.u64(0);
    const cfs::Lineage lineage = cfs::decode_promise_record(stored).value().lineage;
    EXPECT_EQ(lineage.regular_quorum, cfs::testing::equal_votes({1}));
    EXPECT_EQ(lineage.changes, (cfs::ChangeCount{2, 0x1'0000'0009, 5, {3, 8}}));
}

TEST(VotingRule, NeedsMoreThanHalfOrHalfWithTheTieBreak) {
    Voting voting = cfs::testing::equal_votes({1, 2, 3, 4});
    const auto enough = [&](std::vector<NodeId> nodes) { return voting.sufficient(nodes); };
    EXPECT_TRUE(enough({NodeId{1}, NodeId{3}}));
    EXPECT_FALSE(enough({NodeId{2}, NodeId{3}}));
    EXPECT_TRUE(enough({NodeId{2}, NodeId{3}, NodeId{4}}));
    EXPECT_FALSE(enough({NodeId{2}, NodeId{2}, NodeId{2}}));
    EXPECT_FALSE(enough({NodeId{7}, NodeId{8}, NodeId{9}}));
    voting.expected = 1;
    EXPECT_TRUE(voting.lowered());
    EXPECT_TRUE(enough({NodeId{4}}));
    EXPECT_FALSE(Voting{}.sufficient(std::vector{NodeId{1}}));
}

// Any two sufficient sets share a node, for all subsets of up to five nodes.
TEST(VotingRule, TwoSufficientSetsShareANode) {
    for (std::uint32_t size = 1; size <= 5; ++size) {
        std::vector<std::uint32_t> all;
        for (std::uint32_t node = 1; node <= size; ++node) {
            all.push_back(node);
        }
        Voting voting = cfs::testing::equal_votes(all);
        voting.voters.back().votes = 2;
        voting.expected = voting.total();
        const auto sufficient = [&](std::uint32_t set) {
            std::vector<NodeId> nodes;
            for (const std::uint32_t node : all) {
                if ((set >> (node - 1) & 1U) != 0) {
                    nodes.push_back(NodeId{node});
                }
            }
            return voting.sufficient(nodes);
        };
        for (std::uint32_t a = 0; a < 1U << size; ++a) {
            for (std::uint32_t b = 0; b < 1U << size; ++b) {
                EXPECT_TRUE((a & b) != 0 || !sufficient(a) || !sufficient(b));
            }
        }
    }
}

class TurnsTest : public ::testing::Test {
  protected:
    TurnsTest() {
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            turns.add_synced(NodeId{node});
        }
    }
    void receive(std::uint64_t number) {
        turns.receive({NodeId{1}, cfs::Life{1}, number}, cfs::testing::bytes_of("op"));
    }
    void say(std::uint32_t node, std::uint64_t received, std::uint64_t durable) {
        turns.on_progress(NodeId{node}, {{}, received, chain.at(received), durable, durable});
    }
    void fill(std::uint64_t count) {
        for (std::uint64_t i = 1; i <= count; ++i) {
            receive(i);
            chain.push_back(turns.chain());
        }
    }
    Turns turns{cfs::testing::equal_votes({1, 2, 3})};
    std::vector<std::uint64_t> chain{0};
};

TEST_F(TurnsTest, AreOrderedWhenASufficientSetHasThem) {
    fill(3);
    say(1, 3, 0);
    EXPECT_EQ(turns.ordered(), 0U);
    say(2, 2, 0);
    EXPECT_EQ(turns.ordered(), 2U);
    EXPECT_EQ(turns.durable(), 0U);
    say(3, 3, 3);
    EXPECT_EQ(turns.ordered(), 3U);
    say(1, 3, 1);
    EXPECT_EQ(turns.durable(), 1U);
}

TEST_F(TurnsTest, WordsAboutAnotherOrderCountNothing) {
    fill(2);
    say(1, 2, 2);
    turns.on_progress(NodeId{2}, {{}, 2, chain[1], 2});
    turns.on_progress(NodeId{3}, {{}, 3, chain[2], 3});
    turns.on_progress(NodeId{9}, {{}, 2, chain[2], 2});
    EXPECT_EQ(turns.ordered(), 0U);
    EXPECT_EQ(turns.durable(), 0U);
}

TEST_F(TurnsTest, WhoLagsIsNotWaitedForUntilItHasCaughtUp) {
    std::vector<Turns::LagChange> changes;
    const totem::Instant start{};
    fill(2);
    say(1, 1, 1);
    say(2, 1, 1);
    turns.look(start, 100ms, changes);
    EXPECT_EQ(turns.next_look(100ms), start + 100ms);
    EXPECT_FALSE(turns.settled(1));
    turns.look(start + 99ms, 100ms, changes);
    EXPECT_TRUE(changes.empty());
    turns.look(start + 100ms, 100ms, changes);
    EXPECT_TRUE(turns.settled(1));
    EXPECT_EQ(turns.lagging(), std::vector{NodeId{3}});
    say(1, 2, 2);
    say(2, 2, 2);
    turns.look(start + 101ms, 100ms, changes);
    EXPECT_TRUE(turns.settled(2));
    say(3, 2, 1);
    turns.look(start + 102ms, 100ms, changes);
    EXPECT_EQ(turns.lagging().size(), 1U);
    say(3, 2, 2);
    turns.look(start + 103ms, 100ms, changes);
    EXPECT_TRUE(turns.lagging().empty());
    EXPECT_EQ(changes.size(), 2U);
    EXPECT_FALSE(turns.next_look(100ms).has_value());
}

TEST_F(TurnsTest, ForgottenOnesAreGone) {
    fill(5);
    turns.forget(2);
    EXPECT_EQ(turns.find(2), nullptr);
    ASSERT_NE(turns.find(3), nullptr);
    EXPECT_EQ(turns.find(3)->number, 3U);
    EXPECT_EQ(turns.find(6), nullptr);
    EXPECT_EQ(turns.held_bytes(), 6U);
}

}  // namespace
