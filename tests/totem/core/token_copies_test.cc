// The token that is sent again because nobody was heard of since (totem.md 5.2).
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/mini_ring.h"
#include "totem/core/codec.h"

namespace {

using std::chrono::milliseconds;
using totem::FrameType;
using totem::NodeId;
using totem::testing::Flight;
using totem::testing::MiniRing;

// Node 3 misses a message, and the token that says so is lost. The copies of the one before reach
// members that have had it, and a real corosync would forget that message by them.
TEST(TokenCopies, ClaimNothingThatSomebodyMisses) {
    MiniRing ring(MiniRing::Options{});
    ring.start_all(3);
    ASSERT_TRUE(ring.form({1, 2, 3}));
    const totem::Seq before = ring.node(3).snapshot().high_seq;
    bool lost = false;
    std::vector<totem::OrfToken> copies;
    ring.drop = [&](const Flight& flight) {
        if (flight.type == FrameType::kData) {
            return flight.to == NodeId{3};
        }
        const auto token = totem::decode_orf_token(flight.bytes);
        if (!token || token->seq <= before) {
            return false;
        }
        if (lost) {
            copies.push_back(*token);
        }
        const bool hit = token->from == NodeId{3};
        lost = lost || hit;
        return hit;
    };
    ring.submit(1, "hello");
    ASSERT_TRUE(ring.run_until([&] { return copies.size() >= 3; }, milliseconds(900)));
    for (const totem::OrfToken& copy : copies) {
        EXPECT_LE(copy.aru, before) << "sent by " << totem::raw(copy.from);
    }
    ring.drop = {};
    ASSERT_TRUE(ring.run_until([&] { return ring.messages(3).size() == 1; }));
}

TEST(TokenCopies, ALateCopyOfAHoldCancelDoesNotKeepAMemberFromAskingForTheToken) {
    totem::FramePool pool;
    totem::testing::MiniRing ring(totem::testing::MiniRing::Options{});
    ring.start_all(3);
    ASSERT_TRUE(ring.form({1, 2, 3}));
    ring.run_for(std::chrono::seconds(2));  // until the token is held
    const totem::HoldCancel late{.from = totem::NodeId{2}, .ring = ring.node(3).ring()};
    ring.receive(3, encode(pool, late).bytes());
    ring.run_for(std::chrono::seconds(1));
    ring.submit(3, "news");
    ring.run_for(std::chrono::milliseconds(2));
    EXPECT_EQ(ring.messages(1).size(), 1U);
}

}  // namespace
