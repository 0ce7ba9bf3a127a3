// Differences of votes that no other rule ends: who gives way, when, and who does not.
#include "tests/reconfig/rejoin/rejoin_fixture.h"

namespace reconfig::rejoin::testing {
namespace {

class LastResort : public Rejoin {
  public:
    static rejoin::Setup two_votes_for_1() {
        rejoin::Setup setup = file(2, {1, 2, 3}, "two votes");
        setup.nodes.front().votes = 2;
        return setup;
    }
    // Only that node has fetched a file, and it has saved and reported its own. No node has named a
    // command.
    void expect_undone(std::uint32_t loser) {
        for (const auto& [id, host] : hosts) {
            EXPECT_EQ(host.fetched.size(), id == loser ? 1U : 0U) << id;
            for (const Kind names_a_command : {Kind::kRival, Kind::kDiffers}) {
                EXPECT_EQ(std::ranges::count(host.notices, names_a_command), 0) << id;
            }
        }
        EXPECT_EQ(version(loser), 1U);
        EXPECT_TRUE(hosts[loser].fetched.at(0).replaces_rival);
        EXPECT_EQ(core(loser).origin().replaced, 2U);
    }
    void expect_no_fetch() {
        for (const auto& [id, host] : hosts) {
            EXPECT_TRUE(host.fetched.empty()) << id;
        }
    }
};

TEST_F(LastResort, AMemberLosesItsEditOfVotesAfter15Seconds) {
    load({1}, two_votes_for_1());
    run(14s);
    expect_no_fetch();
    run(3s);
    expect_undone(1);
}

TEST_F(LastResort, AnEditThatASecondHostLoadsInTimeStays) {
    load({1}, two_votes_for_1());
    run(14s);
    load({2}, two_votes_for_1());
    run(30s);
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        EXPECT_EQ(version(id), 2U);
    }
}

TEST_F(LastResort, AnEditOfOptionsStays) {
    load({1}, file(2));
    run(30s);
    expect_no_fetch();
}

TEST_F(LastResort, ANodeOutsideTheRingLosesItsEditAfter3Seconds) {
    ring({2, 3}, Quorum::kMajority);
    start(1, two_votes_for_1());
    run(2s);
    expect_no_fetch();
    run(3s);
    expect_undone(1);
    EXPECT_TRUE(merge(1, 2));
}

// The edit's reload has raised the expected votes of all nodes.
TEST_F(LastResort, RingsWithoutQuorumMergeAtOnce) {
    ring({2, 3}, Quorum::kNone);
    start(1, two_votes_for_1());
    run(1s);
    EXPECT_TRUE(merge(1, 2));
    ring({1, 2, 3}, Quorum::kMajority);
    run(17s);
    expect_undone(1);
}

TEST_F(LastResort, ADeadNodeThatOneSurvivorHasDeletedIsListedAgain) {
    hosts[3].core.reset();
    ring({2}, Quorum::kNone);
    start(1, file(2, {1, 2}));
    run(5s);
    expect_undone(1);
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(LastResort, AMajorityOutranksAFileThatWasForcedUnderAnOverride) {
    cut_3(Quorum::kOverride);
    load({3}, file(2, {2, 3}));
    cut = 0;
    run(5s);
    expect_undone(3);
}

TEST_F(LastResort, AFormerMajorityGetsItsFileBackIfThatGivesQuorum) {
    cut_3(Quorum::kOverride);
    load({3}, file(2, {1, 2, 3, 4}));
    start(1, file(1));
    start(2, file(1));
    cut = 0;
    run(5s);
    EXPECT_EQ(version(3), 1U);
    EXPECT_TRUE(hosts[3].fetched.at(0).replaces_rival);
    EXPECT_TRUE(merge(1, 2) && merge(1, 3));
}

TEST_F(LastResort, OfTwoOverridesTheHigherVersionStays) {
    hosts[2].core.reset();
    cut = 3;
    ring({1}, Quorum::kOverride);
    ring({3}, Quorum::kOverride);
    run(4s);
    load({1}, file(2, {1, 3, 4}));
    load({3}, file(3, {1, 3, 5}));
    cut = 0;
    run(5s);
    EXPECT_EQ(version(1), 3U);
    EXPECT_TRUE(hosts[1].fetched.at(0).replaces_rival);
    EXPECT_TRUE(hosts[3].fetched.empty());
}

TEST_F(LastResort, NoNodeGivesWayToAFileThatOmitsIt) {
    hosts[2].core.reset();
    ring({3}, Quorum::kNone);
    start(1, file(2, {1}));
    ring({1}, Quorum::kMajority);
    run(30s);
    EXPECT_TRUE(hosts[3].fetched.empty());
}

TEST_F(LastResort, ARingWithoutASealIsExempt) {
    rejoin::Setup edited = two_votes_for_1();
    edited.sealed = false;
    load({1}, edited);
    run(30s);
    expect_no_fetch();
    EXPECT_EQ(problem(1).kind, Kind::kDiffers);
}

TEST_F(LastResort, SoIsARingWithACorosync) {
    cut = 3;  // a member that tells nothing
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        start(id, file(1));
    }
    ring({1, 2, 3}, Quorum::kMajority);
    run(2s);
    load({1}, two_votes_for_1());
    run(30s);
    expect_no_fetch();
}

}  // namespace
}  // namespace reconfig::rejoin::testing
