// How long a token waits for a client's answer.
#include "totem/group/token_wait.h"

#include <chrono>
#include <utility>

#include <gtest/gtest.h>

namespace token_wait_test {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using totem::Duration;
using totem::Instant;

// One of four members, on a ring that has turned twice.
class Member {
  public:
    explicit Member(Duration rotation, Duration timeout = 3s)
        : rotation_(rotation), timeout_(timeout) {
        wait.on_ring(4);
        for (int i = 0; i < 2; ++i) {
            visit(std::nullopt);
        }
    }

    // Returns whether the token is kept.
    bool arrive(std::uint32_t frames = 1) {
        now += rotation_;
        name.seq = name.seq + frames;
        name.token_seq = name.token_seq + 4;
        return receive();
    }
    bool receive() { return !wait.receive(now, {{}, name, {}, repairs}, timeout_); }
    // How long the token waits for a client that got a message `age` before it, and never answers.
    Duration visit(std::optional<Duration> age, std::uint32_t frames = 1, bool rests = false) {
        const bool kept = arrive(frames);
        const Instant arrived = now;
        const auto unanswered =
            age ? std::optional(now - *age + wait.visit().per_delivery) : std::nullopt;
        while (kept && !wait.follow(now, unanswered)) {
            now = *wait.deadline();
        }
        wait.passed(now, name, rests);
        return now - arrived;
    }

    totem::group::TokenWait wait;
    totem::link::SentToken name{{totem::NodeId{1}, 4}, {}, {}};
    Instant now{};
    bool repairs = false;

  private:
    Duration rotation_;
    Duration timeout_;
};

TEST(TokenWait, LastsAShareOfTheRotationFromTheDelivery) {
    EXPECT_EQ(Member(40ms).visit(0ms), 5ms);
    EXPECT_EQ(Member(40ms).visit(2ms), 3ms);
    EXPECT_EQ(Member(40ms).visit(5ms), 0ms);
    EXPECT_EQ(Member(40ms).visit(std::nullopt), 0ms);
}

TEST(TokenWait, HasLimits) {
    EXPECT_EQ(Member(7ms).visit(0ms), 0ms);
    EXPECT_EQ(Member(8ms).visit(0ms), 1ms);
    EXPECT_EQ(Member(1s).visit(0ms), 20ms);
    EXPECT_EQ(Member(100ms, 320ms).visit(0ms), 10ms);
    EXPECT_EQ(Member(40ms).visit(0ms, 13), 0ms);
}

TEST(TokenWait, AFastRingWaitsBrieflyUnlessItIsBusyOrRepairs) {
    for (const auto& [timeout, longest] : {std::pair{3000ms, 2ms}, std::pair{32ms, 1ms}}) {
        Member member(1ms, timeout);
        ASSERT_TRUE(member.arrive());
        EXPECT_FALSE(member.wait.visit().on_slow_ring());
        EXPECT_FALSE(member.wait.follow(member.now, member.now + 1s));
        EXPECT_EQ(member.wait.deadline(), member.now + longest);
    }
    EXPECT_FALSE(Member(1ms).arrive(13));
    Member lossy(1ms);
    lossy.repairs = true;
    EXPECT_FALSE(lossy.arrive());
}

TEST(TokenWait, EndsWithTheAnswerAndIsNotExtended) {
    Member member(40ms);
    ASSERT_TRUE(member.arrive());
    EXPECT_FALSE(member.wait.follow(member.now + 4ms, member.now + 9ms));
    EXPECT_EQ(member.wait.deadline(), member.now + 5ms);
    EXPECT_TRUE(member.wait.follow(member.now + 4ms, std::nullopt));
    EXPECT_FALSE(member.wait.deadline());
}

TEST(TokenWait, NeitherAHoldNorOneLostTokenMakesARingSlow) {
    Member member(1ms);
    for (int i = 0; i < 3; ++i) {
        EXPECT_EQ(member.visit(0ms, 0, true), 0ms);
        member.now += 200ms;
    }
    EXPECT_EQ(member.visit(0ms), 0ms);
    member.now += 200ms;
    EXPECT_EQ(member.visit(0ms), 0ms);
}

TEST(TokenWait, ACopyDoesNotOvertakeItButAnotherRingsTokenDoes) {
    Member member(40ms);
    ASSERT_TRUE(member.arrive());
    EXPECT_TRUE(member.receive());
    member.name.ring.seq += 4;
    EXPECT_FALSE(member.receive());
    member.wait.passed(member.now, member.name, false);
    EXPECT_FALSE(member.arrive());
}

}  // namespace token_wait_test
