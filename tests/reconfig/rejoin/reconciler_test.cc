// Which file a node takes, whom it admits, and which command it names.
#include "reconfig/rejoin/confirmation.h"
#include "tests/reconfig/rejoin/rejoin_fixture.h"

namespace reconfig::rejoin::testing {
namespace {

TEST_F(Rejoin, AHealthyRingConfirmsItsFileAndThenSendsNothing) {
    EXPECT_TRUE(core(3).standing().is_confirmed());
    EXPECT_EQ(hosts[3].record.value_or(Confirmed{}).file.version, 1U);
    sent = 0;
    run(60s);
    EXPECT_EQ(sent, 0U);
}

TEST_F(Rejoin, AMemberThatMissedAChangeFetchesIt) {
    load({1, 2}, file(2, {1, 2, 3, 4}));
    run(500ms);
    EXPECT_EQ(version(3), 2U);
    EXPECT_FALSE(hosts[3].fetched.at(0).may_restart);
    EXPECT_FALSE(hosts[3].fetched.at(0).replaces_rival);
}

TEST_F(Rejoin, ANewNodeWaitsUntilEveryMemberListsIt) {
    hosts[3].installs = false;
    load({1, 2}, file(2, {1, 2, 3, 4}));
    start(4, file(2, {1, 2, 3, 4}));
    run(20s);
    EXPECT_FALSE(merge(1, 4));
    EXPECT_EQ(problem(3).kind, Kind::kUnusable);
    load({3}, file(2, {1, 2, 3, 4}));
    run(200ms);
    EXPECT_TRUE(merge(1, 4));
    EXPECT_TRUE(merge(3, 4));
}

TEST_F(Rejoin, AnOutdatedNodeFetchesBeforeItJoinsRunningOrStarting) {
    for (const std::uint64_t next : {2U, 3U}) {
        change_without_3(file(next));
        if (next == 3) {
            start(3, file(2));
        }
        lose = [](auto, Message& message) { return std::holds_alternative<Piece>(message.body); };
        run(1s);
        EXPECT_FALSE(merge(1, 3));
        lose = [count = 0](auto, auto&) mutable { return ++count % 3 == 0; };
        run(3s);
        EXPECT_EQ(version(3), next);
        EXPECT_TRUE(merge(1, 3));
    }
}

TEST_F(Rejoin, AConfirmedFileIsGivenWithoutQuorumAndAfterARestart) {
    change_without_3(file(2, {1, 2, 3, 4}));
    hosts[2].core.reset();
    start(1, file(2, {1, 2, 3, 4}));
    run(1s);
    EXPECT_EQ(version(3), 2U);
}

TEST_F(Rejoin, AnEditUnderAnOverrideGivesWayToTheMajoritysAndIsSaved) {
    cut_3(Quorum::kOverride);
    load({3}, file(7, {2, 3}));
    load({1, 2}, file(2, {1, 2, 3, 4}));
    run(5s);
    EXPECT_FALSE(core(3).standing().is_confirmed());
    cut = 0;
    run(1s);
    EXPECT_EQ(version(3), 2U);
    EXPECT_TRUE(hosts[3].fetched.at(0).replaces_rival);
    EXPECT_TRUE(hosts[3].fetched.at(0).ends_override);
    EXPECT_TRUE(hosts[1].fetched.empty());
}

TEST_F(Rejoin, WithoutCfsdAHigherFileStaysAndIsReported) {
    cut_3();
    rejoin::Setup own = file(7);
    own.managed = false;
    load({3}, own);
    load({1, 2}, file(2));
    cut = 0;
    run(1s);
    ASSERT_TRUE(merge(1, 3));
    ring({1, 2, 3}, Quorum::kMajority);
    run(20s);
    EXPECT_EQ(version(3), 7U);
    EXPECT_EQ(version(1), 2U);
    EXPECT_EQ(problem(3).kind, Kind::kDiffers);
}

TEST_F(Rejoin, AMemberWhoseNameWasEditedInTheSameVersionIsNotToldToLeave) {
    for (const char* edit : {"a", "b", "c", "d"}) {  // the digest decides which file is to stay
        rejoin::Setup renamed = file(1, {1, 2, 3}, edit);
        renamed.nodes.back().name = "other";
        load({1, 2}, renamed);
        run(30s);
        EXPECT_EQ(problem(3).kind, Kind::kDiffers);
        EXPECT_EQ(problem(3).remedy.action, Action::kApply);
    }
}

TEST_F(Rejoin, BesideAnExemptRingOtherVotesUnderAnOverrideStayOutUntilTheNamedCommand) {
    exempt = 3;
    cut_3(Quorum::kOverride);
    load({3}, file(2, {2, 3}));
    cut = 0;
    run(5s);
    EXPECT_FALSE(merge(2, 3));
    EXPECT_EQ(problem(1).remedy, (Remedy{Action::kApply, NodeId{1}, NodeId{1}}));
    EXPECT_EQ(problem(3).remedy, (Remedy{Action::kApply, NodeId{2}, NodeId{2}}));

    // A reboot in the majority does not hand the cluster to the override.
    start(2, file(1));
    ring({1}, Quorum::kNone);
    run(1s);
    EXPECT_TRUE(merge(1, 2));
    ring({1, 2}, Quorum::kMajority);
    load({1, 2}, file(2));
    run(2s);
    EXPECT_EQ(core(3).setup().text, file(2).text);
}

TEST_F(Rejoin, AnEditOfOptionsDoesNotReachAMajorityThatWentOnWithoutIt) {
    cut_3(Quorum::kOverride);
    load({3}, file(2));
    cut = 0;
    run(2s);
    EXPECT_TRUE(merge(1, 3));
    EXPECT_EQ(version(1), 1U);
    start(1, file(1));
    start(2, file(1));
    run(1s);
    EXPECT_EQ(version(1), 1U);
    EXPECT_TRUE(merge(1, 3));
}

TEST_F(Rejoin, TwoEditsWithoutAMajorityDoNotReplaceEachOther) {
    hosts[1].core.reset();
    start(2, file(2, {1, 2, 3}, "two"));
    start(3, file(3, {1, 2, 3}, "three"));
    run(5s);
    EXPECT_EQ(version(2), 2U);
    EXPECT_TRUE(merge(2, 3));
}

TEST_F(Rejoin, ARingWithAMajorityTakesNothingFromOutside) {
    cut_3(Quorum::kOverride);
    load({3}, file(2, {3}));
    ring({3}, Quorum::kMajority);
    cut = 0;
    run(5s);
    EXPECT_TRUE(core(3).standing().is_confirmed());
    EXPECT_FALSE(admits(1, 3));
    EXPECT_TRUE(admits(1, 2));
    EXPECT_EQ(problem(1).kind, Kind::kRival);
    EXPECT_EQ(version(1), 1U);
}

TEST_F(Rejoin, AFileInMemoryDoesNotCountForConfirmation) {
    rejoin::Setup unstored = file(2);
    unstored.version_on_disk = 1;
    load({1}, file(2));
    load({2}, unstored);
    run(1s);
    EXPECT_FALSE(core(1).standing().is_confirmed());
    EXPECT_EQ(core(1).peers().at(NodeId{2}).standing.value_or(Standing{}).stored_version, 1U);
    load({2}, file(2));
    run(1s);
    EXPECT_TRUE(core(1).standing().is_confirmed());
}

TEST_F(Rejoin, AFileCountsForConfirmationOnlyOnceItIsSynced) {
    rejoin::Setup unsynced = file(2);
    unsynced.synced_version = 1;
    load({1}, file(2));
    load({2, 3}, unsynced);
    run(1s);
    EXPECT_FALSE(core(1).standing().is_confirmed());
    EXPECT_FALSE(core(2).standing().is_confirmed());
    load({2}, file(2));
    run(1s);
    EXPECT_TRUE(core(1).standing().is_confirmed());
}

TEST_F(Rejoin, WithoutSecauthOnlyANodeThatListsAllMembersJoins) {
    const auto unsealed = [](rejoin::Setup setup) {
        setup.sealed = false;
        return setup;
    };
    load({3}, unsealed(file(1)));
    change_without_3(unsealed(file(2, {1, 2, 3, 4})));
    run(5s);
    EXPECT_EQ(problem(3).kind, Kind::kNotSealed);
    EXPECT_TRUE(merge(1, 3));
    start(4, unsealed(file(2, {1, 2, 3, 4})));
    ring({1, 2, 4}, Quorum::kMajority);
    run(1s);
    EXPECT_FALSE(merge(1, 3));

    Effects out;
    const PieceRequest request{core(1).standing().file.digest, 0, "node3"};
    core(1).on_message(now, at(3), {NodeId{3}, 0, request}, out);
    EXPECT_TRUE(out.send.empty());
}

TEST_F(Rejoin, TheLargestFileIsFetchedAndALargerOneIsNot) {
    rejoin::Setup large = file(2);
    large.text.resize(kTextMax + 1);
    change_without_3(large);
    run(5s);
    EXPECT_EQ(problem(3).kind, Kind::kTooLarge);
    large.version = 3;
    large.text.resize(kTextMax);
    load({1, 2}, large);
    run(5s);
    EXPECT_EQ(version(3), 3U);
}

TEST_F(Rejoin, ADonorWhosePiecesAreDamagedIsReplaced) {
    lose = [](std::uint32_t from, Message& message) {
        if (auto* piece = std::get_if<Piece>(&message.body); piece != nullptr && from == 1) {
            piece->text.front() = '!';
        }
        return false;
    };
    change_without_3(file(2));
    run(4s);
    EXPECT_EQ(hosts[3].fetched.at(0).from, at(2));
}

TEST_F(Rejoin, AFileThatTheHostRefusedIsFetchedRarelyAndANewOneAtOnce) {
    hosts[3].installs = false;
    change_without_3(file(2));
    run(Fetcher::kFetchAgain + 2s);
    EXPECT_EQ(hosts[3].fetched.size(), 2U);
    load({1, 2}, file(3));
    run(1s);
    EXPECT_EQ(hosts[3].fetched.back().version, 3U);
}

TEST_F(Rejoin, ARemovedNodeGetsNothingAndStaysOutWhileTheMembersAreAway) {
    std::vector<rejoin::Setup> successors{file(2, {1, 2}), file(3), file(4)};
    successors[1].nodes.back().endpoints = {at(9)};
    successors[2].nodes.back().name = "successor";
    std::uint8_t listing = 0;
    for (const rejoin::Setup& setup : successors) {
        change_without_3(setup);
        run(1s);
        EXPECT_EQ(problem(3).kind, Kind::kRemoved);
        EXPECT_EQ(problem(3).listing, Listing{++listing});
        EXPECT_EQ(hosts[1].notices.back(), Kind::kRefused);
        Effects out;
        const PieceRequest request{core(1).standing().file.digest, 0, "node3"};
        core(1).on_message(now, at(3), {NodeId{3}, 0, request}, out);
        EXPECT_TRUE(out.send.empty());
    }
    cut = 3;
    run(60s);
    EXPECT_TRUE(core(3).withholds(kNoNode));
    change_without_3(file(5));
    run(1s);
    EXPECT_EQ(version(3), 5U);
}

TEST_F(Rejoin, OneUnchangedAddressIsEnough) {
    rejoin::Setup two_links = file(2);
    for (ListedNode& node : two_links.nodes) {
        node.endpoints.push_back(at(raw(node.id), 1));
    }
    load({1, 2, 3}, two_links);
    rejoin::Setup moved = two_links;
    moved.version = 3;
    moved.text += "moved";
    moved.nodes.back().endpoints.front() = at(9);
    hosts[3].installs = false;
    change_without_3(moved);
    run(1s);
    EXPECT_EQ(hosts[3].fetched.size(), 1U);
    EXPECT_EQ(std::ranges::count(hosts[3].notices, Kind::kRemoved), 0);
}

TEST_F(Rejoin, NodesThatNeverAnswerAreJoinedAfterTheGrace) {
    cut = 3;
    start(3, file(1));
    run(60s);
    EXPECT_FALSE(admits(3, 1));
    run(Reconciler::kGrace - 10ms);
    EXPECT_FALSE(admits(3, 1));
    run(20ms);
    EXPECT_TRUE(admits(3, 1));
}

TEST_F(Rejoin, AFileWithoutAVersionAsksNobodyAndIsNeverReplaced) {
    hosts[1].core.reset();
    hosts[2].core.reset();
    start(3, file(0));
    sent = 0;
    run(5s);
    EXPECT_EQ(sent, 0U);
    EXPECT_TRUE(admits(3, 1));
    start(1, file(1));
    start(2, file(1));
    ring({1, 2, 3}, Quorum::kMajority);
    run(20s);
    EXPECT_EQ(version(3), 0U);
    EXPECT_EQ(problem(3).kind, Kind::kDiffers);
}

TEST_F(Rejoin, OldAnswersAndThoseOfUnlistedHostsAreIgnored) {
    std::optional<Message> answer;
    lose = [&answer](std::uint32_t from, Message& message) {
        answer = from == 1 && std::holds_alternative<Status>(message.body) ? message : answer;
        return from != 3;
    };
    hosts[2].core.reset();
    ring({1}, Quorum::kNone);
    start(3, file(1));
    run(10ms);
    Effects out;
    core(3).on_message(now, at(9), answer.value(), out);
    core(3).on_message(now + kAnswerLife, at(1), answer.value(), out);
    EXPECT_FALSE(core(3).answered());
    core(3).on_message(now, at(1), answer.value(), out);
    EXPECT_TRUE(core(3).answered());
    start(3, file(1));
    core(3).on_message(now, at(1), answer.value(), out);
    EXPECT_FALSE(core(3).answered());
}

TEST_F(Rejoin, AFloodFromOtherAddressesIsLimitedAndStarvesNoListedNode) {
    const Message query{NodeId{3}, 0, Query{digest_of("lab"), 2, "node3"}};
    Effects out;
    for (std::uint32_t host = 10; host < 1000; ++host) {
        core(1).on_message(now, at(host), query, out);
    }
    EXPECT_EQ(out.send.size(), Responder::kAnswersToOthers);
    for (int i = 0; i < 1000; ++i) {
        core(1).on_message(now, at(3), query, out);
    }
    EXPECT_EQ(out.send.size(), Responder::kAnswersToOthers + Responder::kAnswersToListed);
}

rejoin::Setup with_tie_breaker(rejoin::Setup setup) {
    setup.tie_breaker.kind = votequorum::TieBreaker::Kind::kLowest;
    return setup;
}

TEST_F(Rejoin, WithATieBreakerTheFormerVotesCountUntilTheNewOnesAreConfirmed) {
    const rejoin::Setup four = with_tie_breaker(file(2, {1, 2, 3, 4}));
    load({3}, four);
    start(4, four);
    run(1s);
    EXPECT_EQ(core(3).former_votes(), hosts[3].record.value_or(Confirmed{}).votes);
    EXPECT_EQ(core(4).former_votes(), votequorum::FormerVotes::Table{}) << "it has never had any";
    load({2}, four);
    run(1s);
    EXPECT_FALSE(core(3).former_votes());
    EXPECT_FALSE(core(4).former_votes());
}

TEST_F(Rejoin, FormerVotesHinderNeitherAnEditUnderAnOverrideNorOneWithoutATieBreaker) {
    cut_3(Quorum::kOverride);
    load({3}, with_tie_breaker(file(2, {2, 3})));
    load({1}, file(2, {1, 2, 3, 4}));
    run(1s);
    EXPECT_FALSE(core(3).former_votes());
    EXPECT_FALSE(core(1).former_votes());
}

TEST_F(Rejoin, OfTwoMajoritiesTheOneWithAConfirmedFileIsKept) {
    exempt = 3;
    cut_3(Quorum::kOverride);
    rejoin::Setup own = file(2, {1, 2, 3}, "more votes");
    own.nodes.back().votes = 3;
    load({3}, own);
    ring({3}, Quorum::kMajority);
    cut = 0;
    run(5s);
    EXPECT_EQ(problem(3).remedy.action, Action::kCopy);
    EXPECT_EQ(problem(3).remedy.on, NodeId{3});
    EXPECT_EQ(problem(1).remedy.on, NodeId{3});
}

TEST_F(Rejoin, ADifferenceThatChangesItsFormIsReportedInTime) {
    rejoin::Setup unsealed = file(1);
    unsealed.sealed = false;
    load({3}, unsealed);
    load({1, 2}, file(2));
    run(10s);
    load({1, 2}, file(3));
    run(6s);
    EXPECT_EQ(problem(3).kind, Kind::kNotSealed);
}

TEST_F(Rejoin, ARemovalThatAMemberHearsOfIsReportedOnceItHasLeft) {
    load({1, 2}, file(2, {1, 2}));
    ring({3}, Quorum::kNone);
    hosts[3].ring = {1, 2, 3};
    run(300ms);
    ring({1, 2}, Quorum::kMajority);
    ring({3}, Quorum::kNone);
    run(1s);
    EXPECT_EQ(problem(3).kind, Kind::kRemoved);
}

TEST_F(Rejoin, AMemberThatDropsAnotherLeavesThoseWhoKeepIt) {
    load({3}, file(2, {2, 3}));
    run(100ms);
    EXPECT_TRUE(admits(3, 2)) << "node 1 may be dead";
    EXPECT_TRUE(core(3).on_frame(now, kNoNode).step);
    run(100ms);
    EXPECT_FALSE(admits(3, 2));
    EXPECT_TRUE(admits(2, 1));
    load({2}, file(2, {2, 3}));
    run(100ms);
    EXPECT_TRUE(admits(3, 2));
    EXPECT_TRUE(admits(2, 3));
}

TEST_F(Rejoin, ANodeThatHasNeverConfirmedAFileBringsNoOtherVotesToAMajority) {
    cut_3();
    hosts[3].record.reset();
    rejoin::Setup edited = file(2);
    edited.nodes.back().votes = 2;
    start(3, edited);
    cut = 0;
    run(2s);
    EXPECT_FALSE(merge(1, 3));
    run(3s);
    EXPECT_EQ(version(3), 1U);
    EXPECT_TRUE(hosts[3].fetched.at(0).replaces_rival);
    EXPECT_TRUE(hosts[1].fetched.empty());
}

// With a quorum device, each half of a cluster can confirm a file in its turn.
TEST_F(Rejoin, TwoConfirmedFilesOfOneVersionWithOtherNodesStayApart) {
    cut_3();
    const auto start_confirmed = [this](std::uint32_t id, const rejoin::Setup& setup) {
        hosts[id].record = record_of(setup, {setup.version, digest_of(setup.text)});
        start(id, setup);
    };
    start_confirmed(1, file(2, {1, 2, 3}));
    start_confirmed(2, file(2, {1, 2}));
    run(7s);
    EXPECT_FALSE(merge(1, 2));
    EXPECT_EQ(problem(1).kind, Kind::kRival);
}

// Node 3 has quorum by a device and has missed that node 4 was added. No ring has formed yet.
TEST_F(Rejoin, ANodeDoesNotAdmitTwoRingsThatRefuseEachOther) {
    cut_3(Quorum::kMajority);
    const rejoin::Setup four = file(2, {1, 2, 3, 4});
    for (const std::uint32_t id : {1U, 2U, 4U}) {
        hosts[id].record = record_of(four, {four.version, digest_of(four.text)});
        start(id, four);
    }
    cut = 0;
    run(5s);
    EXPECT_TRUE(merge(1, 4));
    EXPECT_FALSE(merge(1, 3));
    EXPECT_FALSE(merge(2, 3));
}

TEST_F(Rejoin, AnotherClusterDoesNotAnswerAndHasNoUseForTheRecord) {
    ring({1, 2}, Quorum::kMajority);
    rejoin::Setup other = file(1);
    other.cluster_name = "other";
    start(3, other);
    run(1s);
    EXPECT_FALSE(core(3).answered());
    EXPECT_EQ(core(3).standing().confirmed, FileId{});
}

}  // namespace
}  // namespace reconfig::rejoin::testing
