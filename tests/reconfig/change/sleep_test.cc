// Sleeping and waking, on a cluster whose members apply each file at once unless a test holds them.
#include "reconfig/change/sleep.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace reconfig::change::sleep_test {

using Kind = Obstacle::Kind;
using Files = std::vector<std::string>;

// Such as "1z 1 2": the votes, and z for a sleeper.
std::string text_of(const Layout& layout) {
    std::string text;
    for (const auto& [id, node] : layout.nodes) {
        text += (text.empty() ? "" : " ") + std::to_string(node.votes) + (node.asleep ? "z" : "");
    }
    return text;
}

struct Sleeping : testing::Test {
    void start(const std::vector<std::uint32_t>& votes) {
        file = {};
        seen = {.self = NodeId{1}};
        for (std::uint32_t id = 1; id <= votes.size(); ++id) {
            file.nodes[NodeId{id}].votes = votes[id - 1];
            boot(id);
        }
    }
    void boot(std::uint32_t id) { seen.members[NodeId{id}] = {version, version}; }
    void off(std::uint32_t id) { seen.members.erase(NodeId{id}); }

    // The files that are written, and then "wait" or "refuse" unless it is done.
    Files run(const SleepRequest& request, std::size_t limit = 99) {
        Files files;
        Action action = next_sleep_action(file, version, request, seen);
        for (; std::holds_alternative<Write>(action) && files.size() < limit;
             action = next_sleep_action(file, version, request, seen)) {
            apply(std::get<Write>(action).layout);
            files.push_back(text_of(file));
        }
        if (const auto* wait = std::get_if<Wait>(&action)) {
            obstacle = wait->why;
            files.emplace_back("wait");
        } else if (const auto* refuse = std::get_if<Refuse>(&action)) {
            obstacle = refuse->why;
            files.emplace_back("refuse");
        }
        return files;
    }
    void apply(const Layout& layout) {
        file = layout;
        ++version;
        for (auto& [id, member] : seen.members) {
            member.running = version;
            member.stored = id == slow_disk ? member.stored : version;
        }
    }
    Files sleep(std::uint32_t id, std::uint32_t keeper = 0) {
        return run({.sleeps = NodeId{id}, .keeper = NodeId{keeper}});
    }
    Files wake(std::uint32_t id) { return run({.wakes = NodeId{id}}); }
    void switch_off(std::initializer_list<std::uint32_t> ids) {
        for (const std::uint32_t id : ids) {
            sleep(id);
            off(id);
        }
    }
    [[nodiscard]] static Obstacle named(Kind kind, std::uint32_t id) {
        return {kind, {NodeId{id}}};
    }

    Layout file;
    std::uint64_t version = 1;
    Observation seen;
    NodeId slow_disk = kNoNode;
    Obstacle obstacle;
};

TEST_F(Sleeping, ThreeNodesGoDownToOneAndBack) {
    start({1, 1, 1});
    EXPECT_EQ(sleep(3), Files{"1 1 1z"});
    off(3);
    EXPECT_EQ(sleep(2), (Files{"2 1 1z", "3 1 1z", "4 1z 1z"}));
    EXPECT_EQ(file.nodes.at(NodeId{1}).own_votes, 1U);
    EXPECT_EQ(sleep(2), Files{});
    off(2);
    EXPECT_EQ(sleep(1), Files{"refuse"});
    EXPECT_EQ(obstacle, named(Kind::kLastAwake, 1));
    EXPECT_EQ(wake(3), Files{"refuse"});
    EXPECT_EQ(obstacle, named(Kind::kNotStarted, 3));
    boot(3);
    EXPECT_EQ(wake(3), (Files{"3 1z 1", "2 1z 1", "1 1z 1"}));
    boot(2);
    EXPECT_EQ(wake(2), Files{"1 1 1"});
    EXPECT_FALSE(file.uses_sleep());
}

TEST_F(Sleeping, AKeeperPassesItsRoleOnFirst) {
    start({1, 1, 1, 1});
    switch_off({4});
    EXPECT_EQ(sleep(3, 2), Files{"1 2 1z 1z"});
    off(3);
    EXPECT_EQ(sleep(2), (Files{"2 2 1z 1z", "3 2 1z 1z", "4 2 1z 1z", "5 2 1z 1z", "5 1z 1z 1z"}));
}

TEST_F(Sleeping, TheKeeperStaysUnlessAnotherIsChosen) {
    start({1, 1, 1, 1, 1});
    switch_off({5, 4});
    EXPECT_EQ(sleep(3, 2).back(), "1 3 1z 1z 1z");
    EXPECT_EQ(run({}), Files{});
    EXPECT_EQ(sleep(3, 1).back(), "3 1 1z 1z 1z");
}

TEST_F(Sleeping, AJoinThatFailsCostsNoQuorum) {
    start({1, 1, 1});
    switch_off({3, 2});
    EXPECT_EQ(run({.joining_votes = 2}), Files{"5 1z 1z"});
    EXPECT_EQ(run({.joining_votes = 1}), Files{"4 1z 1z"});
    file.nodes[NodeId{4}] = {};
    EXPECT_EQ(run({}), Files{"refuse"});
    EXPECT_EQ(run({.joining_votes = 1}), Files{"5 1z 1z 1"});
    boot(4);
    EXPECT_EQ(run({}).back(), "2 1z 1z 1");
}

TEST_F(Sleeping, TheOnlyAwakeNodeKeepsQuorumWhenAnotherToolListsANode) {
    for (const auto& votes : {std::vector{1U, 1U}, {1U, 1U, 1U}, {2U, 1U}, {1U, 3U, 1U, 1U}}) {
        start(votes);
        for (std::uint32_t id = 2; id <= votes.size(); ++id) {
            switch_off({id});
        }
        EXPECT_EQ(file.votes_of(file.awake()), file.votes_of(file.sleepers()) + 2);
        EXPECT_EQ(run({}), Files{});
        file.nodes[NodeId{9}] = {};
        EXPECT_TRUE(file.share_of({NodeId{1}}).is_majority(totem::Tie::kLoses)) << text_of(file);
    }
}

TEST_F(Sleeping, ANodeThatAnotherToolHasListedSleepsAndWakes) {
    start({1, 1, 1});
    switch_off({3, 2});
    file.nodes[NodeId{4}] = {};
    EXPECT_EQ(sleep(4), Files{"5 1z 1z 1z"});
    boot(4);
    EXPECT_EQ(wake(4).back(), "2 1z 1z 1");
    boot(2);
    EXPECT_EQ(wake(2), Files{"1 1 1z 1"});
}

TEST_F(Sleeping, AKeeperWithoutTheSpareVoteGetsItOnlyBySleep) {
    start({1, 1, 1});
    switch_off({3, 2});
    file.nodes.at(NodeId{1}).votes = 3;
    const Layout of_older_release = file;
    EXPECT_EQ(wake(1), Files{});
    EXPECT_EQ(sleep(2), Files{"4 1z 1z"});
    file = of_older_release;
    boot(3);
    EXPECT_EQ(wake(3), (Files{"2 1z 1", "1 1z 1"}));
}

TEST_F(Sleeping, NoSpareVoteIsGivenWhereNoVoteSleeps) {
    start({1, 0});
    EXPECT_EQ(sleep(2), Files{"1 0z"});
}

TEST_F(Sleeping, UnequalVotesComeBack) {
    start({0, 1, 3});
    EXPECT_EQ(sleep(3).back(), "3 1 3z");
    EXPECT_EQ(wake(3).back(), "0 1 3");
    EXPECT_FALSE(file.uses_sleep());
}

TEST_F(Sleeping, AnyWakeTakesBackAnInterruptedSleep) {
    start({1, 1, 1});
    switch_off({3});
    EXPECT_EQ(run({.sleeps = NodeId{2}}, 1), Files{"2 1 1z"});
    EXPECT_EQ(wake(1), Files{"1 1 1z"});
}

TEST_F(Sleeping, ANodeThatIsMissingMustSleepFirst) {
    start({1, 1, 1});
    off(3);
    EXPECT_EQ(sleep(2), Files{"refuse"});
    EXPECT_EQ(obstacle, named(Kind::kAwakeMissing, 3));
    EXPECT_EQ(sleep(3), Files{"1 1 1z"});
}

TEST_F(Sleeping, TheKeeperKeepsItsVotesWhileQuorumNeedsThem) {
    start({1, 1, 1, 1, 1});
    switch_off({5, 4, 3});
    off(2);
    boot(3);
    boot(4);  // it could go off again at any time
    EXPECT_EQ(wake(3), (Files{"3 1 1 1z 1z", "refuse"}));
    EXPECT_EQ(obstacle, named(Kind::kAwakeMissing, 2));
    EXPECT_EQ(wake(4).back(), "1 1 1 1 1z");
}

TEST_F(Sleeping, EachStepWaitsForAMajorityOfDisks) {
    start({1, 1, 1});
    switch_off({3});
    slow_disk = NodeId{2};
    EXPECT_EQ(sleep(2), (Files{"2 1 1z", "wait"}));
    EXPECT_EQ(obstacle, named(Kind::kNotStored, 2));
    boot(2);
    slow_disk = NodeId{1};
    EXPECT_EQ(sleep(2), (Files{"3 1 1z", "wait"}));
    EXPECT_EQ(obstacle, named(Kind::kNotStored, 1));
}

TEST_F(Sleeping, TheDiskOfASleeperDoesNotEndTheWait) {
    start({1, 1, 1});
    slow_disk = NodeId{2};
    EXPECT_EQ(sleep(3), (Files{"1 1 1z", "wait"}));
    EXPECT_EQ(obstacle, named(Kind::kNotStored, 2));
}

TEST_F(Sleeping, ItEndsWhenTheFilesCountByTheNewVotes) {
    start({1, 1});
    seen.epoch_votes = 2;
    EXPECT_EQ(sleep(2), (Files{"2 1", "wait"}));
    seen.epoch_votes = 3;
    EXPECT_EQ(sleep(2), (Files{"3 1z", "wait"}));
    seen.epoch_votes = 4;
    EXPECT_EQ(sleep(2), Files{});
}

TEST_F(Sleeping, NothingChangesUnderAnOverrideOrBesideAReplicaThatIsBehind) {
    start({1, 1, 1});
    switch_off({3, 2});
    boot(2);
    seen.members.at(NodeId{2}).replica = false;
    EXPECT_EQ(wake(2), Files{"wait"});
    EXPECT_EQ(obstacle, named(Kind::kTooFewReplicas, 2));
    boot(2);
    seen.lowered_to = 4;
    EXPECT_EQ(wake(2), Files{"wait"});
    EXPECT_EQ(obstacle.kind, Kind::kOverride);
}

TEST_F(Sleeping, TwoNodesWithADeviceNeedOnlyTheMark) {
    start({1, 1});
    file.device_votes = 1;
    EXPECT_EQ(sleep(2), Files{"refuse"});
    EXPECT_EQ(obstacle.kind, Kind::kNeedsDevice);
    seen.device_voting = true;
    EXPECT_EQ(sleep(1), Files{"1z 1"});
    off(2);
    EXPECT_EQ(wake(1), Files{"refuse"});
    EXPECT_EQ(obstacle, named(Kind::kNotCaughtUp, 2));
    boot(2);
    seen.epoch_votes = 0;  // an override, since node 2 has no cfsd yet
    EXPECT_EQ(wake(1), Files{"wait"});
}

}  // namespace reconfig::change::sleep_test
