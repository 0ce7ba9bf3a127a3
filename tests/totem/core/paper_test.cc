// Rules of the Totem paper that no other test states by itself; paper.md lists all of them.
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/frames.h"
#include "tests/support/mini_ring.h"
#include "totem/core/membership.h"

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using totem::CommitToken;
using totem::DataHeader;
using totem::FrameType;
using totem::Guarantee;
using totem::Join;
using totem::kNoNode;
using totem::Membership;
using totem::NodeId;
using totem::NodeList;
using totem::OrfToken;
using totem::RingId;
using totem::Seq;
using totem::State;
using totem::testing::Flight;
using totem::testing::MiniRing;
using totem::testing::to_text;

using Lines = std::vector<std::string>;
using Numbers = std::vector<std::uint32_t>;

// Node `to` hears message `seq` of `ring`.
void hear_message(MiniRing& ring, std::uint32_t to, std::uint32_t from, const RingId& name,
                  std::uint32_t seq) {
    totem::FrameRef frame = totem::testing::text_frame(ring.pool(to), std::to_string(seq));
    totem::encode_data_header(
        {.from = NodeId{from}, .system_from = NodeId{from}, .seq = Seq{seq}, .ring = name},
        frame.writable().first<totem::kDataHeaderBytes>());
    ring.receive(to, frame.bytes());
}

// ---- total order --------------------------------------------------------------------------------

// Node 2 of a ring of three. The test brings it the token and sees what it sends.
class PaperToken : public ::testing::Test {
  protected:
    PaperToken() {
        ring_.options().config.max_messages = 3;
        ring_.start_all(3);
        EXPECT_TRUE(ring_.form({1, 2, 3}));
        ring_.run_for(seconds(2));  // the representative holds the token
        ring_.drop = [](const Flight&) { return true; };
        ring_.watch = [this](const Flight& flight) {
            if (flight.to == NodeId{3} && flight.type == FrameType::kData) {
                sent_.push_back(totem::decode_data_header(flight.bytes).value().seq.value);
            } else if (flight.type == FrameType::kOrfToken) {
                passed_on_ = totem::decode_orf_token(flight.bytes).value();
            }
        };
    }
    void hear(std::uint32_t seq) { hear_message(ring_, 2, 1, ring_.node(2).ring(), seq); }
    // The token as node 2 sends it on.
    OrfToken visit(OrfToken token) {
        token.from = NodeId{1};
        token.ring = ring_.node(2).ring();
        token.token_seq = ring_.node(2).snapshot().token_seq.value + 1;
        passed_on_ = {};
        ring_.receive(2, encode(ring_.pool(2), token).bytes());
        EXPECT_EQ(passed_on_.token_seq, token.token_seq + 1);
        return passed_on_;
    }
    static OrfToken token(std::uint32_t seq, std::uint32_t aru, NodeId aru_id = kNoNode) {
        OrfToken made;
        made.seq = Seq{seq};
        made.aru = Seq{aru};
        made.aru_addr = aru_id;
        return made;
    }

    MiniRing ring_;
    Numbers sent_;
    OrfToken passed_on_;
};

TEST_F(PaperToken, OnlyItsHolderSendsAndCountsOnFromItsNumber) {
    ring_.submit(2, "one");
    ring_.submit(2, "two");
    EXPECT_EQ(sent_, Numbers{});
    EXPECT_EQ(visit(token(4, 0, NodeId{3})).seq, Seq{6});
    EXPECT_EQ(sent_, (Numbers{5, 6}));
}

TEST_F(PaperToken, ACopyOfATokenThatWasHereChangesNothing) {
    OrfToken copy = visit(token(0, 0));
    copy.from = NodeId{1};
    --copy.token_seq;
    ring_.submit(2, "waits");
    const auto before = ring_.node(2).state_hash();
    passed_on_ = {};
    ring_.receive(2, encode(ring_.pool(2), copy).bytes());
    EXPECT_EQ(ring_.node(2).state_hash(), before);
    EXPECT_EQ(sent_, Numbers{});
    EXPECT_EQ(passed_on_, OrfToken{});
}

TEST_F(PaperToken, WhatIsAskedForGoesBeforeNewMessagesAndCountsLikeThem) {
    hear(1);
    hear(2);
    for (int i = 0; i < 5; ++i) {
        ring_.submit(2, "new");
    }
    OrfToken asks = token(2, 0, NodeId{3});
    asks.rtr.push_back({.ring = ring_.node(2).ring(), .seq = Seq{1}});
    asks.rtr.push_back({.ring = ring_.node(2).ring(), .seq = Seq{2}});
    EXPECT_TRUE(visit(asks).rtr.empty()) << "answered";
    EXPECT_EQ(sent_, (Numbers{1, 2, 3})) << "three a visit";
}

TEST_F(PaperToken, ADeliveredMessageIsKeptForThoseWhoLackIt) {
    hear(1);
    EXPECT_EQ(ring_.messages(2), Lines{"1:1"});
    OrfToken asks = token(1, 0, NodeId{3});
    static_cast<void>(visit(asks));
    static_cast<void>(visit(asks));
    asks.rtr.push_back({.ring = ring_.node(2).ring(), .seq = Seq{1}});
    static_cast<void>(visit(asks));
    EXPECT_EQ(sent_, Numbers{1});
}

TEST_F(PaperToken, WhoeverHoldsLessLowersTheAruAndSignsIt) {
    hear(1);
    for (const OrfToken& arrives : {token(3, 3), token(3, 2, NodeId{3})}) {
        const OrfToken next = visit(arrives);
        EXPECT_EQ(next.aru, Seq{1});
        EXPECT_EQ(next.aru_addr, NodeId{2});
    }
}

TEST_F(PaperToken, OnlyWhoLoweredTheAruRaisesIt) {
    hear(1);
    static_cast<void>(visit(token(3, 3)));
    hear(2);
    hear(3);
    const OrfToken others = visit(token(3, 0, NodeId{3}));
    EXPECT_EQ(others.aru, Seq{0});
    EXPECT_EQ(others.aru_addr, NodeId{3});
    const OrfToken own = visit(token(3, 1, NodeId{2}));
    EXPECT_EQ(own.aru, Seq{3});
    EXPECT_EQ(own.aru_addr, kNoNode) << "nobody lacks anything";
}

TEST_F(PaperToken, TheAruGrowsWithTheNumbersWhileNobodyLacksAnything) {
    ring_.submit(2, "one");
    const OrfToken next = visit(token(0, 0));
    EXPECT_EQ(next.aru, Seq{1});
    EXPECT_EQ(next.aru_addr, kNoNode);
}

TEST_F(PaperToken, AnAgreedMessageWaitsForThoseBeforeItAndForNothingElse) {
    hear(2);
    EXPECT_EQ(ring_.messages(2), Lines{});
    hear(1);
    EXPECT_EQ(ring_.messages(2), (Lines{"1:1", "1:2"}));
}

// ---- membership ---------------------------------------------------------------------------------

const RingId kForeign{.representative = NodeId{9}, .seq = 400};

class PaperMembership : public ::testing::Test {
  protected:
    PaperMembership() { form(); }
    void form() {
        ring_ = std::make_unique<MiniRing>();
        ring_->start_all(3);
        ASSERT_TRUE(ring_->form({1, 2, 3}));
    }
    // Node 1 on its way to the next ring of the same members.
    void reach(State state) {
        form();
        ring_->input(1, totem::ForceGather{});
        ASSERT_TRUE(ring_->run_until([&] { return ring_->node(1).state() == state; }));
    }
    void hear_join(std::uint32_t from, std::uint64_t ring_seq) {
        Join join;
        join.from = join.system_from = NodeId{from};
        join.ring_seq = ring_seq;
        join.proc.insert(NodeId{1});
        join.proc.insert(NodeId{from});
        ring_->receive(1, encode(ring_->pool(1), join).bytes());
    }

    std::unique_ptr<MiniRing> ring_;
};

TEST_F(PaperMembership, TheTokenVisitsTheMembersInTheirOrder) {
    std::set<std::pair<std::uint32_t, std::uint32_t>> ways;
    ring_->watch = [&](const Flight& flight) {
        if (flight.type == FrameType::kOrfToken) {
            ways.emplace(raw(flight.from), raw(flight.to));
        }
    };
    ring_->run_for(milliseconds(1));
    EXPECT_EQ(ways, (decltype(ways){{1, 2}, {2, 3}, {3, 1}}));
}

TEST_F(PaperMembership, AForeignMessageBringsItsSenderIn) {
    ring_->run_for(milliseconds(1));  // every member knows that the others have installed the ring
    hear_message(*ring_, 1, 9, kForeign, 1);
    EXPECT_EQ(ring_->node(1).state(), State::kGather);
    EXPECT_EQ(ring_->node(1).snapshot().proc_size, 4U);
    const auto gathers = ring_->node(1).stats().gather_entered;
    hear_message(*ring_, 1, 9, kForeign, 2);
    EXPECT_EQ(ring_->node(1).stats().gather_entered, gathers) << "known already";
    hear_message(*ring_, 1, 8, kForeign, 3);
    EXPECT_EQ(ring_->node(1).stats().gather_entered, gathers + 1);
    EXPECT_EQ(ring_->node(1).snapshot().proc_size, 5U);
}

TEST_F(PaperMembership, AForeignMessageDoesNotDisturbARingThatIsBeingFormed) {
    for (const State state : {State::kCommit, State::kRecovery}) {
        reach(state);
        const auto before = ring_->node(1).state_hash();
        hear_message(*ring_, 1, 9, kForeign, 1);
        EXPECT_EQ(ring_->node(1).state_hash(), before);
    }
}

TEST_F(PaperMembership, AJoinFromBeforeTheRingIsIgnored) {
    const std::uint64_t seq = ring_->node(1).ring().seq;
    hear_join(2, seq - 1);
    EXPECT_EQ(ring_->node(1).state(), State::kOperational);
    hear_join(2, seq);
    EXPECT_EQ(ring_->node(1).state(), State::kGather);
}

TEST_F(PaperMembership, OnlyAMemberThatKnowsOfTheFormingRingEndsIt) {
    for (const State state : {State::kCommit, State::kRecovery}) {
        reach(state);
        const std::uint64_t seq = ring_->node(1).ring().seq;
        hear_join(9, seq);
        hear_join(2, seq - 1);
        EXPECT_EQ(ring_->node(1).state(), state);
        hear_join(2, seq);
        EXPECT_EQ(ring_->node(1).state(), State::kGather);
    }
}

TEST_F(PaperMembership, JoinsAreSentAtOnceAndThenAgainAndAgain) {
    ring_->partition({{1}, {2, 3}});
    const auto before = ring_->node(1).stats().memb_join_tx;
    ring_->input(1, totem::ForceGather{});
    EXPECT_EQ(ring_->node(1).stats().memb_join_tx, before + 1);
    ring_->run_for(milliseconds(500));
    EXPECT_EQ(ring_->node(1).stats().memb_join_tx, before + 11);
}

// The representative dies between its consent and the commit token.
TEST_F(PaperMembership, WhoAgreedIsExcludedOnlyWhenNoCommitTokenComes) {
    ring_->drop = [](const Flight& flight) {
        return flight.type == FrameType::kCommitToken && flight.from != flight.to;
    };
    ring_->input(2, totem::ForceGather{});
    ring_->run_for(milliseconds(1));
    ring_->kill(1);
    ring_->kill(3);
    const auto& config = ring_->options().config;
    ring_->run_for(config.consensus + config.token - milliseconds(10));
    EXPECT_EQ(ring_->node(2).state(), State::kGather);
    EXPECT_EQ(ring_->node(2).snapshot().failed_size, 0U);
    EXPECT_TRUE(ring_->form({2}, milliseconds(20)));
}

TEST_F(PaperMembership, ACommitTokenHasToNameTheAgreedMembersAndANewRing) {
    std::optional<CommitToken> caught;
    ring_->drop = [&](const Flight& flight) {
        if (flight.type == FrameType::kCommitToken) {
            caught = totem::decode_commit_token(flight.bytes).value();
        }
        return caught.has_value();
    };
    ring_->input(2, totem::ForceGather{});
    ASSERT_TRUE(ring_->run_until([&] { return caught.has_value(); }));
    ASSERT_TRUE(ring_->run_until([&] { return ring_->node(2).state() == State::kGather; }));
    CommitToken more = *caught;
    more.addresses.insert(NodeId{4});
    more.entries.push_back({});
    CommitToken old = *caught;
    old.ring.seq = ring_->node(2).ring().seq;
    for (const CommitToken& wrong : {more, old}) {
        ring_->receive(2, encode(ring_->pool(2), wrong).bytes());
        EXPECT_EQ(ring_->node(2).state(), State::kGather);
    }
    ring_->receive(2, encode(ring_->pool(2), *caught).bytes());
    EXPECT_EQ(ring_->node(2).state(), State::kCommit);
}

TEST_F(PaperMembership, TheCommitTokenTellsWhatEachMemberBringsAlong) {
    const RingId old = ring_->node(1).ring();
    ring_->drop = [](const Flight& flight) {
        return flight.type == FrameType::kData && flight.to == NodeId{2};
    };
    ring_->submit(3, "last words");
    ASSERT_TRUE(ring_->run_until([&] { return !ring_->messages(1).empty(); }));
    ring_->kill(3);
    ring_->drop = nullptr;
    CommitToken last;
    ring_->watch = [&](const Flight& flight) {
        if (flight.type == FrameType::kCommitToken) {
            last = totem::decode_commit_token(flight.bytes).value();
        }
    };
    ASSERT_TRUE(ring_->form({1, 2}));
    ASSERT_EQ(last.entries.size(), 2U);
    EXPECT_EQ(last.entries[0], (totem::CommitEntry{old, Seq{1}, Seq{1}, true}));
    EXPECT_EQ(last.entries[1], (totem::CommitEntry{old, Seq{0}, Seq{0}, false}));
}

TEST_F(PaperMembership, TheCommitTokenGoesRoundTwiceAndCopiesOfItChangeNothing) {
    std::vector<std::pair<std::uint32_t, std::vector<std::byte>>> tokens;
    ring_->watch = [&](const Flight& flight) {
        if (flight.type == FrameType::kCommitToken) {
            tokens.emplace_back(raw(flight.to),
                                std::vector(flight.bytes.begin(), flight.bytes.end()));
        }
    };
    ring_->input(2, totem::ForceGather{});
    for (int step = 0; step < 50; ++step) {
        const std::size_t under_way = tokens.size();
        ring_->run_for(ring_->options().latency);
        for (std::size_t i = 0; i < under_way; ++i) {
            const auto& [to, bytes] = tokens[i];
            const auto state = ring_->node(to).state_hash();
            ring_->receive(to, bytes);
            ASSERT_EQ(ring_->node(to).state_hash(), state) << "copy " << i;
        }
    }
    EXPECT_TRUE(ring_->formed({1, 2, 3}));
    EXPECT_EQ(tokens.size(), 6U) << "three members, two rotations";
}

// Sets that shrink could go on changing for ever.
TEST(PaperSets, OnlyGrowUntilARingIsInstalled) {
    frames::Random random(1995);
    const auto some = [&random] {
        NodeList nodes;
        for (std::uint32_t id = 1; id <= 7; ++id) {
            if (random.below(3) == 0) {
                nodes.insert(NodeId{id});
            }
        }
        return nodes;
    };
    for (int gather = 0; gather < 100; ++gather) {
        Membership membership(NodeId{1});
        NodeList members = some();
        members.insert(NodeId{1});
        membership.install(members);
        for (int i = 0; i < 30; ++i) {
            const NodeList proc = membership.proc();
            const NodeList failed = membership.failed();
            Join join;
            join.from = join.system_from = NodeId{2 + static_cast<std::uint32_t>(random.below(6))};
            join.proc = some();
            join.failed = some();
            static_cast<void>(membership.judge(join));
            ASSERT_TRUE(membership.proc().contains_all(proc));
            ASSERT_TRUE(membership.failed().contains_all(failed));
        }
    }
}

// ---- recovery -----------------------------------------------------------------------------------

using PaperRecovery = PaperMembership;

TEST_F(PaperRecovery, MessagesOfTheOldRingAreKeptUntilTheNodeHasToldWhatItHolds) {
    const RingId old = ring_->node(1).ring();
    ring_->input(1, totem::ForceGather{});
    hear_message(*ring_, 1, 2, old, 1);
    EXPECT_EQ(ring_->node(1).snapshot().aru, Seq{1});
    EXPECT_EQ(ring_->messages(1), Lines{}) << "not delivered before the change";
    ASSERT_TRUE(ring_->run_until([&] { return ring_->node(1).state() == State::kCommit; }));
    hear_message(*ring_, 1, 2, old, 2);
    EXPECT_EQ(ring_->node(1).snapshot().aru, Seq{1});
}

TEST_F(PaperRecovery, NothingNewIsSentBeforeTheRingIsInstalled) {
    ring_->input(1, totem::ForceGather{});
    std::size_t sent = 0;
    ring_->watch = [&](const Flight& flight) {
        if (flight.type == FrameType::kData) {
            ++sent;
            EXPECT_EQ(ring_->node(raw(flight.from)).state(), State::kOperational);
        }
    };
    ASSERT_TRUE(ring_->run_until([&] { return ring_->node(3).state() == State::kRecovery; }));
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        ring_->submit(id, "new");
    }
    ASSERT_TRUE(ring_->run_until([&] { return ring_->messages(1).size() == 3; }));
    EXPECT_EQ(sent, 6U) << "each to two others";
}

TEST_F(PaperRecovery, AChangeIsDeliveredInOneStepAndNothingBefore) {
    ring_->drop = [](const Flight& flight) {
        return flight.type == FrameType::kData && flight.to == NodeId{3};
    };
    ring_->submit(1, "safe", Guarantee::kSafe);
    ring_->run_for(milliseconds(2));
    ring_->kill(3);
    ring_->forget_histories();
    ASSERT_TRUE(ring_->run_until([&] { return !ring_->history(2).empty(); }));
    const RingId now = ring_->node(2).ring();
    EXPECT_EQ(ring_->history(2),
              (Lines{"trans " + to_text(now) + " members=(1,2) left=(3)", "1:safe",
                     "regular " + to_text(now) + " members=(1,2) joined=()"}));
}

TEST_F(PaperRecovery, WhoeverLosesTheTokenThereComesFromTheOldRingStill) {
    reach(State::kRecovery);
    ring_->forget_histories();
    ring_->drop = [](const Flight&) { return true; };
    ring_->run_for(ring_->options().config.token + milliseconds(1));
    EXPECT_EQ(ring_->node(1).state(), State::kGather);
    ring_->drop = nullptr;
    ASSERT_TRUE(ring_->form({1, 2, 3}));
    EXPECT_EQ(ring_->history(1),
              (Lines{"trans " + to_text(ring_->node(1).ring()) + " members=(1,2,3) left=()",
                     "regular " + to_text(ring_->node(1).ring()) + " members=(1,2,3) joined=()"}));
}

}  // namespace
