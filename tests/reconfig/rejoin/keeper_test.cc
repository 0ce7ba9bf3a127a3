// A keeper that boots, was restored or has lost its disk, and a sleeper that knows no present node.
#include "reconfig/rejoin/confirmation.h"
#include "tests/reconfig/rejoin/rejoin_fixture.h"

namespace reconfig::rejoin::testing {
namespace {

// Node 1 keeps the votes.
rejoin::Setup night(std::uint64_t version, std::uint32_t votes = 3) {
    rejoin::Setup setup = file(version);
    setup.nodes.front().votes = votes;
    return setup;
}

rejoin::Setup as_keeper(rejoin::Setup setup) {
    setup.keeper = true;
    return setup;
}

class Keeper : public Rejoin {
  public:
    // Node 3 has gone to sleep with version 1, and node 2 with version 2.
    Keeper() {
        hosts[3].core.reset();
        ring({1, 2}, Quorum::kMajority);
        load({1}, as_keeper(night(2)));
        load({2}, night(2));
        run(1s);
        hosts[2].core.reset();
        ring({1}, Quorum::kMajority);
        run(5s);
        record = hosts[1].record;
        origin = hosts[1].origin;
    }
    void boot_image() {
        hosts[1].record = record;
        hosts[1].origin = origin;
        start(1, as_keeper(night(2)));
        core(1).on_boot();
    }
    void start_sleepers() {
        start(2, night(2));
        start(3, file(1));
        run(1s);
    }
    void wake_all_and_lose_the_keeper() {
        start_sleepers();
        ring({1, 2, 3}, Quorum::kMajority);
        load({1, 2, 3}, file(3));
        run(1s);
        cut = 1;
        ring({2, 3}, Quorum::kMajority);
    }
    void override_sleepers() {
        hosts[1].core.reset();
        start_sleepers();
        ring({2, 3}, Quorum::kOverride);
        run(1s);
        load({2, 3}, file(3));
        ring({2, 3}, Quorum::kMajority);
        run(1s);
        cut = 1;
    }
    bool may_gain_quorum() { return !core(1).former_votes(); }
    // Whether it may gain quorum by the image's file at any moment of that time.
    bool serves_old_file(Duration time) {
        bool serves = false;
        for (const Instant end = now + time; now < end;) {
            run(10ms);
            serves = serves || (version(1) == 2 && may_gain_quorum());
        }
        return serves;
    }

    std::optional<Confirmed> record;
    std::string origin;
};

TEST_F(Keeper, AloneWaitsHalfAMinuteAfterABoot) {
    boot_image();
    EXPECT_FALSE(serves_old_file(29900ms));
    EXPECT_TRUE(core(1).listens_after_boot(now));
    run(200ms);
    EXPECT_TRUE(may_gain_quorum());
    EXPECT_FALSE(core(1).listens_after_boot(now));
}

TEST_F(Keeper, DoesNotWaitSoLongAfterARestart) {
    start(1, as_keeper(night(2)));
    EXPECT_TRUE(serves_old_file(1100ms));
    EXPECT_FALSE(core(1).listens_after_boot(now));
}

TEST_F(Keeper, ANodeThatAlwaysHasTheMajorityDoesNotWaitSoLong) {
    start(1, night(2));
    core(1).on_boot();
    EXPECT_TRUE(serves_old_file(1100ms));
}

// A node with the same file may have later files in /etc/pve.
TEST_F(Keeper, StopsWaitingInARingWithAllThatHaveAnswered) {
    start(2, night(2));
    boot_image();
    run(1900ms);
    EXPECT_FALSE(admits(1, 2));
    EXPECT_FALSE(serves_old_file(200ms));
    EXPECT_TRUE(merge(1, 2));
    ring({1, 2}, Quorum::kNone);
    EXPECT_TRUE(serves_old_file(10ms));
    start(3, file(1));
    boot_image();
    ring({1, 2}, Quorum::kNone);
    EXPECT_FALSE(serves_old_file(100ms));
    ring({1, 2, 3}, Quorum::kNone);
    EXPECT_TRUE(serves_old_file(10ms));
}

TEST_F(Keeper, WaitsForNoRingBeyondHalfAMinute) {
    start(2, night(2));
    boot_image();
    EXPECT_FALSE(serves_old_file(29900ms));
    EXPECT_TRUE(serves_old_file(200ms));
}

TEST_F(Keeper, FromAnImageTakesTheLaterFileBehindALatePort) {
    wake_all_and_lose_the_keeper();
    boot_image();
    EXPECT_FALSE(serves_old_file(28s));
    cut = 0;
    EXPECT_FALSE(serves_old_file(5s));
    EXPECT_EQ(version(1), 3U);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(Keeper, FromAnImageTakesTheLaterFileAlsoWithQuorum) {
    wake_all_and_lose_the_keeper();
    boot_image();
    run(40s);
    ring({1}, Quorum::kMajority);
    run(1s);
    cut = 0;
    run(1s);
    EXPECT_EQ(version(1), 3U);
    EXPECT_TRUE(hosts[1].fetched.at(0).replaces_rival) << "it may have edited its file since";
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(Keeper, FromAnImageTakesACommittedSuccessorOfALaterConfirmedFile) {
    wake_all_and_lose_the_keeper();
    rejoin::Setup next = night(4, 2);
    next.committed = true;
    hosts[3].core.reset();
    start(2, next);
    boot_image();
    run(40s);
    ring({1}, Quorum::kMajority);
    run(1s);
    ASSERT_TRUE(core(2).standing().is_draft());
    cut = 0;
    run(3s);
    EXPECT_EQ(version(1), 4U);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(Keeper, WithQuorumTakesACommittedSuccessorOfItsOwnFileButNoEditByHand) {
    rejoin::Setup next = night(3, 2);
    start(2, next);
    run(5s);
    EXPECT_EQ(version(1), 2U);
    next.committed = true;
    start(2, next);
    run(5s);
    EXPECT_EQ(version(1), 3U);
}

TEST_F(Keeper, GainsNoQuorumBesideOverriddenSleepersAndGivesUpItsFiles) {
    override_sleepers();
    boot_image();
    EXPECT_FALSE(serves_old_file(4s));
    cut = 0;
    EXPECT_FALSE(serves_old_file(60s));
    EXPECT_EQ(version(1), 2U);
    EXPECT_FALSE(merge(1, 2));
    EXPECT_EQ(problem(1).remedy, (Remedy{Action::kCopy, NodeId{1}, NodeId{3}, true}));
    EXPECT_EQ(problem(2).remedy, (Remedy{Action::kCopy, NodeId{1}, NodeId{2}, true}));
}

// Their first answer says that they have forced a file which is older than the keeper's.
TEST_F(Keeper, GainsNoQuorumBesideSleepersThatHadNotSeenItsFileConfirmed) {
    hosts[2].record = hosts[3].record;
    hosts[2].origin = hosts[3].origin;
    hosts[1].core.reset();
    start(2, night(2));
    ring({2}, Quorum::kOverride);
    run(1s);
    load({2}, file(3));
    run(1s);
    boot_image();
    EXPECT_FALSE(serves_old_file(60s));
}

TEST_F(Keeper, ThatWasOffGivesUpItsQuorumToOverriddenSleepers) {
    override_sleepers();
    boot_image();
    run(31s);
    ring({1}, Quorum::kMajority);
    run(5s);
    cut = 0;
    run(1s);
    EXPECT_EQ(core(1).former_votes(), votequorum::FormerVotes::absent());
    ring({1}, Quorum::kNone);
    EXPECT_FALSE(serves_old_file(10s));
    EXPECT_EQ(version(1), 2U);
    EXPECT_EQ(problem(1).remedy, (Remedy{Action::kCopy, NodeId{1}, NodeId{3}, true}));
    EXPECT_EQ(problem(2).remedy, (Remedy{Action::kCopy, NodeId{1}, NodeId{2}, true}));
}

TEST_F(Keeper, InServiceTakesNoFileOfOverriddenSleepers) {
    auto keeper = std::move(hosts[1].core);
    override_sleepers();
    hosts[1].core = std::move(keeper);
    run(5s);
    cut = 0;
    run(5s);
    EXPECT_TRUE(may_gain_quorum());
    EXPECT_EQ(version(1), 2U);
    EXPECT_EQ(problem(1).remedy.from, NodeId{1});
    EXPECT_FALSE(problem(1).remedy.drops_files);
}

TEST_F(Keeper, WithANewDiskGivesItsFileToAnEarlySleeper) {
    record.reset();
    origin.clear();
    boot_image();
    start(3, file(1));
    run(3s);
    EXPECT_EQ(version(3), 2U);
    EXPECT_TRUE(merge(1, 3));
}

// Only /etc/corosync is restored, so cfsd still has the last step of the wake, and installs it.
TEST_F(Keeper, FromAnOldFileFinishesAnInterruptedWake) {
    start_sleepers();
    ring({1, 2, 3}, Quorum::kMajority);
    load({1, 2, 3}, night(3, 2));
    run(1s);
    cut = 1;
    ring({2, 3}, Quorum::kNone);
    start(1, as_keeper(night(2)));
    ring({1}, Quorum::kMajority);
    run(2s);
    rejoin::Setup last = file(4);
    last.committed = true;
    load({1}, last);
    ring({1}, Quorum::kNone);
    cut = 0;
    run(5s);
    EXPECT_EQ(version(2), 4U);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(Keeper, DoesNotConfirmAFileThatItKnowsToBeOld) {
    wake_all_and_lose_the_keeper();
    start(1, as_keeper(night(2)));
    run(5s);
    EXPECT_FALSE(core(1).standing().is_confirmed());
}

TEST_F(Keeper, RejoinsANodeOfItsMajorityThatHasOutvotedTheOverride) {
    start_sleepers();
    ring({1, 2}, Quorum::kMajority);
    ring({3}, Quorum::kOverride);
    run(1s);
    ring({2}, Quorum::kNone);
    start(1, as_keeper(night(2)));
    EXPECT_TRUE(serves_old_file(5s));
    EXPECT_TRUE(merge(1, 2));
}

// The sleepers have lowered the expected votes, and edited nothing.
class Takeover : public Keeper {
  public:
    Takeover() {
        hosts[1].core.reset();
        start_sleepers();
        ring({2, 3}, Quorum::kOverride);
        run(1s);
    }
};

TEST_F(Takeover, TheKeeperWaitsAlsoWhenTheSleepersLoseQuorumOrVanish) {
    boot_image();
    EXPECT_FALSE(serves_old_file(40s));
    EXPECT_FALSE(merge(1, 2));
    start_sleepers();
    EXPECT_FALSE(serves_old_file(10s));
    EXPECT_FALSE(merge(1, 3));
    cut = 1;
    EXPECT_FALSE(serves_old_file(10s));
    EXPECT_EQ(problem(1).kind, Kind::kTakenOver);
    EXPECT_EQ(problem(1).remedy, (Remedy{Action::kEmpty, NodeId{1}, NodeId{2}}));
}

TEST_F(Takeover, ASleeperWithAnOlderFileIsNotToldToTakeTheKeepers) {
    hosts[2].core.reset();
    hosts[3] = {};
    start(3, file(1));
    ring({3}, Quorum::kOverride);
    run(1s);
    boot_image();
    EXPECT_FALSE(serves_old_file(40s));
    EXPECT_EQ(problem(1).remedy, (Remedy{Action::kEmpty, NodeId{1}, NodeId{3}}));
    EXPECT_FALSE(core(3).problem());
}

TEST_F(Takeover, TheKeeperJoinsWithoutItsOrigin) {
    origin.clear();
    boot_image();
    run(5s);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(Takeover, TheKeeperJoinsANodeThatWasInItsLastRing) {
    origin = encode(Origin{.seen = {NodeId{1}, NodeId{2}}});
    boot_image();
    run(5s);
    EXPECT_TRUE(merge(1, 3));
}

TEST_F(Takeover, TheWaitEndsForGoodOnceTheKeeperIsGivenQuorum) {
    boot_image();
    run(5s);
    for (const Quorum quorum : {Quorum::kMajority, Quorum::kNone}) {
        ring({1}, quorum);
        run(1s);
        EXPECT_TRUE(merge(1, 2));
        EXPECT_FALSE(core(1).problem());
    }
}

class UnlistedDonor : public Rejoin {
  public:
    // While node 3 was off, node 4 has joined, and nodes 1 and 2 have left.
    UnlistedDonor() {
        hosts[1].core.reset();
        hosts[2].core.reset();
        hosts[3].core.reset();
        const rejoin::Setup last = file(3, {3, 4});
        hosts[4].record = record_of(last, {last.version, digest_of(last.text)});
        start(4, last);
    }
};

TEST_F(UnlistedDonor, GivesItsConfirmedFile) {
    start(3, file(1));
    run(2s);
    EXPECT_EQ(version(3), 3U);
    EXPECT_EQ(hosts[3].fetched.at(0).from, at(4));
    EXPECT_TRUE(merge(3, 4));
}

TEST_F(UnlistedDonor, IsNotTrustedWithoutASealAndNamesTheCommand) {
    rejoin::Setup unsealed = file(1);
    unsealed.sealed = false;
    start(3, unsealed);
    run(5s);
    EXPECT_FALSE(core(3).answered());
    EXPECT_EQ(problem(4).remedy, (Remedy{Action::kCopy, NodeId{3}, NodeId{4}}));
}

TEST_F(UnlistedDonor, GivesNoForcedFile) {
    ring({4}, Quorum::kOverride);
    run(1s);
    load({4}, file(4, {3, 4, 5}));
    start(3, file(1));
    run(5s);
    EXPECT_EQ(version(3), 1U);
}

TEST_F(UnlistedDonor, IsNotBelievedOnARepeatedQuery) {
    const Message query{NodeId{4}, 0, Query{digest_of("lab"), 3, "node4", core(4).standing()}};
    hosts[4].core.reset();
    start(3, file(1));
    deliver(4, {at(3), query});
    run(1s);
    EXPECT_FALSE(core(3).is_outdated());
    run(kAnswerLife);
    sent = 0;
    run(5s);
    EXPECT_EQ(sent, 20U) << "twice a second to each of the two listed nodes";
}

}  // namespace
}  // namespace reconfig::rejoin::testing
