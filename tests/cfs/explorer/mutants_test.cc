// The search finds the planted bugs about histories. Each is sought where its story is short, and
// with few kinds of moves. explorer_test.cc covers the same stories without a bug.
#include <iostream>

#include <gtest/gtest.h>

#include "tests/cfs/explorer/search.h"
#include "totem/core/mutant.h"

namespace cfs::explorer {
namespace {

using Kind = Move::Kind;
using Quorum = Configuration::Quorum;

void expect_caught(const char* bug, Property property, const Configuration& configuration,
                   Bounds bounds) {
    totem::planted_bug = bug;
    bounds.stops_at_violation = true;
    const Result result = explore(configuration, bounds);
    totem::planted_bug = {};
    ASSERT_TRUE(result.stories.contains(property)) << bug << " does not break: " << text(property);
    std::cout << bug << ": " << result.stories.at(property);
}

TEST(ExplorerMutants, OverrideEpochWins) {
    expect_caught("override_epoch_wins", Property::kOnlyWriterKept, {2, Quorum::kTwoNode}, {3});
}

TEST(ExplorerMutants, OriginsIgnored) {
    expect_caught("origins_ignored", Property::kOnlyWriterKept, {2, Quorum::kTwoNode}, {3});
}

TEST(ExplorerMutants, LongestIndexWins) {
    expect_caught("longest_index_wins", Property::kOnlyWriterKept, {3, Quorum::kMajority, true},
                  {5, {Kind::kWrite, Kind::kConnect, Kind::kOverride}});
}

TEST(ExplorerMutants, IdleMajorityWins) {
    expect_caught("idle_majority_wins", Property::kOnlyWriterKept, {3, Quorum::kMajority, true},
                  {5, {Kind::kWrite, Kind::kConnect, Kind::kOverride}});
}

TEST(ExplorerMutants, EmptyReplicaVotes) {
    expect_caught("empty_replica_votes", Property::kKept, {3, Quorum::kMajority},
                  {4, {Kind::kWrite, Kind::kConnect, Kind::kEmpty}});
}

TEST(ExplorerMutants, QuorumLossForgottenByHalf) {
    expect_caught("quorum_loss_forgotten_by_half", Property::kKept, {2, Quorum::kDevice},
                  {4, {Kind::kWrite, Kind::kConnect}});
}

TEST(ExplorerMutants, RingMembersCount) {
    expect_caught("ring_members_count", Property::kInvariants, {3, Quorum::kDevice},
                  {3, {Kind::kWrite, Kind::kConnect}});
}

TEST(ExplorerMutants, LoneLostWriteUnsaved) {
    expect_caught("lone_lost_write_unsaved", Property::kKeptOrSaved, {2, Quorum::kTwoNode}, {4});
}

TEST(ExplorerMutants, PositionsTrusted) {
    expect_caught("positions_trusted", Property::kKeptOrSaved, {3, Quorum::kMajority, true, true},
                  {4, {Kind::kConnect, Kind::kPowerLoss, Kind::kBacklogLoss, Kind::kLongRun}});
}

}  // namespace
}  // namespace cfs::explorer
