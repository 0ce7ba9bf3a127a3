// Which sets may open an epoch while votes change.
#include "cfs/core/replica/earlier_votes.h"

#include <gtest/gtest.h>

#include "tests/cfs/cluster.h"

namespace {

using cfs::EarlierVotes;
using cfs::testing::equal_votes;
using totem::NodeId;

std::vector<NodeId> nodes(std::initializer_list<std::uint32_t> numbers) {
    std::vector<NodeId> list;
    for (const std::uint32_t number : numbers) {
        list.push_back(NodeId{number});
    }
    return list;
}

TEST(EarlierVotes, AreAskedUntilAnEpochOfNewOnesHasOpened) {
    EarlierVotes votes;
    EXPECT_TRUE(votes.sufficient(nodes({})));
    votes.add(3, equal_votes({1, 2, 3}));
    votes.add(4, equal_votes({1, 2, 3, 4, 5}));
    EXPECT_FALSE(votes.sufficient(nodes({3, 4, 5})));
    EXPECT_EQ(votes.missing(nodes({3, 4, 5})), nodes({1, 2}));
    EXPECT_FALSE(votes.sufficient(nodes({1, 2})));
    EXPECT_TRUE(votes.sufficient(nodes({2, 3, 4})));
    votes.open(4);
    EXPECT_TRUE(votes.sufficient(nodes({3, 4, 5})));
    votes.add(2, equal_votes({7}));  // what is older than an open epoch says nothing
    EXPECT_EQ(votes.entries().size(), 1U);
}

TEST(EarlierVotes, OfTwoMembersAreThoseOfBothSinceTheLaterOpenEpoch) {
    const EarlierVotes old({2}, {{2, equal_votes({1, 2, 3})}, {6, equal_votes({1, 2})}});
    const EarlierVotes later({5}, {{5, equal_votes({1, 2, 3, 4})}});
    for (EarlierVotes both : {old, later}) {
        both.merge(old);
        both.merge(later);
        EXPECT_EQ(both.opened().epoch, 5U);
        EXPECT_EQ(both.entries().size(), 2U);
        EXPECT_TRUE(both.covers(old));
        EXPECT_TRUE(both.covers(later));
    }
    EXPECT_FALSE(later.covers(old));
}

// Three nodes are to become seven, and one of them promises; the four are taken back, and the same
// number opens by the votes of three.
TEST(EarlierVotes, ThatWereTakenBackAreNotAskedOnceAnotherEpochOfTheirNumberHasOpened) {
    EarlierVotes returning;
    returning.add(1, equal_votes({1, 2, 3}));
    returning.open(1);
    EarlierVotes others = returning;
    returning.add(2, equal_votes({1, 2, 3, 4, 5, 6, 7}));
    EXPECT_FALSE(others.covers(returning));  // it may have opened
    others.add(2, equal_votes({1, 2, 3}));
    EXPECT_FALSE(others.covers(returning));
    others.open(2);
    EXPECT_TRUE(others.covers(returning));
    EarlierVotes both = returning;
    both.merge(others);
    EXPECT_EQ(both, others);
    others.merge(returning);
    EXPECT_EQ(both, others);
}

// After opposing overrides two epochs with one number may both have acknowledged something.
TEST(EarlierVotes, OfOneNumberAreAllAskedWhenNobodyHadToPromiseBoth) {
    EarlierVotes one;
    EarlierVotes other;
    one.add(2, equal_votes({1, 2, 3}));
    one.open(2);
    other.add(2, equal_votes({3, 4, 5}));  // and has opened, which this one has not heard
    EXPECT_FALSE(one.covers(other));
    one.merge(other);
    EXPECT_EQ(one.entries().size(), 2U);
    EarlierVotes lowered;
    lowered.open(2);
    EXPECT_FALSE(lowered.covers(other));
    lowered.merge(other);
    EXPECT_EQ(lowered.entries().size(), 1U);
}

// The votes that stay are those of the last epoch that had them.
TEST(EarlierVotes, CountOnceHoweverManyEpochsHadThem) {
    EarlierVotes votes;
    for (std::uint64_t epoch = 1; epoch < 5; ++epoch) {
        votes.add(epoch, equal_votes({1, 2, 3}));
    }
    ASSERT_EQ(votes.entries().size(), 1U);
    EXPECT_EQ(votes.entries().front().epoch, 4U);
}

}  // namespace
