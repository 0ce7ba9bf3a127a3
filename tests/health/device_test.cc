// Advice on a quorum device that `pvecm qdevice repair` looks after.
#include <gtest/gtest.h>

#include "health/redundancy.h"
#include "tests/health/clusters.h"

namespace health::health_test {
namespace {

Facts with_ffsplit(std::uint32_t count, bool paused = false) {
    Facts facts = cluster_of(count, paused ? 0 : 1);
    facts.votes.device_host = "arbiter";
    facts.votes.listed = facts.votes.configured;
    facts.device = {.paused = paused,
                    .ffsplit = true,
                    .follows_rule = true,
                    .should_vote = count == 1 || count % 2 == 0};
    for (NodeFacts& node : facts.nodes) {
        node.name = "pve" + std::to_string(raw(node.id));
    }
    return facts;
}

// The same cluster in each case that a repair refuses.
std::vector<Facts> beyond_repair(const Facts& facts) {
    std::vector<Facts> cases(3, facts);
    cases[0].device.follows_rule = false;
    cases[1].replicas.clear();
    cases[2].replicas.front().pmxcfs.running = {NodeId{2}};
    return cases;
}

// "remedy | second choice" of the finding with that cause; "none" without one.
std::string commands_for(const Facts& facts, Cause cause) {
    Health health = assess(facts);
    health.problems.insert(health.problems.end(), health.warnings.begin(), health.warnings.end());
    const auto found = std::ranges::find(health.problems, cause, &Finding::cause);
    const auto joined = [](const std::vector<Step>& steps) {
        std::string text;
        for (const Step& step : steps) {
            text += (text.empty() ? "" : ", ") + step.command;
        }
        return text;
    };
    return found == health.problems.end()
               ? "none"
               : joined(found->remedy) + " | " + joined(found->otherwise);
}

// Node 1 has joined through Proxmox's web interface, and has nothing of the device.
Facts joined_by_web(Facts facts) {
    facts.nodes[0].device = Device::kDown;
    facts.votes.quorate = --facts.votes.present >= facts.votes.needed;
    facts.device.lacks_certificates = true;
    facts.host.daemons = {{"corosync-qdevice", "corosync-qdevice.service", "not-found"}};
    return facts;
}

TEST(DeviceAdvice, APauseWithAnOddNumberOfNodesIsHealthy) {
    for (const std::uint32_t count : {3U, 5U}) {
        EXPECT_EQ(assess(with_ffsplit(count, true)).level(), 0);
    }
    EXPECT_EQ(warnings_of(without_last(with_ffsplit(3, true))),
              warnings_of(without_last(cluster_of(3))));
}

TEST(DeviceAdvice, APauseThatShouldHaveEndedNeedsARepair) {
    for (const std::uint32_t count : {1U, 2U, 4U}) {
        EXPECT_EQ(warnings_of(with_ffsplit(count, true)),
                  "qdevice_paused 1: 1 pvecm qdevice repair");
    }
    EXPECT_EQ(commands_for(with_ffsplit(2, true), Cause::kDevicePaused),
              "pvecm qdevice repair | pvecm qdevice remove");
    EXPECT_EQ(commands_for(without_last(with_ffsplit(4, true)), Cause::kDevicePaused),
              " | pvecm qdevice remove");
    for (const Facts& facts : beyond_repair(with_ffsplit(2, true))) {
        EXPECT_EQ(commands_for(facts, Cause::kDevicePaused), "none");
    }
}

TEST(DeviceAdvice, AThirdNodeFromTheWebInterfaceNeedsOnlyARepair) {
    const Facts facts = joined_by_web(with_ffsplit(3));
    EXPECT_EQ(problems_of(facts), "qdevice_down/odd 1: 1 pvecm qdevice repair");
    EXPECT_EQ(warnings_of(facts), "low_redundancy/device 1");
    for (const Facts& manual : beyond_repair(facts)) {
        EXPECT_EQ(commands_for(manual, Cause::kDeviceDown),
                  "systemctl restart corosync-qdevice | pvecm qdevice setup arbiter -force");
    }
}

TEST(DeviceAdvice, ASuccessorBesideTheDeadNodeLeadsToItsRemoval) {
    Facts facts = joined_by_web(without_last(with_ffsplit(3)));
    const std::string rest = "silent 3; qdevice_down/odd-missing 1: 2 pvecm delnode pve3";
    EXPECT_EQ(problems_of(facts), "no_quorum/device 1!; " + rest);
    facts = without_last(with_ffsplit(3));
    facts.nodes[1].device = Device::kDown;
    EXPECT_EQ(problems_of(facts), "silent 3; qdevice_down/odd-missing 2: 1 pvecm delnode pve3");
    EXPECT_TRUE(problem_of(Cause::kDeviceDown, "odd-missing").condition.starts_with("Only if"));
}

TEST(DeviceAdvice, AMemberOfAPairGetsItsDaemonBackByARepair) {
    EXPECT_EQ(commands_for(joined_by_web(with_ffsplit(2)), Cause::kDeviceDown),
              "systemctl restart corosync-qdevice | pvecm qdevice repair");
}

TEST(DeviceAdvice, RedundancyIsLostWhicheverNodeLacksTheVote) {
    for (const std::size_t index : {0U, 1U}) {
        Facts facts = with_ffsplit(2);
        facts.nodes[index].device = Device::kDown;
        EXPECT_EQ(warnings_of(facts), "low_redundancy/device 1") << index;
    }
}

TEST(DeviceAdvice, NewCertificatesNeverSwitchThreeNodesToLms) {
    for (const std::uint32_t count : {2U, 3U}) {
        Facts facts = with_ffsplit(count);
        facts.nodes[0].device = Device::kNoVote;
        EXPECT_EQ(commands_for(facts, Cause::kDeviceNoVote),
                  std::string(count == 3 ? " | pvecm qdevice repair, " : " | ") +
                      "pvecm qdevice setup arbiter -force");
    }
}

TEST(DeviceAdvice, DeletedCertificatesAreCopiedIfAMemberMayHaveThem) {
    const std::string setup = "pvecm qdevice setup arbiter -force";
    Facts facts = with_ffsplit(2);
    facts.device.lacks_certificates = true;
    EXPECT_EQ(warnings_of(facts), "qdevice_certificates 1: 1 pvecm qdevice repair");
    EXPECT_EQ(commands_for(facts, Cause::kDeviceCertificates), "pvecm qdevice repair | " + setup);
    for (const Facts& manual : beyond_repair(facts)) {
        EXPECT_EQ(commands_for(manual, Cause::kDeviceCertificates), setup + " | ");
    }
    facts = with_ffsplit(1);
    facts.device.lacks_certificates = true;
    EXPECT_EQ(commands_for(facts, Cause::kDeviceCertificates), "pvecm qdevice remove | ");
}

TEST(DeviceAdvice, LostCertificatesDoNotHideTheWayBackToQuorum) {
    Facts facts = without_last(with_ffsplit(2));
    facts.nodes[0].device = Device::kDown;
    facts.votes.present = 1;
    facts.votes.quorate = false;
    facts.device.lacks_certificates = true;
    EXPECT_EQ(commands_for(facts, Cause::kNoQuorum), "pvecm qdevice remove | ");
}

TEST(DeviceAdvice, ASurvivorWithoutTheVoteIsToldOfARemovedNode) {
    Facts facts = with_ffsplit(1);
    facts.nodes[0].device = Device::kNoVote;
    facts.votes.present = 1;
    facts.votes.quorate = false;
    const Health health = assess(facts);
    ASSERT_EQ(listed(health.problems),
              "no_quorum/device 1!; qdevice_no_vote 1: 0 systemctl start corosync-qnetd");
    EXPECT_NE(problem_of(health.problems.back()).advice.find("removed may still run"),
              std::string_view::npos);
}

TEST(DeviceAdvice, ADaemonThatWaitsForQnetdIsNeitherRestartedNorRemoved) {
    Facts facts = with_ffsplit(2);
    facts.nodes[0].device = Device::kWaiting;
    facts.nodes[1].device = Device::kSilent;
    EXPECT_EQ(commands_for(facts, Cause::kDeviceDown), "none");
    EXPECT_EQ(commands_for(facts, Cause::kDeviceNoVote), " | ");
    EXPECT_EQ(assess(facts).problems.back().nodes, facts.members());

    facts = without_last(with_ffsplit(2));
    facts.nodes[0].device = Device::kWaiting;
    facts.votes.present = 1;
    facts.votes.quorate = false;
    EXPECT_EQ(problems_of(facts), "no_quorum/device 1!; silent 2; qdevice_no_vote/waiting 1");
}

TEST(DeviceAdvice, AnotherMembersSilentDaemonIsRestartedOnlyIfItDoesNotAnswer) {
    Facts facts = with_ffsplit(2);
    facts.nodes[1].device = Device::kSilent;
    EXPECT_EQ(problems_of(facts), "qdevice_down/silent 2: 2 systemctl restart corosync-qdevice");
    EXPECT_TRUE(problem_of(Cause::kDeviceDown, "silent").condition.starts_with("Only if"));
    facts = with_ffsplit(3);
    facts.nodes[1].device = Device::kSilent;
    EXPECT_EQ(problems_of(facts), "qdevice_down/odd 2: 1 pvecm qdevice repair");
}

TEST(DeviceAdvice, QnetdOnANodeIsNotResumedAndGoesWithThatNode) {
    Facts facts = with_ffsplit(2, true);
    facts.device.qnetd_node = NodeId{2};
    EXPECT_EQ(warnings_of(facts), "qdevice_paused/member 1: 1 pvecm qdevice remove");
    facts = with_ffsplit(2);
    facts.device.qnetd_node = NodeId{2};
    EXPECT_EQ(outlook_without(facts, NodeId{1}).result, Outlook::Result::kSafe);
    EXPECT_EQ(outlook_without(facts, NodeId{2}).result, Outlook::Result::kLosesQuorum);
}

}  // namespace
}  // namespace health::health_test
