// Planted bugs of the replication protocol, each caught by the random schedules: built from the
// copy that tests/mutants/plant makes.
#include <string>

#include <gtest/gtest.h>

#include "tests/cfs/cluster.h"
#include "tests/cfs/replica_schedule.h"
#include "tests/mutants/mutant.h"

namespace {

class ReplicaMutant : public ::testing::TestWithParam<const char*> {
  protected:
    ~ReplicaMutant() override { totem::planted_bug = {}; }
};

TEST_P(ReplicaMutant, IsCaught) {
    totem::planted_bug = GetParam();
    std::string caught;
    std::uint64_t seed = 0;
    while (caught.empty() && seed < 20000) {
        caught = cfs::testing::run_schedule(++seed).broken;
    }
    EXPECT_NE(caught, "") << GetParam();
    // Replicas that differ, or what callers were told being wrong; not merely a standstill.
    EXPECT_EQ(caught.front(), 'S') << caught;
    RecordProperty("caught", std::to_string(seed) + ": " + caught);
}

INSTANTIATE_TEST_SUITE_P(All, ReplicaMutant,
                         ::testing::Values("ack_on_delivery", "ack_without_majority",
                                           "store_at_delivery", "longest_index_wins",
                                           "retry_applied_twice", "promise_before_stored"),
                         [](const auto& param) { return std::string(param.param); });

// What the writer's invariants say after one write, without the state.
std::string broken_invariant_with(const char* bug) {
    totem::planted_bug = bug;
    cfs::testing::Cluster cluster({.nodes = {1, 2, 3, 4, 5}});
    for (const std::uint32_t id : cluster.options.nodes) {
        cluster.start(id);
    }
    cluster.settle();
    cluster.input(1, cfs::Tick{});  // a step while its promise is on the way to the disk
    cluster.run(std::chrono::milliseconds{100});
    cluster.make(1, "file");
    cluster.run(std::chrono::milliseconds{100});
    totem::planted_bug = {};
    const std::string_view text = cluster.replica(1).broken_invariant().value_or("");
    return std::string(text.substr(0, text.find(" (")));
}

TEST(ReplicaInvariants, SeeASlipInTheFirstWrite) {
    EXPECT_EQ(broken_invariant_with(""), "");
    EXPECT_EQ(broken_invariant_with("promise_before_stored"),
              "the promise was sent before it was stored");
    EXPECT_EQ(broken_invariant_with("store_at_delivery"),
              "applied an operation that is not ordered");
    EXPECT_EQ(broken_invariant_with("ack_without_majority"),
              "an operation was acknowledged that no replica quorum has stored");
    EXPECT_EQ(broken_invariant_with("ring_members_count"),
              "an operation counts as ordered without a replica quorum");
}

TEST(ReplicaPowerCut, FindsStoringAtDelivery) {
    EXPECT_EQ(cfs::testing::run_power_cut_of_all(), "");
    totem::planted_bug = "store_at_delivery";
    EXPECT_NE(cfs::testing::run_power_cut_of_all(), "");
    totem::planted_bug = {};
}

TEST(ReplicaOldHello, FindsAPromiseOfWhoHasMore) {
    EXPECT_EQ(cfs::testing::run_old_hello(), "");
    totem::planted_bug = "promise_above_parent";
    EXPECT_EQ(cfs::testing::run_old_hello(), "S3: /acknowledged was acknowledged and is lost");
    totem::planted_bug = {};
}

TEST(ReplicaRetry, FindsWhatIsAcknowledgedForAnEarlierEpoch) {
    EXPECT_EQ(cfs::testing::run_retry_in_later_epoch(), "");
    totem::planted_bug = "ack_of_earlier_epoch";
    EXPECT_EQ(cfs::testing::run_retry_in_later_epoch(), "S3: /first was acknowledged and is lost");
    totem::planted_bug = {};
}

TEST(ReplicaVotes, FindsThatEarlierOnesAreForgotten) {
    EXPECT_EQ(cfs::testing::run_votes_of_two_more(), "");
    totem::planted_bug = "earlier_votes_forgotten";
    EXPECT_EQ(cfs::testing::run_votes_of_two_more().front(), 'S');
    std::string caught;
    // A standstill does not count.
    for (std::uint64_t seed = 1; !caught.starts_with('S') && seed < 20000; ++seed) {
        caught = cfs::testing::run_schedule_with_votes(seed).broken;
    }
    EXPECT_TRUE(caught.starts_with('S')) << caught;
    totem::planted_bug = {};
}

TEST(ReplicaWithoutMutant, IsSound) {
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
        EXPECT_EQ(cfs::testing::run_schedule(seed).broken, "");
    }
}

}  // namespace
