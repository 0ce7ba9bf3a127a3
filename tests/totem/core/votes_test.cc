// Majorities, and the two rules for a tie.
#include "totem/core/votes.h"

#include <gtest/gtest.h>

namespace totem {
namespace {

TEST(Votes, OnlyExactlyHalfDependsOnTheTie) {
    for (std::uint64_t total = 0; total < 9; ++total) {
        for (std::uint64_t held = 0; held < 9; ++held) {
            const Votes votes{held, total};
            EXPECT_EQ(votes.is_majority(Tie::kLoses), 2 * held > total);
            EXPECT_EQ(votes.is_majority(Tie::kWins), held != 0 && 2 * held >= total);
            EXPECT_EQ(votes.is_majority(Tie::kLoses),
                      held != 0 && total <= Votes::highest_total_for(held));
        }
    }
}

}  // namespace
}  // namespace totem
