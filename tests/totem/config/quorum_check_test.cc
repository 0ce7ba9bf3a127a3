// Which options of votequorum are in force, as opposed to written (config.md 6).
#include "totem/config/quorum_check.h"

#include <string>

#include <gtest/gtest.h>

namespace totem::config {
namespace {

using Kind = TieBreaker::Kind;

ClusterConfig cluster(std::size_t nodes, const std::string& tie_breaking_node) {
    ClusterConfig config;
    config.nodes.resize(nodes);
    config.quorum.auto_tie_breaker = true;
    config.quorum.auto_tie_breaker_node = tie_breaking_node;
    return config;
}

TEST(EffectiveTieBreaker, IsWhatItsNodeSays) {
    EXPECT_EQ(effective_tie_breaker(cluster(4, "lowest")).kind, Kind::kLowest);
    EXPECT_EQ(effective_tie_breaker(cluster(4, "highest")).kind, Kind::kHighest);
    const auto list = effective_tie_breaker(cluster(4, "3  1,2"));
    EXPECT_EQ(list.kind, Kind::kList);
    EXPECT_EQ(list.nodes, (std::vector{NodeId{3}, NodeId{1}})) << "up to what is no id";
    for (const char* wrong : {"", "Lowest", "0 1", "-1", "99999999999"}) {
        EXPECT_EQ(effective_tie_breaker(cluster(4, wrong)).kind, Kind::kNone) << wrong;
    }
}

TEST(EffectiveTieBreaker, NeedsWaitForAllWithOddVotes) {
    auto config = cluster(3, "lowest");
    EXPECT_EQ(effective_tie_breaker(config).kind, Kind::kNone);
    config.quorum.wait_for_all = true;
    EXPECT_EQ(effective_tie_breaker(config).kind, Kind::kLowest);
    config.quorum.wait_for_all = false;
    config.quorum.expected_votes = 4;
    EXPECT_EQ(effective_tie_breaker(config).kind, Kind::kNone) << "the listed votes are odd";
    config = cluster(4, "lowest");
    EXPECT_EQ(effective_tie_breaker(config).kind, Kind::kLowest);
    config.quorum.expected_votes = 3;
    EXPECT_EQ(effective_tie_breaker(config).kind, Kind::kNone) << "the expected votes are odd";
}

TEST(EffectiveTieBreaker, OddListedVotesAloneRefuseNoFile) {
    auto config = cluster(3, "lowest");
    config.quorum.provider = "corosync_votequorum";
    config.quorum.last_man_standing = true;
    for (const std::uint32_t expected : {2U, 3U}) {
        config.quorum.expected_votes = expected;
        Report report{"corosync.conf"};
        check_quorum(config, true, report);
        EXPECT_EQ(report.ok(), expected == 2) << expected;
        EXPECT_EQ(effective_tie_breaker(config).kind, Kind::kNone);
    }
}

TEST(EffectiveDeviceVotes, StandByAnyOneNodeUnlessGiven) {
    ClusterConfig config;
    EXPECT_EQ(effective_device_votes(config), 0U);
    config.nodes.resize(4);
    EXPECT_EQ(effective_device_votes(config), 3U);
    config.quorum.device.votes = 1;
    EXPECT_EQ(effective_device_votes(config), 1U);
}

TEST(EffectiveTieBreaker, IsOffByDefault) {
    EXPECT_EQ(effective_tie_breaker(ClusterConfig{}).kind, Kind::kNone);
}

Report checked(const ClusterConfig& config) {
    Report report{"corosync.conf"};
    check_quorum(config, true, report);
    return report;
}

ClusterConfig voting(std::size_t nodes, std::uint32_t votes) {
    ClusterConfig config;
    config.nodes.resize(nodes);
    for (auto& node : config.nodes) {
        node.quorum_votes = votes;
    }
    config.quorum.provider = "corosync_votequorum";
    return config;
}

// 3 x 1431655766 is 2 in 32 bits: each node alone was quorate.
TEST(CheckQuorum, VotesWhoseSumCannotBeToldAreRefused) {
    EXPECT_TRUE(checked(voting(3, 715827882)).ok());
    EXPECT_FALSE(checked(voting(3, 715827883)).ok());
    EXPECT_FALSE(checked(voting(3, 1431655766)).ok());
    auto expecting = voting(3, 1);
    expecting.quorum.expected_votes = 0x80000000U;
    EXPECT_FALSE(checked(expecting).ok());
}

TEST(CheckQuorum, ExpectedVotesThatTheNodesDoNotHaveAreDoubted) {
    const auto doubts = [](std::uint32_t expected) {
        auto config = voting(5, 1);
        config.quorum.expected_votes = expected;
        EXPECT_TRUE(checked(config).ok());
        return checked(config).warnings().size();
    };
    EXPECT_EQ(doubts(3), 1U);  // two and three that start apart
    EXPECT_EQ(doubts(5), 0U);
    EXPECT_EQ(doubts(9), 0U);
    EXPECT_EQ(doubts(10), 1U);  // needs six
}

TEST(CheckQuorum, TwoNodeIsDoubtedWhenThereAreMore) {
    auto config = voting(2, 1);
    config.quorum.two_node = true;
    EXPECT_TRUE(checked(config).warnings().empty());
    config.nodes.resize(3);
    EXPECT_EQ(checked(config).warnings().size(), 1U);
    EXPECT_TRUE(checked(config).ok());
}

}  // namespace
}  // namespace totem::config
