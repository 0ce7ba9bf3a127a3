// The small rules of the token one by one: flow control, hold, stuck members, ring numbers, timers,
// the safe line (totem.md 2.1, 5.2 to 5.7; properties.md M2, R5, R7, R12).
#include <gtest/gtest.h>

#include "totem/core/flow_control.h"
#include "totem/core/ordering.h"
#include "totem/core/ring_numbers.h"
#include "totem/core/timers.h"
#include "totem/core/token_rules.h"
#include "totem/core/used_numbers.h"

namespace {

using std::chrono::milliseconds;
using totem::FlowControl;
using totem::FramePool;
using totem::Guarantee;
using totem::HoldRule;
using totem::Instant;
using totem::kNoNode;
using totem::NodeId;
using totem::Ordering;
using totem::OrfToken;
using totem::RingConfig;
using totem::RingId;
using totem::RingNumbers;
using totem::Seq;
using totem::StuckRule;
using totem::TimerId;
using totem::Timers;
using totem::UsedNumbers;

constexpr Instant kStart{};

// ---- flow control -------------------------------------------------------------------------------

TEST(FlowControl, ANodeAloneMaySendItsFullShare) {
    FlowControl flow;
    EXPECT_EQ(flow.allowance(RingConfig{}, OrfToken{}, 100), 17U);
}

TEST(FlowControl, TheRingsWindowLimitsEverybody) {
    FlowControl flow;
    OrfToken token;
    token.fcc = 45;
    EXPECT_EQ(flow.allowance(RingConfig{}, token, 100), 5U);
    token.fcc = 70;
    EXPECT_EQ(flow.allowance(RingConfig{}, token, 100), 0U) << "and never wraps";
}

TEST(FlowControl, TheShareFollowsThePartOfTheBacklog) {
    FlowControl flow;
    OrfToken token;
    static_cast<void>(flow.allowance(RingConfig{}, token, 10));
    flow.settle(token, 0);
    EXPECT_EQ(token.backlog, 10U);
    token.backlog += 90;  // of others
    EXPECT_EQ(flow.allowance(RingConfig{}, token, 10), 5U) << "50 * 10 / 100";
}

TEST(FlowControl, EveryNodeTakesBackWhatItAddedOneRotationEarlier) {
    FlowControl flow;
    OrfToken token;
    token.fcc = 3;
    static_cast<void>(flow.allowance(RingConfig{}, token, 8));
    flow.settle(token, 7);
    EXPECT_EQ(token.fcc, 10U);
    static_cast<void>(flow.allowance(RingConfig{}, token, 1));
    flow.settle(token, 2);
    EXPECT_EQ(token.fcc, 5U);
    EXPECT_EQ(token.backlog, 1U);
}

TEST(FlowControl, CountsNeverGoBelowZero) {
    FlowControl flow;
    OrfToken token;
    static_cast<void>(flow.allowance(RingConfig{}, token, 8));
    flow.settle(token, 7);
    token.fcc = 1;  // a faulty peer took too much out
    token.backlog = 0;
    static_cast<void>(flow.allowance(RingConfig{}, token, 0));
    flow.settle(token, 0);
    EXPECT_EQ(token.fcc, 0U);
    EXPECT_EQ(token.backlog, 0U);
}

// ---- hold ---------------------------------------------------------------------------------------

TEST(HoldRule, TheRepresentativeHoldsAfterMoreThanThirtyQuietVisits) {
    const RingConfig config;
    HoldRule rule;
    for (int visit = 0; visit <= 30; ++visit) {
        static_cast<void>(rule.visit(OrfToken{}));
        EXPECT_FALSE(rule.representative_holds(config));
    }
    EXPECT_TRUE(rule.member_believes_held(config)) << "a member believes it one visit earlier";
    static_cast<void>(rule.visit(OrfToken{}));
    EXPECT_TRUE(rule.representative_holds(config));
    rule.stir();
    EXPECT_FALSE(rule.representative_holds(config));
}

TEST(HoldRule, ATokenWithRequestsOrMissingMessagesIsNotQuiet) {
    const RingConfig config;
    HoldRule rule;
    OrfToken token;
    token.seq = Seq{5};
    token.aru = Seq{4};
    for (int visit = 0; visit < 40; ++visit) {
        static_cast<void>(rule.visit(token));
    }
    EXPECT_FALSE(rule.member_believes_held(config));
    token.aru = Seq{5};
    token.rtr.push_back({.ring = RingId{}, .seq = Seq{5}});
    for (int visit = 0; visit < 40; ++visit) {
        static_cast<void>(rule.visit(token));
    }
    EXPECT_FALSE(rule.member_believes_held(config));
}

TEST(HoldRule, TellsWhetherSeqMoved) {
    HoldRule rule;
    OrfToken token;
    EXPECT_FALSE(rule.visit(token)) << "the first token is news";
    EXPECT_TRUE(rule.visit(token));
    token.seq = Seq{1};
    EXPECT_FALSE(rule.visit(token));
}

// ---- fail to receive
// ------------------------------------------------------------------------------

// How many visits until the rule names a member; 0 when it never does.
int visits_until_named(NodeId self, milliseconds apart) {
    RingConfig config;
    config.self = self;
    config.fail_recv_const = 20;
    config.token = milliseconds(100);
    StuckRule rule;
    OrfToken token;
    token.aru_addr = NodeId{2};
    for (int visit = 1; visit <= 200; ++visit) {
        if (rule.visit(token, config, kStart + visit * apart) != kNoNode) {
            return visit;
        }
    }
    return 0;
}

TEST(StuckRule, TheMemberItselfNoticesBeforeTheOthers) {
    EXPECT_EQ(visits_until_named(NodeId{2}, milliseconds(50)), 22);
    EXPECT_EQ(visits_until_named(NodeId{1}, milliseconds(50)), 42);
}

TEST(StuckRule, VisitsAloneAreNotEnoughOnAFastRing) {
    EXPECT_EQ(visits_until_named(NodeId{2}, milliseconds(2)), 39)
        << "longer than three quarters of the token timeout";
}

TEST(StuckRule, AnyProgressStartsTheCountAnew) {
    RingConfig config;
    config.self = NodeId{2};
    config.fail_recv_const = 3;
    StuckRule rule;
    OrfToken token;
    token.aru_addr = NodeId{2};
    for (std::uint32_t visit = 0; visit < 100; ++visit) {
        token.aru = Seq{visit / 3};
        ASSERT_EQ(rule.visit(token, config, kStart + visit * milliseconds(5000)), kNoNode);
    }
}

TEST(StuckRule, AnAruThatNobodyHoldsDownIsNotStuck) {
    RingConfig config;
    config.self = NodeId{2};
    config.fail_recv_const = 3;
    StuckRule rule;
    for (int visit = 0; visit < 100; ++visit) {
        ASSERT_EQ(rule.visit(OrfToken{}, config, kStart + visit * milliseconds(5000)), kNoNode);
    }
}

// ---- ring numbers -------------------------------------------------------------------------------

TEST(RingNumbers, ALifeStartsAboveWhatIsStoredAndWaitsForTheDisk) {
    RingNumbers numbers;
    numbers.start(40);
    EXPECT_EQ(numbers.own(), 41U);
    EXPECT_EQ(numbers.next(), 45U);
    EXPECT_FALSE(numbers.usable(41));
    EXPECT_EQ(numbers.bound_wanted({}), 41U + RingNumbers::kReserve);
    EXPECT_EQ(numbers.bound_wanted({}), std::nullopt) << "asked for once";
    numbers.persisted(41 + RingNumbers::kReserve);
    EXPECT_TRUE(numbers.usable(45));
}

TEST(RingNumbers, TheBoundIsRaisedBeforeItIsReached) {
    RingNumbers numbers;
    numbers.start(0);
    numbers.persisted(*numbers.bound_wanted({}));
    numbers.enter(500);
    EXPECT_EQ(numbers.bound_wanted({}), std::nullopt);
    numbers.enter(600);
    EXPECT_TRUE(numbers.usable(600));
    EXPECT_EQ(numbers.bound_wanted({}), 600 + RingNumbers::kReserve);
}

TEST(RingNumbers, OverlappingWritesShareOneWaitAndAreConfirmedSingly) {
    RingNumbers numbers;
    numbers.start(0);
    const std::uint64_t first = *numbers.bound_wanted({});
    numbers.hear(5000);
    ASSERT_TRUE(numbers.bound_wanted(totem::Instant{std::chrono::milliseconds(30)}));
    numbers.persisted(first);
    EXPECT_FALSE(numbers.usable(numbers.next()));
    EXPECT_EQ(numbers.wait_ends(), totem::Instant{std::chrono::milliseconds(50)});
    numbers.stop_waiting();
    EXPECT_TRUE(numbers.usable(numbers.next()));
    EXPECT_EQ(numbers.wait_ends(), std::nullopt);
}

TEST(RingNumbers, ANumberHeardOfRaisesTheNextRing) {
    RingNumbers numbers;
    numbers.start(0);
    numbers.hear(1000);
    EXPECT_EQ(numbers.own(), 1U);
    EXPECT_EQ(numbers.next(), 1004U);
    numbers.hear(10);
    EXPECT_EQ(numbers.next(), 1004U);
}

TEST(RingNumbers, ANumberThatCannotBeIsNotBelieved) {
    constexpr std::uint64_t kClock = 1'700'000'000'000;
    EXPECT_TRUE(RingNumbers::plausible(3));
    EXPECT_TRUE(RingNumbers::plausible(kClock)) << "a node that lost its file";
    EXPECT_FALSE(RingNumbers::plausible(kClock | std::uint64_t{1} << 50U));
    EXPECT_FALSE(RingNumbers::plausible(~std::uint64_t{0}));
}

// A number of an earlier life must not come back, and rings must still form.
TEST(RingNumbers, ADamagedFileIsStartedOverAboveWhatWasUsed) {
    constexpr std::uint64_t kUsed = std::uint64_t{1} << 45U;
    constexpr std::uint64_t kClock = 1'700'000'000'000;
    for (unsigned bit = 47; bit < 64; ++bit) {
        const std::uint64_t flip = std::uint64_t{1} << bit;
        EXPECT_EQ(RingNumbers::start_over(kUsed | flip, kClock), kUsed) << bit;
        EXPECT_EQ(RingNumbers::start_over(92 | flip, kClock), kClock) << bit;
    }
    EXPECT_EQ(RingNumbers::start_over(RingNumbers::kLargest - 4, kClock), RingNumbers::kLargest - 4)
        << "damaged, but believed by all";
    for (const std::uint64_t stored : {std::uint64_t{0}, ~std::uint64_t{0}}) {
        for (const std::uint64_t clock : {std::uint64_t{0}, kClock, ~std::uint64_t{0}}) {
            RingNumbers numbers;
            numbers.start(RingNumbers::start_over(stored, clock));
            EXPECT_TRUE(RingNumbers::plausible(numbers.next() + RingNumbers::kReserve));
            EXPECT_LT(RingNumbers::kLargest, numbers.limit()) << "others believe it";
        }
    }
}

// ---- timers -------------------------------------------------------------------------------------

// The daemon and the simulator ask the same rule (tests/totemd/ring_number_memo_test.cc has
// the daemon's memory around it).
TEST(UsedNumbers, WithinABootALifeBeginsRightAboveTheLastOne) {
    constexpr std::uint64_t kClock = 1'700'000'000'000;
    const UsedNumbers numbers{.used = 40, .asked = 2048, .durable = 1024};
    EXPECT_EQ(numbers.begin(1024, kClock), 40U);
    EXPECT_EQ(numbers.begin(2048, kClock), 40U) << "written, and nobody heard of it";
    EXPECT_EQ(numbers.begin(512, kClock), kClock) << "an older bound, or another daemon's";
    EXPECT_EQ(numbers.begin(4096, kClock), kClock) << "another daemon's";
}

// A file of the right size and with a possible number may still be an older one, or a clone.
TEST(UsedNumbers, OtherwiseTheHighestOfFileClockAndMemoryCounts) {
    constexpr std::uint64_t kClock = 1'700'000'000'000;
    EXPECT_EQ(UsedNumbers{}.begin(92, kClock), kClock) << "after a boot";
    EXPECT_EQ(UsedNumbers{}.begin(0, kClock), kClock) << "no file";
    EXPECT_EQ(UsedNumbers{}.begin(92, 5), 92U) << "the clock says 1970";
    EXPECT_EQ(UsedNumbers{}.begin(kClock + 7, kClock), kClock + 7);
    const UsedNumbers numbers{.used = 40, .asked = 2048, .durable = 1024};
    EXPECT_EQ(numbers.begin(39, 5), 40U) << "rolled back, and the clock as well";
    EXPECT_EQ(numbers.begin(0, 5), 40U) << "lost, likewise";
    const UsedNumbers damaged{.used = RingNumbers::kLargest + 1};
    EXPECT_EQ(damaged.begin(92, 5), 92U);
}

TEST(UsedNumbers, BootsFromOneFileDifferEvenWithAClockFarBehind) {
    constexpr std::uint64_t kStored = 1'700'000'000'000;
    const std::uint64_t first = UsedNumbers{}.begin(kStored, 20'000);
    EXPECT_GE(first, kStored);
    EXPECT_GE(UsedNumbers{}.begin(kStored, 20'300), first + 300);
    EXPECT_EQ(UsedNumbers{}.begin(RingNumbers::kLargest, 20'000), RingNumbers::kLargest);
}

TEST(Timers, TheEarliestIsTheDeadlineAndComesFirst) {
    Timers timers;
    EXPECT_FALSE(timers.earliest());
    timers.start(TimerId::kTokenLoss, kStart, milliseconds(300));
    timers.start(TimerId::kJoin, kStart, milliseconds(50));
    EXPECT_EQ(timers.earliest(), kStart + milliseconds(50));
    EXPECT_FALSE(timers.take_due(kStart + milliseconds(49)));
    EXPECT_EQ(timers.take_due(kStart + milliseconds(400)), TimerId::kJoin);
    EXPECT_EQ(timers.take_due(kStart + milliseconds(400)), TimerId::kTokenLoss);
    EXPECT_FALSE(timers.earliest());
}

// The join would tell of sets that the consensus timer is about to change.
TEST(Timers, ConsensusGoesBeforeAJoinThatIsDueAtTheSameMoment) {
    Timers timers;
    const Instant now{};
    timers.start(TimerId::kJoin, now, milliseconds(50));
    timers.start(TimerId::kConsensus, now, milliseconds(50));
    EXPECT_EQ(timers.take_due(now + milliseconds(50)), TimerId::kConsensus);
    EXPECT_EQ(timers.take_due(now + milliseconds(50)), TimerId::kJoin);
}

TEST(Timers, AfterAPauseAllRunningOnesStartAgain) {
    Timers timers;
    timers.start(TimerId::kTokenLoss, kStart, milliseconds(300));
    timers.restart_all(kStart + milliseconds(1000));
    EXPECT_EQ(timers.earliest(), kStart + milliseconds(1300));
    EXPECT_FALSE(timers.running(TimerId::kJoin));
}

TEST(Timers, RunOutOnAHostThatKeepsFreezing) {
    Timers timers;
    timers.start(TimerId::kTokenLoss, kStart, milliseconds(300));
    timers.restart_all(kStart + milliseconds(1000));
    // The host runs for 200 ms, until another timer would be due, and freezes again.
    timers.start(TimerId::kTokenRetransmit, kStart + milliseconds(1150), milliseconds(50));
    timers.restart_all(kStart + milliseconds(2000));
    timers.cancel(TimerId::kTokenRetransmit);
    EXPECT_EQ(timers.earliest(), kStart + milliseconds(2100));
}

// ---- the safe line ------------------------------------------------------------------------------

class SafeLine : public ::testing::Test {
  protected:
    void store(std::uint32_t seq, Guarantee guarantee) {
        static_cast<void>(messages_.insert(
            Seq{seq}, {.frame = pool_.allocate(50), .from = NodeId{1}, .guarantee = guarantee}));
    }
    FramePool pool_;
    Ordering messages_;
};

TEST_F(SafeLine, ANumberMustLeaveAndComeBack) {
    messages_.reset(Seq{0});
    store(1, Guarantee::kSafe);
    messages_.token_received(Seq{1});
    EXPECT_EQ(messages_.stable(), Seq{0}) << "seen once: somebody may still lower it";
    messages_.token_sent(Seq{1});
    EXPECT_EQ(messages_.next_deliverable(), nullptr);
    messages_.token_received(Seq{1});
    EXPECT_EQ(messages_.stable(), Seq{1});
    EXPECT_NE(messages_.next_deliverable(), nullptr);
}

TEST_F(SafeLine, TheLowerOfTheTwoCounts) {
    messages_.reset(Seq{0});
    for (std::uint32_t seq = 1; seq <= 9; ++seq) {
        store(seq, Guarantee::kAgreed);
    }
    messages_.token_sent(Seq{9});
    messages_.token_received(Seq{4});
    EXPECT_EQ(messages_.stable(), Seq{4});
    messages_.token_sent(Seq{4});
    messages_.token_received(Seq{9});
    EXPECT_EQ(messages_.stable(), Seq{4});
}

TEST_F(SafeLine, AgreedMessagesWaitBehindASafeOne) {
    messages_.reset(Seq{0});
    store(1, Guarantee::kAgreed);
    store(2, Guarantee::kSafe);
    store(3, Guarantee::kAgreed);
    EXPECT_NE(messages_.next_deliverable(), nullptr);
    messages_.set_delivered(Seq{1});
    EXPECT_EQ(messages_.next_deliverable(), nullptr);
}

TEST_F(SafeLine, OnlyWhatIsDeliveredAndHeldByAllIsForgotten) {
    messages_.reset(Seq{0});
    store(1, Guarantee::kAgreed);
    store(2, Guarantee::kAgreed);
    messages_.token_sent(Seq{2});
    messages_.token_received(Seq{2});
    EXPECT_FALSE(messages_.release());
    messages_.set_delivered(Seq{1});
    EXPECT_TRUE(messages_.release());
    EXPECT_EQ(messages_.released(), Seq{1});
}

TEST_F(SafeLine, AGapIsRequestedAfterSoManyVisitsAndOnce) {
    messages_.reset(Seq{0});
    store(3, Guarantee::kAgreed);
    OrfToken token;
    token.seq = Seq{3};
    std::vector<std::uint32_t> asked;
    const auto note = [&](Seq seq) { asked.push_back(seq.value); };
    for (int visit = 0; visit < 4; ++visit) {
        messages_.request_gaps(token, 5, note);
    }
    EXPECT_TRUE(asked.empty());
    messages_.request_gaps(token, 5, note);
    messages_.request_gaps(token, 5, note);
    EXPECT_EQ(asked, (std::vector<std::uint32_t>{1, 2})) << "listed already: not listed twice";
    EXPECT_EQ(token.rtr.size(), 2U);
}

TEST_F(SafeLine, TheRequestListNeverOverflows) {
    messages_.reset(Seq{0});
    OrfToken token;
    token.seq = Seq{1000};
    for (int visit = 0; visit < 10; ++visit) {
        messages_.request_gaps(token, 1, [](Seq) {});
    }
    EXPECT_EQ(token.rtr.size(), totem::kRtrEntriesMax);
}

}  // namespace
