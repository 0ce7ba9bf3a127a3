// Rings of real cores form, order messages, lose members and merge.
#include <gtest/gtest.h>

#include "tests/support/mini_ring.h"
#include "totem/core/stats.h"

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using totem::Guarantee;
using totem::State;
using totem::testing::MiniRing;

using Lines = std::vector<std::string>;

TEST(RingForming, OneNodeFormsASingletonAtOnce) {
    MiniRing ring;
    ring.start(1);
    ASSERT_TRUE(ring.form({1}, milliseconds(20)));
    EXPECT_EQ(ring.history(1),
              (Lines{"trans 1.5 members=(1) left=()", "regular 1.5 members=(1) joined=(1)"}));
}

TEST(RingForming, FiveNodesFormOneRing) {
    MiniRing ring;
    ring.start_all(5);
    ASSERT_TRUE(ring.form({1, 2, 3, 4, 5}, seconds(2)));
}

TEST(RingForming, ALinkThatFlapsDoesNotKeepALoneNodeFromItsRing) {
    MiniRing ring;
    ring.start_all(2);
    ASSERT_TRUE(ring.form({1, 2}));
    ring.kill(2);
    bool alone = false;
    for (int flap = 0; flap < 100 && !alone; ++flap) {
        ring.input(1, totem::LinkChange{.link = {}, .up = flap % 2 == 1});
        ring.run_for(milliseconds(200));
        alone = ring.formed({1});
    }
    EXPECT_TRUE(alone);
}

TEST(RingForming, MessagesOfAllAreOrderedAlike) {
    MiniRing ring;
    ring.start_all(3);
    ASSERT_TRUE(ring.form({1, 2, 3}));
    for (int i = 0; i < 50; ++i) {
        ring.submit(1 + i % 3, "m" + std::to_string(i));
    }
    ring.run_for(seconds(1));
    EXPECT_EQ(ring.messages(1).size(), 50U);
    EXPECT_EQ(ring.messages(1), ring.messages(2));
    EXPECT_EQ(ring.messages(1), ring.messages(3));
}

// A commit token that goes round twice takes longer than COMMIT waits for it at first.
TEST(RingForming, ASlowNetworkFormsOneRing) {
    MiniRing::Options options;
    options.latency = milliseconds(110);
    MiniRing ring(options);
    ring.start_all(3);
    EXPECT_TRUE(ring.form({1, 2, 3}, seconds(10)));
}

TEST(RingForming, TheNextRingOnASlowNetworkNeedsOneAttempt) {
    MiniRing::Options options;
    options.latency = milliseconds(110);
    MiniRing ring(options);
    ring.start_all(3);
    ASSERT_TRUE(ring.form({1, 2, 3}, seconds(10)));
    ring.run_for(seconds(2));
    const auto before = ring.node(1).stats().commit_entered;
    ring.input(1, totem::ForceGather{});
    ring.run_for(seconds(10));
    EXPECT_TRUE(ring.form({1, 2, 3}));
    EXPECT_EQ(ring.node(1).stats().commit_entered, before + 1);
}

// A firewall that lets out and not in: each merge_detect of that node would make the others gather.
class DeafNode : public ::testing::Test {
  protected:
    DeafNode() {
        ring_.drop = [this](const totem::testing::Flight& flight) {
            return deaf_ && flight.to == totem::NodeId{3} && flight.from != flight.to;
        };
        ring_.start_all(3);
    }
    std::size_t gathers(milliseconds time) {
        const auto before = ring_.node(1).stats().gather_entered;
        ring_.run_for(time);
        return ring_.node(1).stats().gather_entered - before;
    }

    bool deaf_ = true;
    MiniRing ring_;
};

TEST_F(DeafNode, IsLeftAloneMoreAndMore) {
    ASSERT_TRUE(ring_.form({1, 2}));
    static_cast<void>(gathers(seconds(200)));
    // Without the rule one in every 4 s, each 3.6 s long.
    EXPECT_LE(gathers(seconds(600)), 2U * 600 / 54 + 4);
    EXPECT_GT(gathers(seconds(600)), 0U);
}

TEST_F(DeafNode, IsBackAsSoonAsItHears) {
    ring_.run_for(seconds(300));
    deaf_ = false;
    EXPECT_TRUE(ring_.form({1, 2, 3}, seconds(5)));
}

}  // namespace
