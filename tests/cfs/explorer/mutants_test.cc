// The search finds the planted bugs about histories. Each is sought where its story is short, and
// with few kinds of moves. explorer_test.cc covers the same stories without a bug.
#include <iostream>

#include <gtest/gtest.h>

#include "tests/cfs/explorer/search.h"
#include "tests/mutants/mutant.h"

namespace cfs::explorer {
namespace {

using Kind = Move::Kind;
using Quorum = Configuration::Quorum;

void expect_caught(const char* bug, const char* property, const Configuration& configuration,
                   Bounds bounds) {
    totem::planted_bug = bug;
    bounds.stops_at_violation = true;
    const Result result = explore(configuration, bounds);
    totem::planted_bug = {};
    ASSERT_TRUE(result.stories.contains(property)) << bug << " does not break: " << property;
    std::cout << bug << ": " << result.stories.at(property);
}

TEST(ExplorerMutants, OverrideEpochWins) {
    expect_caught("override_epoch_wins", "S22", {2, Quorum::kTwoNode}, {3});
}

TEST(ExplorerMutants, OriginsIgnored) {
    expect_caught("origins_ignored", "S22", {2, Quorum::kTwoNode}, {3});
}

TEST(ExplorerMutants, LongestIndexWins) {
    expect_caught("longest_index_wins", "S22", {3, Quorum::kMajority, true},
                  {5, {Kind::kWrite, Kind::kConnect, Kind::kOverride}});
}

TEST(ExplorerMutants, IdleMajorityWins) {
    expect_caught("idle_majority_wins", "S22", {3, Quorum::kMajority, true},
                  {5, {Kind::kWrite, Kind::kConnect, Kind::kOverride}});
}

TEST(ExplorerMutants, EmptyReplicaVotes) {
    expect_caught("empty_replica_votes", "S3", {3, Quorum::kMajority},
                  {4, {Kind::kWrite, Kind::kConnect, Kind::kEmpty}});
}

TEST(ExplorerMutants, QuorumLossForgottenByHalf) {
    expect_caught("quorum_loss_forgotten_by_half", "S3", {2, Quorum::kDevice},
                  {4, {Kind::kWrite, Kind::kConnect}});
}

TEST(ExplorerMutants, RingMembersCount) {
    expect_caught("ring_members_count", "S24", {3, Quorum::kDevice},
                  {3, {Kind::kWrite, Kind::kConnect}});
}

TEST(ExplorerMutants, LoneLostWriteUnsaved) {
    expect_caught("lone_lost_write_unsaved", "S21", {2, Quorum::kTwoNode}, {4});
}

TEST(ExplorerMutants, AbandonedWritesWin) {
    const Bounds bounds{2, {Kind::kWrite, Kind::kAbandonedWrites}};
    expect_caught("survivor_drops_own_tail", "S3", {2, Quorum::kTwoNode, true, false, true},
                  bounds);
    expect_caught("unconfirmed_tail_counts", "S22", {2, Quorum::kDevice, true, false, true},
                  bounds);
}

TEST(ExplorerMutants, PositionsTrusted) {
    expect_caught("positions_trusted", "S21", {3, Quorum::kMajority, true, true},
                  {4, {Kind::kConnect, Kind::kPowerLoss, Kind::kBacklogLoss, Kind::kLongRun}});
}

}  // namespace
}  // namespace cfs::explorer
