// The record of the last confirmed file, and which rings have a majority.
#include "reconfig/rejoin/confirmation.h"

#include <fstream>
#include <iterator>

#include <gtest/gtest.h>

#include "reconfig/rejoin/origin.h"

namespace reconfig::rejoin {
namespace {

TEST(ConfirmedRecord, Format1IsReadAndAnyPartOfItIsRefused) {
    std::ifstream in("tests/data/released/totemd_confirmed");
    const std::string text{std::istreambuf_iterator<char>(in), {}};
    const Confirmed record{18446744073709551615U, {7, 99}, {{NodeId{1}, 2}, {NodeId{4}, 0}}, 1};
    EXPECT_EQ(decode_confirmed(text), record);
    EXPECT_EQ(encode(record), text);
    for (std::size_t size = 0; size < text.size(); ++size) {
        EXPECT_FALSE(decode_confirmed(text.substr(0, size))) << size;
    }
}

TEST(OriginRecord, Format1IsReadAndGivesWayToALaterConfirmedFile) {
    std::ifstream in("tests/data/released/totemd_origin");
    const std::string text{std::istreambuf_iterator<char>(in), {}};
    Confirmed base{5, {7, 99}, {{NodeId{1}, 1}, {NodeId{4}, 1}}};
    const Origin origin{Confirmed{5, {8, 11}, {{NodeId{1}, 1}}},
                        {{7, 11}},
                        base,
                        {9, 12},
                        {NodeId{1}},
                        {NodeId{4}},
                        3};
    EXPECT_EQ(decode_origin(text, base), origin);
    EXPECT_EQ(encode(origin), text);
    for (std::size_t size = 0; size < text.size(); ++size) {
        EXPECT_FALSE(decode_origin(text.substr(0, size), base)) << size;
    }
    base.file.version = 9;
    EXPECT_EQ(decode_origin(text, base),
              (Origin{base, {}, {}, {}, origin.seen, origin.ignored, 3}));
}

TEST(Confirmation, HalfOfTheVotesSufficeOnlyInARingThatKeptItsMajority) {
    rejoin::Setup setup;
    setup.self = NodeId{1};
    setup.nodes = {{NodeId{1}, "a", {}, 1}, {NodeId{2}, "b", {}, 1}};
    Standing own;
    own.file = {8, 99};
    own.stored = true;
    const std::optional previous = record_of(setup, {7, 98});
    const RingState alone{Quorum::kOverride, false, {{NodeId{1}, 8}}};
    EXPECT_FALSE(is_confirmed({setup, own, previous, false}, alone, {}));
    EXPECT_TRUE(is_confirmed({setup, own, previous, true}, alone, {}));
}

TEST(Confirmation, AHalfThatWouldLoseTheTieConfirmsNothing) {
    rejoin::Setup setup;
    setup.self = NodeId{2};
    setup.nodes = {{NodeId{1}, "a", {}, 1}, {NodeId{2}, "b", {}, 1}};
    Standing own;
    own.file = {8, 99};
    own.stored = true;
    const std::optional previous = record_of(setup, {7, 98});
    const RingState both{Quorum::kMajority, false, {{NodeId{1}, 7}, {NodeId{2}, 8}}};
    setup.tie_breaker.kind = votequorum::TieBreaker::Kind::kLowest;
    EXPECT_FALSE(is_confirmed({setup, own, previous, true}, both, {}));
    setup.tie_breaker.kind = votequorum::TieBreaker::Kind::kHighest;
    EXPECT_TRUE(is_confirmed({setup, own, previous, true}, both, {}));
}

TEST(QuorumOfARing, IsAMajorityOnlyByTheVotesOfTheFile) {
    EXPECT_EQ(quorum_of({true, false, false, 2, 3, 3}), Quorum::kMajority);
    EXPECT_EQ(quorum_of({true, false, false, 2, 4, 4}), Quorum::kMajority);  // a tie-breaker
    EXPECT_EQ(quorum_of({true, false, false, 2, 2, 3}), Quorum::kMajority);  // lowered
    EXPECT_EQ(quorum_of({true, false, true, 2, 2, 2}), Quorum::kMajority);
    EXPECT_EQ(quorum_of({true, false, true, 1, 2, 2}), Quorum::kOverride);  // two_node
    EXPECT_EQ(quorum_of({true, false, false, 1, 1, 3}), Quorum::kOverride);
    EXPECT_EQ(quorum_of({true, false, false, 2, 2, 4}), Quorum::kOverride);
    EXPECT_EQ(quorum_of({true, true, false, 3, 5, 3}), Quorum::kOverride);
    EXPECT_EQ(quorum_of({false, false, false, 2, 3, 3}), Quorum::kNone);
}

}  // namespace
}  // namespace reconfig::rejoin
