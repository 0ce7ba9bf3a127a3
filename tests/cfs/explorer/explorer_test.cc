// No story of up to so many moves breaks a property of the files.
//
// QUORATE_FULL=1 searches deeper, and EXPLORER_MOVES sets the depth for all clusters.
#include <cstdlib>
#include <iostream>

#include <gtest/gtest.h>

#include "tests/cfs/explorer/search.h"

namespace cfs::explorer {
namespace {

using Quorum = Configuration::Quorum;

// NOLINTBEGIN(concurrency-mt-unsafe): there is one thread
unsigned depth(unsigned usual) {
    if (const char* const moves = std::getenv("EXPLORER_MOVES")) {
        return static_cast<unsigned>(std::stoul(moves));
    }
    return std::getenv("QUORATE_FULL") != nullptr ? usual + 1 : usual;
}
// NOLINTEND(concurrency-mt-unsafe)

// Without files_follow_quorum, and with it.
void expect_no_story(unsigned nodes, Quorum quorum, unsigned moves) {
    for (const bool files_follow_quorum : {false, true}) {
        const Configuration configuration{nodes, quorum, files_follow_quorum};
        const Result result = explore(configuration, {depth(moves)});
        std::cout << text(configuration) << ": complete to " << result.states.size() - 1
                  << " moves; new states by move:";
        for (const std::size_t states : result.states) {
            std::cout << ' ' << states;
        }
        std::cout << "; verdicts " << std::hex << result.verdicts << std::dec << std::endl;
        for (const auto& [property, story] : result.stories) {
            ADD_FAILURE() << "It is not true that " << text(property) << ".\n" << story;
        }
    }
}

TEST(FilesExplorer, TwoNodes) { expect_no_story(2, Quorum::kMajority, 4); }
TEST(FilesExplorer, TwoNodesAndADevice) { expect_no_story(2, Quorum::kDevice, 4); }
TEST(FilesExplorer, TwoNodesWithTwoNode) { expect_no_story(2, Quorum::kTwoNode, 4); }
TEST(FilesExplorer, ThreeNodes) { expect_no_story(3, Quorum::kMajority, 3); }
TEST(FilesExplorer, ThreeNodesAndADevice) { expect_no_story(3, Quorum::kDevice, 3); }

// If a fingerprint left out something that matters, merging states would hide others, or verdicts.
TEST(FilesExplorer, MergingStatesHidesNothing) {
    for (const Configuration& configuration :
         {Configuration{2, Quorum::kDevice, true}, Configuration{2, Quorum::kTwoNode, false},
          Configuration{3, Quorum::kMajority, true}}) {
        const unsigned moves = depth(configuration.nodes == 2 ? 3 : 2);
        const Result merged = explore(configuration, {.moves = moves});
        const Result all = explore(configuration, {.moves = moves, .merges_states = false});
        EXPECT_EQ(merged.states, all.states) << text(configuration);
        EXPECT_EQ(merged.verdicts, all.verdicts) << text(configuration);
    }
}

}  // namespace
}  // namespace cfs::explorer
