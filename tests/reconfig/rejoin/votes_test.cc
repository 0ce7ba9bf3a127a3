// Changes of votes: a node that is a majority alone, and changes that were interrupted.
#include "tests/reconfig/rejoin/rejoin_fixture.h"

namespace reconfig::rejoin::testing {
namespace {

rejoin::Setup votes_of_3(std::uint64_t version, std::uint32_t votes) {
    rejoin::Setup setup = file(version);
    setup.nodes.back().votes = votes;
    return setup;
}

class HeavyNode : public Rejoin {
  public:
    // Node 3 has three votes of five, and has run alone.
    HeavyNode() {
        load({1, 2, 3}, votes_of_3(2, 3));
        run(1s);
        cut = 3;
        ring({1, 2}, Quorum::kNone);
        ring({3}, Quorum::kMajority);
        run(5s);
    }
    void others_take_its_votes() {
        ring({1, 2}, Quorum::kOverride);
        run(1s);
        load({1, 2}, file(3));
        ring({1, 2}, Quorum::kMajority);
        run(1s);
        cut = 0;
    }
    bool may_gain_quorum() { return !core(3).former_votes(); }
};

TEST_F(HeavyNode, GainsNoQuorumOnceItHasHeardARingThatWentOnWithoutIt) {
    others_take_its_votes();
    start(3, votes_of_3(2, 3));
    for (int step = 0; step < 700; ++step) {
        run(10ms);
        ASSERT_FALSE(may_gain_quorum());
    }
    EXPECT_EQ(problem(3).remedy.on, NodeId{3});
    cut = 3;
    run(5s);
    EXPECT_FALSE(may_gain_quorum());
    EXPECT_EQ(problem(3).remedy.on, NodeId{3});
}

TEST_F(HeavyNode, KeepsTheQuorumThatItHas) {
    others_take_its_votes();
    run(5s);
    EXPECT_TRUE(may_gain_quorum());
}

TEST_F(HeavyNode, WaitsForAnswersOnlyForAMoment) {
    start(3, votes_of_3(2, 3));
    run(900ms);
    EXPECT_FALSE(may_gain_quorum());
    run(200ms);
    EXPECT_TRUE(may_gain_quorum());
    cut = 0;
    start(3, votes_of_3(2, 3));
    run(20ms);
    EXPECT_TRUE(may_gain_quorum());
}

class InterruptedChange : public Rejoin {
  public:
    static rejoin::Setup committed() {
        rejoin::Setup setup = votes_of_3(2, 2);
        setup.committed = true;
        return setup;
    }
    // Node 2 stays off.
    void restart(const rejoin::Setup& on_1, const rejoin::Setup& on_3) {
        hosts[2].core.reset();
        start(1, on_1);
        start(3, on_3);
        run(1s);
    }
};

TEST_F(InterruptedChange, GoesOnFromTheOnlyHostThatHasTheFile) {
    restart(file(1), committed());
    EXPECT_EQ(version(1), 2U);
    EXPECT_TRUE(merge(1, 3));
}

TEST_F(InterruptedChange, IsNotAnEditByHand) {
    restart(file(1), votes_of_3(2, 2));
    EXPECT_EQ(version(1), 1U);
    run(5s);
    EXPECT_EQ(version(1), 1U);
    EXPECT_EQ(version(3), 1U);
}

TEST_F(InterruptedChange, ReachesMembers) {
    load({3}, committed());
    run(1s);
    EXPECT_EQ(core(1).standing().confirmed.version, 2U);
}

TEST_F(InterruptedChange, TakesNoNodeFromAMajority) {
    const rejoin::Setup five = file(2, {1, 2, 3, 4, 5});
    load({1, 2, 3}, five);
    start(4, five);
    run(1s);
    rejoin::Setup next = file(3, {1, 2, 3, 4, 5, 6});
    next.committed = true;
    start(5, five);
    run(1s);
    start(5, next);
    run(5s);
    EXPECT_EQ(version(1), 2U);
    EXPECT_EQ(version(4), 2U);
}

TEST_F(InterruptedChange, WithoutCfsdMergesIfTheOthersNeedThatNode) {
    for (const std::uint32_t before : {1U, 2U}) {
        rejoin::Setup old = votes_of_3(std::uint64_t{10} * before, before);
        rejoin::Setup next = votes_of_3(old.version + 1, 3);
        old.managed = next.managed = false;
        load({1, 3}, old);
        start(2, old);
        ring({1, 2, 3}, Quorum::kMajority);
        run(1s);
        restart(old, next);
        ring({3}, Quorum::kMajority);
        run(1s);
        EXPECT_TRUE(merge(1, 3));
        EXPECT_EQ(version(1), next.version) << "node 3 has had quorum by that file";
    }
}

TEST(QuorumOfARing, IsNoOverrideWhileOtherMembersReloadFirst) {
    EXPECT_EQ(quorum_of({true, true, false, 3, 4, 3, 2}), Quorum::kMajority);   // one vote more
    EXPECT_EQ(quorum_of({true, false, false, 2, 3, 4, 3}), Quorum::kMajority);  // one fewer
    EXPECT_EQ(quorum_of({true, true, false, 3, 5, 4, 2}), Quorum::kOverride);
}

class PairWithDevice : public Rejoin {
  public:
    PairWithDevice() {
        with_device.device_votes = 1;
        hosts[3].core.reset();
        ring({1, 2}, Quorum::kMajority);
        load({1, 2}, with_device);
        run(1s);
    }
    // Node 1 is alone and without quorum before it has synced the file.
    void remove_device() {
        rejoin::Setup unsynced = file(3, {1, 2});
        unsynced.synced_version = 2;
        load({1}, unsynced);
        hosts[2].core.reset();
        ring({1}, Quorum::kNone);
        run(1s);
        EXPECT_TRUE(core(1).standing().is_draft());
        load({1}, file(3, {1, 2}));
        run(1s);
    }

    rejoin::Setup with_device = file(2, {1, 2});
};

TEST_F(PairWithDevice, TheSurvivorConfirmsItsRemoval) {
    hosts[2].core.reset();
    ring({1}, Quorum::kMajority);
    run(1s);
    remove_device();
    start(1, file(3, {1, 2}));
    start(2, with_device);
    run(5s);
    EXPECT_EQ(version(2), 3U);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(PairWithDevice, ANodeWithoutItsVoteConfirmsNoRemoval) {
    ring({1}, Quorum::kNone);
    ring({2}, Quorum::kMajority);
    run(1s);
    remove_device();
    EXPECT_TRUE(core(1).standing().is_draft());
}

TEST_F(PairWithDevice, ANodeThatLosesTheOtherMeanwhileConfirmsNoRemoval) {
    remove_device();
    EXPECT_TRUE(core(1).standing().is_draft());
}

TEST_F(Rejoin, HigherExpectedVotesEndOnlyWhenAllNodesAreThereWithOneFile) {
    hosts[1].expects_more = true;
    run(1s);
    EXPECT_FALSE(hosts[1].resets_expected) << "they hinder nobody";
    ring({1, 2}, Quorum::kNone);
    run(1s);
    EXPECT_FALSE(hosts[1].resets_expected) << "node 3 may have quorum by them";
    ring({1, 2, 3}, Quorum::kNone);
    run(1s);
    EXPECT_TRUE(hosts[1].resets_expected);
    load({3}, file(2, {1, 2, 3, 4}));
    run(1s);
    EXPECT_FALSE(hosts[1].resets_expected) << "they are those of node 3's file";
}

TEST_F(Rejoin, AQuorateRingEndsHigherExpectedVotesOnceAllRunTheNextFile) {
    hosts[1].expects_more = true;
    load({1, 2}, file(2));
    hosts[3].installs = false;
    run(1s);
    EXPECT_EQ(hosts[1].resets, 0U);
    load({3}, file(2));
    run(2s);
    EXPECT_EQ(hosts[1].resets, 1U);
}

TEST_F(Rejoin, ARollingRestartWithANewFileEndsHigherExpectedVotes) {
    for (const std::uint64_t number : {2U, 0U}) {
        hosts.erase(3);
        start(1, file(number, {1, 2}));
        start(2, file(number == 0 ? 0 : 1));
        hosts[2].installs = false;
        hosts[1].expects_more = hosts[2].expects_more = true;
        hosts[1].resets = hosts[2].resets = 0;
        ring({1, 2}, Quorum::kMajority);
        run(5s);
        EXPECT_EQ(hosts[1].resets + hosts[2].resets, 0U) << "node 2 still lists node 3";
        start(2, file(number, {1, 2}));
        ring({1, 2}, Quorum::kMajority);
        run(5s);
        EXPECT_EQ(hosts[2].resets, 1U);
    }
}

TEST_F(Rejoin, WithoutAVersionVotesThatWereRaisedLaterStayUntilARestart) {
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        start(id, file(0));
    }
    ring({1, 2, 3}, Quorum::kMajority);
    sent = 0;
    run(1s);
    hosts[1].expects_more = true;
    run(5s);
    ring({1, 2, 3}, Quorum::kNone);
    run(5s);
    EXPECT_EQ(hosts[1].resets, 0U);
    EXPECT_EQ(sent, 0U);
    start(1, file(0));
    ring({1, 2, 3}, Quorum::kNone);
    run(1s);
    EXPECT_TRUE(hosts[1].resets_expected);
}

}  // namespace
}  // namespace reconfig::rejoin::testing
