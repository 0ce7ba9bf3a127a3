// A ring that needs its quorum device meets a side that has removed the device.
#include "tests/reconfig/rejoin/rejoin_fixture.h"

namespace reconfig::rejoin::testing {
namespace {

rejoin::Setup with_device(std::uint64_t version, const Ids& ids) {
    rejoin::Setup setup = file(version, ids, "device");
    setup.device_votes = static_cast<std::uint32_t>(ids.size() - 1);
    return setup;
}

class DroppedDevice : public Rejoin {
  public:
    // Version 1 has a device, and is confirmed.
    void found(const Ids& ids) {
        hosts.clear();
        first = with_device(1, ids);
        for (const std::uint32_t id : ids) {
            start(id, first);
        }
        ring(ids, Quorum::kMajority);
        run(1s);
    }
    // Node 1 removes the device under an override, while the others are off.
    void survivor_loads(const std::vector<rejoin::Setup>& setups) {
        for (auto& [id, host] : hosts) {
            if (id != 1) {
                host.core.reset();
            }
        }
        cut = 1;
        remove_device(setups);
    }
    // The same, while node 2 goes on with the device.
    void cut_off_node_loads(const std::vector<rejoin::Setup>& setups) {
        cut = 1;
        ring({2}, Quorum::kMajority);
        remove_device(setups);
    }
    void stale_node_gets_the_vote() {
        start(2, first);
        ring({2}, Quorum::kMajority);
        run(5s);
    }
    void working_node_lacks_quorum_for(Duration time) {
        ring({2}, Quorum::kNone);
        run(time);
        ring({2}, Quorum::kMajority);
        run(1s);
    }
    void heal() {
        cut = 0;
        run(6s);
    }
    bool gives_up_quorum(std::uint32_t id) {
        return core(id).former_votes() == votequorum::FormerVotes::absent();
    }

    rejoin::Setup first;

  private:
    void remove_device(const std::vector<rejoin::Setup>& setups) {
        ring({1}, Quorum::kOverride);
        run(4s);
        for (const rejoin::Setup& setup : setups) {
            load({1}, setup);
            run(1s);
        }
    }
};

TEST_F(DroppedDevice, AHalfThatAddsANodeConfirmsThatOnlyWithTheDevicesVote) {
    for (const bool votes : {false, true}) {
        found({1, 2});
        cut = 2;
        ring({2}, Quorum::kNone);
        ring({1}, Quorum::kMajority);
        run(4s);
        rejoin::Setup grown = with_device(2, {1, 2, 3});
        grown.device_votes = 1;
        load({1}, grown);
        hosts[1].device_votes = votes;
        ring({1}, Quorum::kNone);
        run(1s);
        EXPECT_EQ(core(1).standing().is_confirmed(), votes);
        heal();
        EXPECT_EQ(version(2), votes ? 2U : 1U);
    }
}

TEST_F(DroppedDevice, TheCommandKeepsTheNewNodeIfTheDeviceHasChangedSides) {
    found({1, 2});
    hosts[2].core.reset();
    cut = 2;
    ring({1}, Quorum::kMajority);
    run(4s);
    rejoin::Setup grown = with_device(2, {1, 2, 3});
    grown.device_votes = 1;
    hosts[1].device_votes = true;
    load({1}, grown);
    run(1s);
    start(1, grown);
    start(3, grown);
    ring({1, 3}, Quorum::kNone);
    stale_node_gets_the_vote();
    heal();
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        EXPECT_EQ(problem(id).remedy.action, Action::kCopy) << id;
        EXPECT_EQ(problem(id).remedy.on, NodeId{2}) << id;
    }
}

TEST_F(DroppedDevice, TheStaleNodeTakesTheFileBeforeEitherHasQuorum) {
    found({1, 2});
    survivor_loads({file(2, {1, 2})});
    start(1, file(2, {1, 2}));
    start(2, first);
    heal();
    EXPECT_EQ(version(2), 2U);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(DroppedDevice, ItTakesTheFileAlsoWithTheDevicesVote) {
    found({1, 2});
    rejoin::Setup heavier = file(3, {1, 2});
    heavier.nodes.front().votes = 2;
    survivor_loads({file(2, {1, 2}), heavier});
    stale_node_gets_the_vote();
    heal();
    EXPECT_EQ(version(2), 3U);
    EXPECT_TRUE(hosts[2].fetched.at(0).may_restart);
    EXPECT_TRUE(merge(1, 2));
    EXPECT_FALSE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, ItTakesACommittedFileButNoDraft) {
    found({1, 2});
    survivor_loads({});
    rejoin::Setup next = file(2, {1, 2});
    start(1, next);
    stale_node_gets_the_vote();
    heal();
    EXPECT_EQ(version(2), 1U);
    EXPECT_FALSE(gives_up_quorum(2));
    next.committed = true;
    start(1, next);
    heal();
    EXPECT_EQ(version(2), 2U);
}

TEST_F(DroppedDevice, ItTakesACommittedFileThatFollowsAForcedOne) {
    found({1, 2});
    survivor_loads({with_device(2, {1, 2, 3})});
    rejoin::Setup next = file(3, {1, 2, 3});
    next.committed = true;
    start(1, next);
    stale_node_gets_the_vote();
    heal();
    EXPECT_EQ(version(2), 3U);
}

TEST_F(DroppedDevice, ARemovedNodeGivesUpQuorumAlsoWhileTheSurvivorIsAway) {
    found({1, 2});
    survivor_loads({file(2, {1, 2}), file(3, {1})});
    stale_node_gets_the_vote();
    EXPECT_FALSE(gives_up_quorum(2));
    heal();
    EXPECT_EQ(problem(2).kind, Kind::kRemoved);
    cut = 1;
    run(10s);
    EXPECT_TRUE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, AReplacedNodeYieldsToASuccessorWithANewDevice) {
    found({1, 2});
    survivor_loads({file(2, {1, 2}), file(3, {1}), file(4, {1, 3}), with_device(5, {1, 3})});
    stale_node_gets_the_vote();
    heal();
    EXPECT_EQ(problem(2).kind, Kind::kRemoved);
    EXPECT_TRUE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, TheVoteStillDefendsAgainstASuccessorThatKeepsTheDevice) {
    found({1, 2});
    rejoin::Setup heavier = with_device(2, {1, 2});
    heavier.nodes.front().votes = 2;
    survivor_loads({heavier});
    stale_node_gets_the_vote();
    heal();
    EXPECT_EQ(version(2), 1U);
    EXPECT_FALSE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, AMajorityOfTheNodesKeepsItsFile) {
    found({1, 2, 3});
    survivor_loads({file(2)});
    start(2, first);
    start(3, first);
    ring({2, 3}, Quorum::kMajority);
    run(5s);
    heal();
    EXPECT_EQ(version(2), 1U);
    EXPECT_FALSE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, WithoutAKeyItGivesUpQuorumAndBothNameTheSurvivorsFile) {
    found({1, 2});
    survivor_loads({file(2, {1, 2})});
    first.sealed = false;
    stale_node_gets_the_vote();
    heal();
    EXPECT_TRUE(gives_up_quorum(2));
    EXPECT_EQ(problem(2).remedy.from, NodeId{1});
    EXPECT_EQ(problem(1).remedy.from, NodeId{1});
}

TEST_F(DroppedDevice, TheWorkingNodeTakesTheFileIfTheRingsThenMerge) {
    exempt = 1;
    found({1, 2});
    cut_off_node_loads({file(2, {1, 2})});
    heal();
    EXPECT_EQ(version(2), 2U);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(DroppedDevice, TheWorkingNodeKeepsItsDeviceAlsoIfTheOtherHasRebooted) {
    for (const bool rebooted : {false, true}) {
        found({1, 2});
        cut_off_node_loads({file(2, {1, 2})});
        if (rebooted) {
            start(1, file(2, {1, 2}));
        }
        heal();
        EXPECT_TRUE(hosts[2].fetched.empty());
        EXPECT_EQ(version(1), 1U);
        EXPECT_TRUE(merge(1, 2));
        EXPECT_EQ(core(1).origin().replaced, 0U) << "it was no edit by hand";
    }
}

TEST_F(DroppedDevice, TheStaleNodeTakesAnEditByHandThatHasServed) {
    found({1, 2});
    survivor_loads({});
    start(1, file(2, {1, 2}));
    ring({1}, Quorum::kOverride);
    run(1s);
    start(1, file(2, {1, 2}));
    stale_node_gets_the_vote();
    heal();
    EXPECT_EQ(version(2), 2U);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(DroppedDevice, TheWorkingNodeAcceptsNoRemovalEvenAfterARestart) {
    found({1, 2});
    cut_off_node_loads({file(2, {1, 2}), file(3, {1})});
    heal();
    EXPECT_EQ(problem(2).kind, Kind::kRival);
    EXPECT_EQ(problem(2).remedy.from, NodeId{2});
    EXPECT_TRUE(problem(2).remedy.drops_files);
    EXPECT_FALSE(gives_up_quorum(2));
    stale_node_gets_the_vote();
    EXPECT_FALSE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, AShortLossOfQuorumLeavesTheWorkingNodeProtected) {
    found({1, 2});
    cut_off_node_loads({file(2, {1, 2}), file(3, {1})});
    working_node_lacks_quorum_for(55s);
    working_node_lacks_quorum_for(55s);
    heal();
    EXPECT_EQ(problem(2).kind, Kind::kRival);
    EXPECT_EQ(problem(2).remedy.from, NodeId{2});
    EXPECT_FALSE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, ALossOfQuorumForAMinuteDoesNot) {
    found({1, 2});
    cut_off_node_loads({file(2, {1, 2}), file(3, {1})});
    working_node_lacks_quorum_for(61s);
    heal();
    EXPECT_EQ(problem(2).kind, Kind::kRemoved);
    EXPECT_TRUE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, ANodeThatHearsOfItsRemovalWithoutQuorumAcceptsIt) {
    found({1, 2});
    cut_off_node_loads({file(2, {1, 2}), file(3, {1})});
    ring({2}, Quorum::kNone);
    heal();
    EXPECT_EQ(problem(2).kind, Kind::kRemoved);
    EXPECT_TRUE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, TheWorkingNodeKeepsItsFileIfBothTogetherWouldLackQuorum) {
    exempt = 1;
    found({1, 2, 3, 4});
    hosts.erase(3);
    hosts.erase(4);
    cut_off_node_loads({file(2, {1, 2, 3, 4})});
    start(1, file(2, {1, 2, 3, 4}));
    heal();
    EXPECT_EQ(version(2), 1U);
    EXPECT_EQ(problem(2).remedy.from, NodeId{2});
    EXPECT_FALSE(gives_up_quorum(2));
}

TEST_F(DroppedDevice, ANodeThatHasJoinedTheWorkingRingAcceptsNoRemovalEither) {
    found({1, 2, 3, 4});
    hosts.erase(3);
    hosts.erase(4);
    cut_off_node_loads({file(2, {1, 2, 3, 4}), file(3, {1})});
    start(3, first);
    ring({2, 3}, Quorum::kMajority);
    run(1s);
    hosts[2].core.reset();
    ring({3}, Quorum::kMajority);
    run(4s);
    heal();
    EXPECT_EQ(problem(3).kind, Kind::kRival);
    EXPECT_FALSE(gives_up_quorum(3));
}

TEST_F(DroppedDevice, ANewNodeSidesWithTheWorkingNodeThatAddsIt) {
    found({1, 2});
    cut_off_node_loads({file(2, {1, 2}), file(3, {1})});
    heal();
    load({2}, with_device(2, {1, 2, 3}));
    ring({2}, Quorum::kNone);
    start(3, with_device(2, {1, 2, 3}));
    run(5s);
    EXPECT_FALSE(gives_up_quorum(3));
    EXPECT_TRUE(merge(2, 3));
}

TEST_F(DroppedDevice, AStoredDecisionEndsWhenAnotherNodeHasJoinedThatSide) {
    exempt = 1;
    found({1, 2, 3});
    survivor_loads({file(2), file(3, {1, 2})});
    start(2, first);
    start(3, first);
    ring({2, 3}, Quorum::kMajority);
    heal();
    hosts[3].core.reset();
    ring({2}, Quorum::kMajority);
    run(5s);
    ASSERT_EQ(version(2), 3U);
    ring({1, 2}, Quorum::kMajority);
    run(1s);
    start(3, first);
    ring({3}, Quorum::kMajority);
    run(5s);
    EXPECT_EQ(problem(3).kind, Kind::kRemoved);
    EXPECT_TRUE(gives_up_quorum(3));
}

}  // namespace
}  // namespace reconfig::rejoin::testing
