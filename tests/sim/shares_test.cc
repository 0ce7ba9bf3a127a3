// The share of its occasions at which each property was checked.
#include "sim/scenario/shares.h"

#include <gtest/gtest.h>

#include "sim/trace/checker.h"

namespace sim::shares_test {
namespace {

TEST(Shares, AddUpByPropertyAndCause) {
    Findings run;
    EXPECT_TRUE(run.applies("S3"));
    EXPECT_FALSE(run.applies("S3", "an override"));
    Tally sum = run.tally();
    add_tally(sum, run.tally());
    EXPECT_EQ(share_lines(sum).at(0),
              "S3 (no lost write): checked 2 of 4 times (50 %); excused: 2 by an override");
    EXPECT_EQ(shortfalls(sum, {{"S3", 50}}).size(), 0U);
    EXPECT_EQ(shortfalls(sum, {{"S3", 51}, {"Q17", 0}}).size(), 2U);
}

TEST(Shares, LateWritesUnderLossAreJudgedOverTheCampaign) {
    const auto fails = [](std::uint64_t in_time, std::uint64_t late) {
        Tally tally;
        tally["L19"] = {in_time, {{"chance", late}}};
        return !shortfalls(tally, {}).empty();
    };
    EXPECT_FALSE(fails(0, 1));
    EXPECT_TRUE(fails(10, 2));
    EXPECT_FALSE(fails(100, 2));
}

Tally tally_with_misses(int misses) {
    Findings run;
    run.applies("N4");
    for (int i = 0; i < misses; ++i) {
        run.miss("path-health", {}, "N4", "late");
    }
    EXPECT_FALSE(run.first());
    return run.tally();
}

TEST(Shares, APredictionMayBeMissedByOneSeedAndOneInAHundred) {
    const auto fails = [](int seeds, int missed) {
        Tally sum;
        for (int seed = 0; seed < seeds; ++seed) {
            add_tally(sum, tally_with_misses(seed < missed ? 3 : 0));
        }
        return !shortfalls(sum, {}).empty();
    };
    EXPECT_FALSE(fails(1, 1));
    EXPECT_TRUE(fails(99, 2));
    EXPECT_FALSE(fails(100, 2));
    EXPECT_TRUE(fails(100, 3));
}

TEST(Shares, AWrongFloorIsRefused) {
    EXPECT_EQ(*parse_floors("Q17=60,S3=85"), (Floors{{"Q17", 60}, {"S3", 85}}));
    for (const char* text : {"", "S3", "S3=", "S3=101", "S3=-1", "S3=5%", "S3=5,", "Z9=5"}) {
        EXPECT_FALSE(parse_floors(text)) << text;
    }
}

}  // namespace
}  // namespace sim::shares_test
