// What health says about a witness.
#include <gtest/gtest.h>

#include "health/checks.h"
#include "health/daemon_report.h"
#include "tests/health/clusters.h"

namespace health::health_test {
namespace {

// The last node is the witness.
Facts with_witness(std::uint32_t count = 3) {
    Facts facts = cluster_of(count);
    facts.nodes.back().witness = true;
    facts.votes.listed = count;
    facts.release = "0.14.0";
    for (ReplicaFacts& replica : facts.replicas) {
        replica.release = facts.release;
    }
    return facts;
}

// Network 0 to the witness is down, and network 1 is up.
Facts with_one_path_to_the_witness(const std::string& second_address) {
    Facts facts = with_witness();
    facts.host.running = {{address_setting(NodeId{3}) + '0', "192.0.2.3"},
                          {address_setting(NodeId{3}) + '1', second_address}};
    const Stamp at{.node = facts.self};
    facts.present.events = {{Path{NodeId{3}, PathState::kDown, Fault::kDead, Fault::kDead, 0}, at},
                            {Path{.peer = NodeId{3}, .state = PathState::kUp, .network = 1}, at}};
    join_repeated_paths(facts);
    return facts;
}

TEST(Witness, LinksWithOneAddressAreOnePathAsGoodAsTheBest) {
    const Facts repeated = with_one_path_to_the_witness("192.0.2.3");
    EXPECT_EQ(problems_of(repeated) + warnings_of(repeated), "");
    const Facts distinct = with_one_path_to_the_witness("198.51.100.3");
    EXPECT_TRUE(has(assess(distinct).problems, Cause::kNetworkCut));
    EXPECT_EQ(warnings_of(distinct), "last_network 3");
}

TEST(Witness, OnlyAnOlderReleaseIsAWarningOfItsOwn) {
    Facts facts = with_witness();
    facts.replicas.back().release = "0.9.0";
    EXPECT_EQ(warnings_of(facts), "witness_release 3");
    facts.replicas.back().release = "0.15.0";
    EXPECT_EQ(warnings_of(facts), "");
    facts = with_witness();
    facts.replicas.back().hides_witnesses = false;
    EXPECT_EQ(warnings_of(facts), "witness_release 3");
}

TEST(Witness, ANodeThatDoesNotHideItIsAWarning) {
    Facts facts = with_witness();
    facts.replicas[1].hides_witnesses = false;
    EXPECT_EQ(warnings_of(facts), "witness_shown 2");
    facts.nodes.back().witness = false;
    EXPECT_EQ(warnings_of(facts), "");
}

TEST(Witness, AnEvenNumberOfVotesIsAWarningUnlessAKeeperMakesIt) {
    EXPECT_EQ(warnings_of(with_witness(3)), "");
    Facts facts = with_witness(4);
    EXPECT_EQ(warnings_of(facts), "witness_even 4");
    facts.nodes.front().keeper = true;
    EXPECT_FALSE(has(assess(facts).warnings, Cause::kWitnessEven));
}

TEST(Witness, OnlyItsOwnCfsdLeavesTheFilesUnprotected) {
    for (const std::size_t down : {1U, 2U}) {
        Facts facts = with_witness();
        facts.replicas[down].presence = Presence::kDown;
        const Health health = assess(facts);
        ASSERT_TRUE(has(health.problems, Cause::kFilesDown));
        EXPECT_EQ(health.problems.front().notes.size(), down - 1);
    }
}

TEST(Witness, ChangesThatWereUndoneBesideADevicePointToIt) {
    for (const std::int64_t device : {0, 1}) {
        Facts facts = cluster_of(2, device);
        facts.saved_on = {NodeId{1}};
        facts.changes_undone = true;
        const Health health = assess(facts);
        ASSERT_EQ(health.problems.size(), 1U);
        EXPECT_EQ(std::ranges::count(health.problems.front().notes, kDeviceHoldsNoFiles), device);
    }
}

}  // namespace
}  // namespace health::health_test
