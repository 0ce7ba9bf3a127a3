// No story within the bounds of the README.md in this folder breaks a property of corosync.conf.
#include <algorithm>
#include <cstdlib>
#include <iostream>

#include <gtest/gtest.h>

#include "tests/reconfig/explorer/search.h"

namespace reconfig::rejoin::explorer {
namespace {

constexpr unsigned kAnyLength = 100;
constexpr unsigned kOnlySealedWithCfsd = 1;

// NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread
bool full() { return std::getenv("QUORATE_FULL") != nullptr; }

// Sealed or not, with each installer. Sleeping needs a seal and an installer.
void expect_no_story(Site site, const Bounds& bounds, unsigned variants = 6) {
    std::size_t states = 0;
    std::size_t with_commands = 0;
    for (unsigned variant = 0; variant < (site.sleeps ? 2 : variants); ++variant) {
        site.sealed = variant < 3;
        site.installer = static_cast<Installer>(variant % 3);
        const Result result = explore(site, bounds);
        states += result.states;
        with_commands += result.with_commands;
        EXPECT_TRUE(result.complete || bounds.moves != kAnyLength);
        for (const auto& [property, story] : result.stories) {
            ADD_FAILURE() << "sealed " << site.sealed << ", installer " << variant % 3 << ": "
                          << property << ": " << story;
        }
    }
    std::cout << states << " states, " << with_commands << " that need a command\n";
}

TEST(ConfigExplorer, TwoNodes) { expect_no_story({2}, {2, kAnyLength}); }
TEST(ConfigExplorer, TwoNodesAndASpare) { expect_no_story({3, true}, {2, 6}); }
TEST(ConfigExplorer, ThreeNodesAndOneEdit) { expect_no_story({3}, {1, kAnyLength}); }
TEST(ConfigExplorer, ThreeNodesAndTwoEdits) { expect_no_story({3}, {2, full() ? 7U : 5U}); }
TEST(ConfigExplorer, UnequalVotes) {
    using Votes = decltype(Site::votes);
    for (const Votes& votes : {Votes{1, 1, 2}, Votes{2, 1, 1}, Votes{1, 1, 3}, Votes{3, 1, 1}}) {
        SCOPED_TRACE(::testing::PrintToString(votes));
        expect_no_story({.votes = votes}, {1, 6});
    }
}
TEST(ConfigExplorer, TwoNodesWithUnequalVotes) {
    expect_no_story({.nodes = 2, .votes = {2, 1}}, {2, full() ? 9U : 7U});
}
TEST(ConfigExplorer, ThreeNodesAndASpare) { expect_no_story({4, true}, {1, full() ? 7U : 4U}); }
TEST(ConfigExplorer, FourNodesAndOneEdit) { expect_no_story({4}, {1, full() ? 6U : 3U}); }
TEST(ConfigExplorer, FourNodesAndTwoEdits) { expect_no_story({4}, {2, full() ? 5U : 3U}); }

TEST(DeviceExplorer, TwoNodes) {
    expect_no_story({.nodes = 2, .device = Device::kFfsplit}, full() ? Bounds{3, 8} : Bounds{2, 7});
}
TEST(DeviceExplorer, TwoNodesAndASpare) {
    expect_no_story({.spare = true, .device = Device::kFfsplit}, {4, full() ? 6U : 5U});
}
// Six moves replace a node and let the old one return.
TEST(DeviceExplorer, TwoNodesAndASpareWithCfsd) {
    expect_no_story({.spare = true, .device = Device::kFfsplit}, {4, full() ? 7U : 6U},
                    kOnlySealedWithCfsd);
}
TEST(DeviceExplorer, ThreeNodes) {
    expect_no_story({.device = Device::kLms}, {2, full() ? 6U : 5U});
}
TEST(DeviceExplorer, ThreeNodesAndASpareWithCfsd) {
    expect_no_story({.nodes = 4, .spare = true, .device = Device::kLms}, {3, full() ? 5U : 4U},
                    kOnlySealedWithCfsd);
}

TEST(SleepExplorer, TwoNodes) {
    expect_no_story({.nodes = 2, .sleeps = true},
                    {.edits = 1, .moves = full() ? 10U : 7U, .nights = 2, .restores = true});
}
TEST(SleepExplorer, ThreeNodesAndARestore) {
    expect_no_story({.sleeps = true}, {.moves = full() ? 9U : 6U, .nights = 3, .restores = true});
}
TEST(SleepExplorer, ThreeNodesAndAnEdit) {
    expect_no_story({.sleeps = true, .reserve = 1},
                    {.edits = 1, .moves = full() ? 8U : 5U, .nights = 2});
}
TEST(SleepExplorer, TwoNodesAndASpare) {
    expect_no_story({.spare = true, .sleeps = true, .reserve = 1},
                    {.edits = 2, .moves = full() ? 8U : 5U, .nights = 1});
}

// Only the deep searches reach these. tests/e2e/long_stories_test.py and the table of recipes play
// most of them on daemons.
void expect_allowed(const Site& site, const std::string& story, unsigned edits = 2) {
    const Result result = replay(site, {.edits = edits, .nights = 2}, story);
    for (const auto& [property, broken] : result.stories) {
        ADD_FAILURE() << property << ": " << broken;
    }
    EXPECT_EQ(result.states, std::ranges::count(story, ';') + 2) << "a move was not played";
}

TEST(LongStories, ADraftOnAForcedFileMeetsANodeWithoutQuorum) {
    expect_allowed({},
                   "cut off 1; override on 1; edit own votes on 1; cut off 2; stop 1; "
                   "edit the entry of 2 on 1 by hand; heal");
}
TEST(LongStories, AnOutdatedNodeJoinsBesideAnOverride) {
    expect_allowed({.sealed = false},
                   "edit own votes on 1; stop 1; stop 3; edit own votes on 3 by hand; "
                   "override on 3; start 1");
}
TEST(LongStories, ANewNodeEditsTheFileThatAddedIt) {
    expect_allowed({.spare = true, .sleeps = true, .reserve = 1},
                   "cut off 1; override on 1; edit the entry of 3 on 1; start 3; override on 3; "
                   "edit the entry of 2 on 3; cut off 2");
}
TEST(LongStories, AHalfConfirmsTheFileThatAddsANode) {
    expect_allowed({.spare = true, .device = Device::kFfsplit},
                   "cut off 2; edit an option on 1; add 3 on 1; heal; stop 1; "
                   "edit the entry of the device on 1 by hand",
                   3);
}
TEST(LongStories, ANodeOfABrokenMajorityGivesWayAlone) {
    const std::string rescue = "stop 1; cut off 1+2; edit own votes on 1 by hand; ";
    expect_allowed({4}, rescue + "cut off 1+3; cut off 1");
    expect_allowed({4}, rescue + "cut off 2; cut off 1+2; cut off 2");
}
TEST(LongStories, ASleeperGivesWayWhileItsKeeperIsOff) {
    expect_allowed({.sleeps = true, .reserve = 1},
                   "sleep 1; start 1; sleep 2; edit all votes to 1 on 2 by hand; override on 2; "
                   "stop 3; cut off 2; start 3");
}
TEST(LongStories, AnOverrideGivesWayAndLeavesItsNewNodeBehind) {
    expect_allowed({.nodes = 4, .spare = true, .device = Device::kLms},
                   "cut off 1; cut off 1+3; remove the device on 2; add 4 on 2; heal", 3);
}
TEST(LongStories, AFurtherEditOfARescueIsForced) {
    const Site site{.spare = true, .installer = Installer::kOther, .sleeps = true, .reserve = 1};
    const std::string rescue =
        "sleep 1; edit all votes to 1 on 1 by hand; stop 2; override on 1; stop 1; ";
    expect_allowed(site, rescue + "edit the entry of 2 on 1 by hand; start 2");
    expect_allowed(site, rescue + "edit an option on 1 by hand; override on 1; start 2");
}

}  // namespace
}  // namespace reconfig::rejoin::explorer
