// The warnings about sleepers and their keeper.
#include <gtest/gtest.h>

#include "health/changes.h"
#include "health/checks.h"
#include "health/keeper_commands.h"
#include "tests/health/clusters.h"

namespace health::health_test {
namespace {

// Node 1 is the keeper, with `votes`. The last `sleepers` of three nodes are asleep, and still run.
Facts with_keeper(std::int64_t votes, std::size_t sleepers) {
    Facts facts = cluster_of(3);
    const std::int64_t all = votes + 2;
    facts.votes = {true, true, all, all / 2 + 1, all, all};
    facts.nodes[0].votes = votes;
    facts.nodes[0].keeper = votes > 1;
    for (std::size_t node = 3 - sleepers; node < 3; ++node) {
        facts.nodes[node].asleep = true;
    }
    facts.config.unchanged_for = 60'000;
    facts.locks = {{"nodelist", -1}};
    return facts;
}

TEST(Health, ASleeperThatHasStayedAMemberForTenMinutesIsAWarning) {
    Facts facts = with_keeper(4, 2);
    facts.config.unchanged_for = 599'000;
    EXPECT_EQ(warnings_of(facts), "");
    facts.config.unchanged_for = 600'000;
    EXPECT_EQ(warnings_of(facts), "still_asleep 23: 2 pvecm wake: 3 pvecm wake");
    EXPECT_EQ(warnings_of(without_last(without_last(facts))), "");

    facts.has_pvecm = false;
    facts.present.events = decode("peer 1 0 9000000\n");
    facts.records = {facts.self, decode("membership 1 0 8401000 joined=3\n")};
    EXPECT_EQ(warnings_of(facts), "still_asleep 2: 2 totemctl wake");
    facts.records.events[0].stamp().time = 8'399'000;
    EXPECT_EQ(warnings_of(facts), "still_asleep 23: 2 totemctl wake: 3 totemctl wake");
}

TEST(Health, VotesThatNoSleeperNeedsAreAWarningOnceNoCommandRuns) {
    for (const Facts& facts : {with_keeper(1, 1), with_keeper(3, 2), with_keeper(4, 2)}) {
        EXPECT_EQ(warnings_of(facts), "");
    }
    for (Facts facts : {with_keeper(2, 0), with_keeper(2, 1), with_keeper(5, 2)}) {
        EXPECT_EQ(warnings_of(facts), "unfinished_sleep 1: 1 pvecm wake");
        facts.locks = {{"nodelist", 20'000}};
        EXPECT_EQ(warnings_of(facts), "");
        facts.locks.clear();
        facts.config.unchanged_for = 5000;
        EXPECT_EQ(warnings_of(facts), "");
    }
    // The keeper needs its votes while a node that is awake is missing.
    Facts facts = with_keeper(3, 0);
    facts.nodes[1].asleep = true;
    EXPECT_FALSE(has(assess(without_last(facts)).warnings, Cause::kUnfinishedSleep));
}

TEST(Health, OverriddenSleepersAreNotToldToBringTheKeeperBack) {
    Facts facts = with_keeper(4, 2);
    facts.self = NodeId{2};
    facts.nodes[0].member = facts.nodes[2].member = false;
    facts.votes.expected = facts.votes.needed = facts.votes.present = 1;
    const auto override_of = [&facts] {
        Findings found;
        check_quorum(facts, found);
        return found.at(0);
    };
    EXPECT_EQ(override_of().cause, Cause::kOverride);
    EXPECT_EQ(override_of().variant, "keeper");
    EXPECT_EQ(override_of().others, Nodes{NodeId{1}});

    // A node that stayed awake has the keeper's files.
    facts.nodes[1].asleep = false;
    EXPECT_EQ(override_of().variant, "");
}

TEST(Health, AKeeperGivesUpItsDatabaseBeforeItsWaitEnds) {
    const std::string as_new = rejoin_as_new(true, "/my state");
    EXPECT_TRUE(as_new.ends_with(
        "rm -f '/my state/totemd_origin' && systemctl start totemd && systemctl start cfsd"));
    EXPECT_LT(as_new.find("cfs.db*"), as_new.find("stop totemd"));
    const std::string with_config = rejoin_with_config(false, "node2:/c", "/c");
    EXPECT_TRUE(with_config.ends_with(
        "mv /c.kept /c && systemctl start corosync && systemctl start pve-cluster"));
    EXPECT_LT(with_config.find("totemd -t -c /c.kept"), with_config.find("systemctl stop"));
    EXPECT_LT(with_config.find("config.db*"), with_config.find("stop corosync"));
}

TEST(Changes, QuorumAfterAStartMayBeTheEndOfAKeepersWait) {
    const auto records = decode_records(
        "quorate-records 1 1\n"
        "started 1 1 1000\n"
        "membership 1 2 1100 text=1.1 members=1\n"
        "quorum 1 3 31100 what=yes\n"
        "quorum 1 4 90000 what=no\n");
    const auto changes = explain_changes(records.value(), 2);
    EXPECT_EQ(changes.at(0).findings.at(0).variant, "start");
    EXPECT_EQ(changes.at(1).findings.at(0).variant, "");
}

}  // namespace
}  // namespace health::health_test
