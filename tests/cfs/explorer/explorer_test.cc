// No story of up to so many moves breaks a property of the files (README.md in this folder).
//
// QUORATE_FULL=1 searches one move deeper. Without it, EXPLORER_QUICK=1 takes a move from those
// of more than three. EXPLORER_MOVES sets the depth of every search.
#include <algorithm>
#include <cstdlib>
#include <iostream>

#include <gtest/gtest.h>

#include "tests/cfs/explorer/search.h"

namespace cfs::explorer {
namespace {

using Kind = Move::Kind;
using Quorum = Configuration::Quorum;

struct Case {
    Configuration configuration;
    unsigned moves = 0;
    std::string limited_to{};   // names `kinds`
    std::vector<Kind> kinds{};  // empty: all
};

std::ostream& operator<<(std::ostream& out, const Case& each) {
    return out << text(each.configuration)
               << (each.kinds.empty() ? "" : ", only " + each.limited_to);
}

// NOLINTBEGIN(concurrency-mt-unsafe): there is one thread
unsigned depth_of(const Case& each) {
    if (const char* const moves = std::getenv("EXPLORER_MOVES")) {
        return static_cast<unsigned>(std::stoul(moves));
    }
    if (std::getenv("QUORATE_FULL") != nullptr) {
        return each.moves + 1;
    }
    return std::getenv("EXPLORER_QUICK") != nullptr && each.moves > 3 ? each.moves - 1 : each.moves;
}
// NOLINTEND(concurrency-mt-unsafe)

std::string name_of(const ::testing::TestParamInfo<Case>& each) {
    std::string name = ::testing::PrintToString(each.param);
    std::erase(name, ',');
    std::ranges::replace(name, ' ', '_');
    return name;
}

class Stories : public ::testing::TestWithParam<Case> {};

TEST_P(Stories, BreakNoProperty) {
    const Result result =
        explore(GetParam().configuration, {depth_of(GetParam()), GetParam().kinds});
    std::cout << GetParam() << ": complete to " << result.states.size() - 1
              << " moves; new states by move:";
    for (const std::size_t states : result.states) {
        std::cout << ' ' << states;
    }
    std::cout << "; verdicts " << std::hex << result.verdicts << std::dec << '\n';
    for (const auto& [property, story] : result.stories) {
        ADD_FAILURE() << "Broken property: " << property << ".\n" << story;
    }
}

INSTANTIATE_TEST_SUITE_P(
    Explorer, Stories,
    ::testing::Values(Case{{2, Quorum::kMajority, false}, 5}, Case{{2, Quorum::kMajority, true}, 5},
                      Case{{2, Quorum::kDevice, false}, 5}, Case{{2, Quorum::kDevice, true}, 5},
                      Case{{2, Quorum::kTwoNode, false}, 5}, Case{{2, Quorum::kTwoNode, true}, 5},
                      Case{{3, Quorum::kMajority, false}, 4}, Case{{3, Quorum::kMajority, true}, 4},
                      Case{{3, Quorum::kDevice, false}, 3}, Case{{3, Quorum::kDevice, true}, 3}),
    name_of);

// With fewer kinds of moves, longer stories fit into the time.
INSTANTIATE_TEST_SUITE_P(Longer, Stories,
                         ::testing::Values(Case{{3, Quorum::kMajority, true},
                                                6,
                                                "cuts and overrides",
                                                {Kind::kWrite, Kind::kConnect, Kind::kOverride,
                                                 Kind::kKeep}},
                                           Case{{3, Quorum::kMajority, true},
                                                5,
                                                "cuts and backlogs",
                                                {Kind::kWrite, Kind::kConnect, Kind::kBacklogLoss}},
                                           Case{{3, Quorum::kMajority, true, true},
                                                3,
                                                "cuts and power losses",
                                                {Kind::kWrite, Kind::kConnect, Kind::kPowerLoss,
                                                 Kind::kBacklogLoss, Kind::kLongRun}}),
                         name_of);

Case with_abandoned_writes(Quorum quorum) {
    return {{.nodes = 2, .quorum = quorum, .files_follow_quorum = true, .abandoned_writes = true},
            5,
            "cuts and abandoned writes",
            {Kind::kWrite, Kind::kConnect, Kind::kAbandonedWrites}};
}

INSTANTIATE_TEST_SUITE_P(Abandoned, Stories,
                         ::testing::Values(with_abandoned_writes(Quorum::kDevice),
                                           with_abandoned_writes(Quorum::kTwoNode)),
                         name_of);

// Nodes 2 and 3 have different states in epoch 2. Node 1 is past that epoch and sees no conflict,
// so it proposes at once, and node 3's Conflict comes too late.
TEST(FoundStory, ALateConflictEndsOnlyOneRound) {
    const Configuration configuration{3, Quorum::kMajority, true};
    const std::vector<Move> moves{
        {Kind::kConnect, only(1) | only(2)}, {Kind::kBacklogLoss, only(1)},
        {Kind::kConnect, only(1) | only(3)}, {Kind::kWrite, only(1)},
        {Kind::kConnect, only(1) | only(2)}, {Kind::kBacklogLoss, only(2)}};
    Story story(configuration);
    for (const Move& move : moves) {
        story.play(move);
    }
    story.end();
    EXPECT_FALSE(story.violation()) << narrate(configuration, moves);
}

class Fingerprinting : public ::testing::TestWithParam<Case> {};

// If a fingerprint left out something that matters, merging states would hide others, or verdicts.
TEST_P(Fingerprinting, HidesNothing) {
    const unsigned moves = depth_of(GetParam());
    const Result merged = explore(GetParam().configuration, {.moves = moves});
    const Result all = explore(GetParam().configuration, {.moves = moves, .merges_states = false});
    EXPECT_EQ(merged.states, all.states);
    EXPECT_EQ(merged.verdicts, all.verdicts);
}

INSTANTIATE_TEST_SUITE_P(Explorer, Fingerprinting,
                         ::testing::Values(Case{{2, Quorum::kDevice, true}, 3},
                                           Case{{2, Quorum::kTwoNode, false}, 3},
                                           Case{{3, Quorum::kMajority, true}, 2}),
                         name_of);

}  // namespace
}  // namespace cfs::explorer
