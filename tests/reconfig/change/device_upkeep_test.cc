// When a quorum device is paused and resumed, and that no step of it allows two quorums.
#include "reconfig/change/device_upkeep.h"

#include <bit>

#include <gtest/gtest.h>

namespace reconfig::change::upkeep_test {
namespace {

constexpr std::uint32_t kMostNodes = 8;

// With its device as the rule has it.
Layout cluster(std::uint32_t count) {
    Layout layout{.device_votes = device_should_vote(count) ? 1U : 0U, .ffsplit = true};
    for (std::uint32_t id = 1; id <= count; ++id) {
        layout.nodes[NodeId{id}] = {};
    }
    return layout;
}

Layout resized(Layout layout, std::uint32_t count) {
    layout.nodes = cluster(count).nodes;
    return layout;
}

Observation with_online(std::uint32_t count) {
    Observation seen{.self = NodeId{1}};
    for (const NodeId id : cluster(count).ids()) {
        seen.members[id] = {1, 1};
    }
    return seen;
}

// Bit 0 of `voters` is the device, and bit N is node N.
bool is_quorum(const Layout& layout, std::uint32_t voters) {
    const std::uint32_t nodes = (voters >> 1U) & ((1U << layout.nodes.size()) - 1);
    const std::uint64_t votes =
        static_cast<std::uint32_t>(std::popcount(nodes)) + (voters & 1U) * layout.device_votes;
    return 2 * votes > layout.expected();
}

bool quorums_overlap(const Layout& one, const Layout& other) {
    for (std::uint32_t voters = 0; voters < 2U << (kMostNodes + 1); ++voters) {
        if (is_quorum(one, voters) && is_quorum(other, ~voters)) {
            return false;
        }
    }
    return true;
}

TEST(DeviceUpkeep, ItVotesBesideOneNodeOrAnEvenNumber) {
    std::string votes;
    for (std::size_t nodes = 1; nodes <= kMostNodes; ++nodes) {
        votes += device_should_vote(nodes) ? 'y' : 'n';
    }
    EXPECT_EQ(votes, "yynynyny");
}

TEST(DeviceUpkeep, TheQuorumsOfConsecutiveFilesOverlap) {
    for (std::uint32_t count = 1; count <= kMostNodes; ++count) {
        for (const std::uint32_t next : {std::max(1U, count - 1), count + 1}) {
            const Layout listed = resized(cluster(count), next);
            const Layout repaired = plan_device_repair(listed, 1).to;
            EXPECT_EQ(repaired, cluster(next));
            EXPECT_TRUE(quorums_overlap(cluster(count), listed)) << count << " to " << next;
            EXPECT_TRUE(quorums_overlap(listed, repaired)) << count << " to " << next;
        }
    }
}

TEST(DeviceUpkeep, OneFileForBothStepsWouldAllowTwoQuorums) {
    EXPECT_FALSE(quorums_overlap(cluster(2), cluster(3)));
}

TEST(DeviceUpkeep, ARepairThatChangesNothingNeedsNoOtherNode) {
    const Request request = plan_device_repair(cluster(4), 1);
    EXPECT_TRUE(request.written);
    EXPECT_TRUE(std::holds_alternative<Done>(Change(request).next(with_online(3))));
}

TEST(DeviceUpkeep, APauseOrResumptionNeedsAllNodes) {
    for (const Layout& file : {resized(cluster(4), 5), resized(cluster(5), 4)}) {
        const auto count = static_cast<std::uint32_t>(file.nodes.size());
        const Action beside_one = Change(plan_device_repair(file, 1)).next(with_online(count - 1));
        ASSERT_TRUE(std::holds_alternative<Refuse>(beside_one));
        EXPECT_EQ(std::get<Refuse>(beside_one).why.nodes, Nodes{NodeId{count}});
        const Action with_all = Change(plan_device_repair(file, 1)).next(with_online(count));
        ASSERT_TRUE(std::holds_alternative<Write>(with_all));
        EXPECT_EQ(std::get<Write>(with_all).layout, cluster(count));
    }
}

TEST(DeviceUpkeep, ExpectedVotesFollowTheDevice) {
    Layout three = resized(cluster(2), 3);
    three.expected_votes = 4;
    EXPECT_EQ(plan_device_repair(three, 1).to.expected_votes, 3U);
    Layout two = resized(cluster(3), 2);
    two.expected_votes = 2;
    EXPECT_EQ(plan_device_repair(two, 1).to.expected_votes, 3U);
}

TEST(DeviceUpkeep, AJoinThatPausesItNeedsAllNodes) {
    const Layout three = resized(cluster(2), 3);
    EXPECT_EQ(plan_device_at_join(cluster(2), three, with_online(1)).missing, Nodes{NodeId{2}});
    const DeviceAtJoin plan = plan_device_at_join(cluster(2), three, with_online(2));
    EXPECT_TRUE(plan.missing.empty() && !plan.manual);
    EXPECT_FALSE(plan.will_vote);
}

TEST(DeviceUpkeep, OneNodeLeavesItAsItIs) {
    EXPECT_TRUE(plan_device_repair(resized(cluster(2), 1), 1).written);
    EXPECT_TRUE(plan_device_repair(resized(cluster(3), 1), 1).written);
}

TEST(DeviceUpkeep, APairDoesNotGrowBesideASilentDevice) {
    Observation seen = with_online(2);
    EXPECT_TRUE(plan_device_at_join(cluster(2), resized(cluster(2), 3), seen).silent);
    EXPECT_FALSE(plan_device_at_join(cluster(2), cluster(2), seen).silent) << "no vote changes";
    EXPECT_FALSE(plan_device_at_join(cluster(4), resized(cluster(4), 5), with_online(4)).silent);
    seen.device_voting = true;
    EXPECT_FALSE(plan_device_at_join(cluster(2), resized(cluster(2), 3), seen).silent);
}

TEST(DeviceUpkeep, TheSecondAndFourthNodeNeedItsDaemon) {
    for (const std::uint32_t count : {1U, 3U}) {
        const DeviceAtJoin plan = plan_device_at_join(
            cluster(count), resized(cluster(count), count + 1), with_online(count));
        EXPECT_TRUE(plan.will_vote && plan.missing.empty() && !plan.manual) << count;
    }
}

TEST(DeviceUpkeep, OtherDevicesSleepersAndUnequalVotesAreLeftToTheAdministrator) {
    const auto refusal = [](const auto& edit) {
        Layout from = cluster(2);
        Layout to = resized(from, 3);
        edit(from);
        edit(to);
        return plan_device_at_join(from, to, with_online(2)).manual;
    };
    EXPECT_EQ(refusal([](Layout& file) { file.ffsplit = false; }), ManualDevice::kNotFfsplit);
    EXPECT_EQ(refusal([](Layout& file) { file.nodes[NodeId{2}].asleep = true; }),
              ManualDevice::kSleep);
    EXPECT_EQ(refusal([](Layout& file) { file.nodes[NodeId{2}].votes = 2; }),
              ManualDevice::kUnequalVotes);
    EXPECT_EQ(refusal([](Layout& file) { file = {.nodes = file.nodes}; }), std::nullopt);
}

TEST(DeviceUpkeep, APausedDeviceNeedsNoHandUntilItShouldVote) {
    for (const std::uint32_t count : {2U, 3U}) {
        Layout file = resized(cluster(3), count);
        EXPECT_FALSE(needs_device_by_hand(file));
        file.nodes[NodeId{1}].votes = 2;
        EXPECT_EQ(needs_device_by_hand(file), count == 2);
    }
}

}  // namespace
}  // namespace reconfig::change::upkeep_test
