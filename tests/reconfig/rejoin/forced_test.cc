// Forced files and drafts: who takes them, who waits, and who ignores them.
#include "tests/reconfig/rejoin/rejoin_fixture.h"

namespace reconfig::rejoin::testing {
namespace {

class Forced : public Rejoin {
  public:
    void only_3_survives() {
        hosts[1].core.reset();
        hosts[2].core.reset();
        cut = 0;
        ring({3}, Quorum::kOverride);
        run(5s);
    }
    void start_the_others() {
        start(1, file(1));
        start(2, file(1));
        run(5s);
    }
};

TEST_F(Forced, NodesThatWereOffTakeTheFileAndConfirmIt) {
    only_3_survives();
    load({3}, file(2, {1, 2, 3, 4}));
    start_the_others();
    EXPECT_EQ(version(1), 2U);
    EXPECT_EQ(core(1).standing().forks.size(), 1U);
    ring({1, 2, 3}, Quorum::kMajority);
    run(1s);
    EXPECT_TRUE(core(3).standing().forks.empty());
    EXPECT_EQ(hosts[3].record.value_or(Confirmed{}).file.version, 2U);
}

// cfsd had installed version 2 everywhere, but no majority had confirmed it yet.
TEST_F(Forced, ANodeThatWasOffTakesTheFileInPlaceOfACommittedOne) {
    only_3_survives();
    load({3}, file(3, {1, 2, 3, 4}));
    rejoin::Setup committed = file(2);
    committed.committed = true;
    start(1, committed);
    run(5s);
    EXPECT_EQ(version(1), 3U);
}

TEST_F(Forced, AnEditOfOptionsTravelsAlsoAfterARestartWithoutQuorum) {
    cut_3();
    only_3_survives();
    load({3}, file(2));
    run(1s);
    start(3, file(2));
    start_the_others();
    EXPECT_EQ(version(1), 2U);
    EXPECT_EQ(version(2), 2U);
}

TEST_F(Forced, AFormerMajorityWaitsAsLongAsItHearsThatExemptRing) {
    exempt = 3;
    cut_3();
    only_3_survives();
    load({3}, file(2, {1, 2, 3, 4}));
    start_the_others();
    EXPECT_FALSE(merge(1, 2));
    EXPECT_TRUE(problem(1).waits);
    EXPECT_EQ(problem(1).remedy, (Remedy{Action::kCopy, NodeId{1}, NodeId{3}}));
    hosts[3].core.reset();
    run(5s);
    EXPECT_TRUE(merge(1, 2));
}

// On a sealed ring, this one would count as replaced, and stay out.
TEST_F(Forced, AFormerMajorityGainsNoQuorumBesideARingThatIsLoadingTheFile) {
    rejoin::Setup heavy = file(2);
    rejoin::Setup equal = file(3);
    heavy.sealed = equal.sealed = false;
    heavy.nodes.back().votes = 3;
    load({1, 2, 3}, heavy);
    run(1s);
    ring({3}, Quorum::kMajority);
    ring({1, 2}, Quorum::kOverride);
    run(1s);
    hosts[3].core.reset();
    load({2}, equal);
    run(5s);
    start(3, heavy);
    run(5s);
    EXPECT_EQ(core(3).former_votes(), votequorum::FormerVotes::Table{});
    EXPECT_TRUE(merge(3, 2));
    cut = 3;
    run(5s);
    EXPECT_FALSE(core(3).former_votes());
    cut = 0;
    ring({1, 2, 3}, Quorum::kNone);
    run(5s);
    EXPECT_FALSE(core(3).former_votes());
}

TEST_F(Forced, ARemovalEndsWithTheContact) {
    only_3_survives();
    load({3}, file(2, {3}));
    start_the_others();
    EXPECT_EQ(problem(1).kind, Kind::kRemoved);
    EXPECT_FALSE(merge(1, 2));
    hosts[3].core.reset();
    run(5s);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(Forced, AMajorityInServiceIgnoresItsRemovalForGood) {
    cut_3(Quorum::kOverride);
    load({3}, file(2, {3}));
    ring({3}, Quorum::kMajority);
    cut = 0;
    run(5s);
    EXPECT_TRUE(problem(1).both_quorate);
    start_the_others();
    EXPECT_TRUE(merge(1, 2));
    EXPECT_EQ(problem(1).remedy, (Remedy{Action::kCopy, NodeId{3}, NodeId{1}}));
}

TEST_F(Forced, ADraftStaysOnItsHostAndRemovesNobody) {
    rejoin::Setup typo = file(2, {1, 2, 3}, "typo");
    typo.nodes[1].endpoints = {at(9)};
    for (const rejoin::Setup& draft : {file(2), file(2, {3}), typo}) {
        start(3, draft);
        ring({3}, Quorum::kMajority);
        start_the_others();
        EXPECT_EQ(version(1), 1U);
        EXPECT_FALSE(core(2).is_outdated());
        EXPECT_TRUE(merge(1, 2));
    }
}

TEST_F(Forced, WithoutCfsdARollingRestartRemovesADeadNode) {
    cut_3();
    rejoin::Setup two = file(2, {1, 2});
    two.managed = false;
    ring({2}, Quorum::kNone);
    start(1, two);
    run(1s);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(Forced, AnEditOnANodeThatHasOnlyRunAForcedFileIsSaved) {
    const Ids all{1, 2, 3, 4};
    hosts[2].core.reset();
    hosts[3].core.reset();
    ring({1}, Quorum::kOverride);
    run(4s);
    load({1}, file(2, all));
    start(4, file(2, all));
    run(4s);
    hosts[4].core.reset();
    load({1}, file(4, all));
    run(1s);
    start(4, file(3, all, "by hand"));
    ring({1, 4}, Quorum::kOverride);
    run(4s);
    EXPECT_TRUE(hosts[4].fetched.at(0).replaces_rival);
}

TEST_F(Forced, AFileThatANewNodeHasNeverSeenConfirmedIsSaved) {
    const Ids all{1, 2, 3, 4};
    load({1, 2, 3}, file(3, all));
    run(1s);
    start(4, file(2, all, "by hand"));
    run(4s);
    EXPECT_TRUE(hosts[4].fetched.at(0).replaces_rival);
}

TEST_F(Forced, AConfirmedFileIsSavedIfItsSuccessorHasMissedIt) {
    change_without_3(file(2));
    const rejoin::Setup draft = file(3, {1, 2, 3}, "by hand");
    start(3, draft);
    hosts[3].installs = false;
    run(1s);
    start(2, draft);  // the administrator copies it
    ring({1, 2, 3}, Quorum::kMajority);
    run(40s);
    EXPECT_EQ(version(1), 3U);
    EXPECT_TRUE(hosts[1].fetched.at(0).replaces_rival);
}

TEST_F(Forced, AnOlderFileThatWasPutThereIsSaved) {
    load({1, 2, 3}, file(5));
    run(1s);
    ring({1, 2}, Quorum::kMajority);
    start(3, file(4));
    run(1s);
    EXPECT_TRUE(hosts[3].fetched.at(0).replaces_rival);
    EXPECT_EQ(core(3).origin().replaced, 4U);
}

TEST_F(Forced, VotesThatANodeGaveItselfConfirmNothing) {
    hosts[1].core.reset();
    ring({2, 3}, Quorum::kMajority);
    load({2, 3}, file(2, {2, 3}));
    run(1s);
    cut = 3;
    ring({2}, Quorum::kMajority);
    ring({3}, Quorum::kOverride);
    run(1s);
    for (const std::uint64_t next : {3U, 4U}) {
        rejoin::Setup own = file(next, {2, 3});
        own.nodes.back().votes = 2;
        load({3}, own);
        ring({3}, Quorum::kMajority);
        run(1s);
        EXPECT_FALSE(core(3).standing().is_confirmed());
    }
}

TEST_F(Forced, TheVotesOfARemovedNodeConfirmNothing) {
    change_without_3(file(2, {1, 2}));
    cut = 1;
    ring({1}, Quorum::kNone);
    ring({2}, Quorum::kOverride);
    run(1s);
    load({2}, file(3));
    start(3, file(3));
    run(1s);
    ring({2, 3}, Quorum::kMajority);
    run(1s);
    EXPECT_FALSE(core(2).standing().is_confirmed());
    EXPECT_FALSE(core(3).standing().is_confirmed());
}

}  // namespace
}  // namespace reconfig::rejoin::testing
