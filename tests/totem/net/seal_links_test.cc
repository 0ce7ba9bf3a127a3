// One seal on two networks, of which one is slow, dead or works in one direction only.
#include "tests/totem/net/seal_fixture.h"

namespace totem::net::test {
namespace {

constexpr LinkId kOther{1};

class SealOnTwoLinks : public ::testing::Test {
  protected:
    // `to` receives a frame on `arrival`; returns its reply for `back`, the only link that works.
    static Bytes reply_on(LinkId back, Life& to, const Bytes& frame, LinkId arrival) {
        to.hear(frame, arrival);
        const auto copy = to.seal->next_reply_copy(back);
        EXPECT_FALSE(to.seal->next_reply_copy(back));
        EXPECT_FALSE(to.seal->next_reply_copy(arrival));
        return copy ? bytes_of(copy->frame) : Bytes();
    }

    Life one_{kOne};
    Life two_{kTwo};
};

TEST_F(SealOnTwoLinks, FramesOfASlowLinkAreAcceptedOnce) {
    introduce(one_, two_);
    const Bytes slow = one_.say(kTwo, "slow", kOther);
    for (std::uint64_t i = 0; i < 2 * ReplayWindow::kBits; ++i) {
        ASSERT_EQ(two_.verdict(one_.say(kTwo, "fast")), Verdict::kAccepted);
    }
    EXPECT_EQ(two_.verdict(slow, kOther), Verdict::kAccepted);
    EXPECT_EQ(two_.verdict(slow, kOther), Verdict::kReplayed);
    EXPECT_NE(two_.verdict(slow, kLink), Verdict::kAccepted);
}

TEST_F(SealOnTwoLinks, FramesFromBeforeTheHandshakeAreRefusedOnEveryLink) {
    const Bytes early = one_.say(kTwo, "early", kOther);
    introduce(one_, two_);
    EXPECT_EQ(two_.verdict(early, kOther), Verdict::kReplayed);
}

TEST_F(SealOnTwoLinks, AChallengeLostOnOneLinkDoesNotDelayTheOther) {
    EXPECT_FALSE(two_.hear(one_.say(kNoNode, "join", kOther), kOther).reply.empty());
    introduce(one_, two_);
    EXPECT_EQ(two_.verdict(one_.say(kTwo, "token")), Verdict::kAccepted);
}

TEST_F(SealOnTwoLinks, AHandshakeCompletesOverTwoOneWayLinks) {
    const Bytes question = reply_on(kOther, two_, one_.say(kNoNode, "join"), kLink);
    const Bytes answer = reply_on(kLink, one_, question, kOther);
    const Bytes last = reply_on(kOther, two_, answer, kLink);
    EXPECT_TRUE(reply_on(kLink, one_, last, kOther).empty());
    EXPECT_EQ(two_.verdict(one_.say(kTwo, "token")), Verdict::kAccepted);
    EXPECT_EQ(one_.verdict(two_.say(kOne, "token", kOther), kOther), Verdict::kAccepted);
}

TEST_F(SealOnTwoLinks, ALaterQuestionKeepsTheAnswerThatWaitsForTheOtherLink) {
    one_.hear(reply_on(kOther, two_, one_.say(kNoNode, "join"), kLink), kOther);
    one_.now += std::chrono::milliseconds(10);
    two_.hear(reply_on(kLink, one_, two_.say(kNoNode, "join", kOther), kOther));
    EXPECT_EQ(two_.verdict(one_.say(kTwo, "token")), Verdict::kAccepted);
}

}  // namespace
}  // namespace totem::net::test
