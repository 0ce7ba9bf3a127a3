// An administrator gives node 3 a majority's votes by hand, and it later meets the other two.
#include "tests/reconfig/rejoin/rejoin_fixture.h"

namespace reconfig::rejoin::testing {
namespace {

rejoin::Setup heavy_3(std::uint64_t version) {
    rejoin::Setup setup = file(version, {1, 2, 3}, "three votes");
    setup.nodes.back().votes = 3;
    return setup;
}

class TwoRings : public Rejoin {
  public:
    void rescue_3(std::uint64_t number = 2) {
        cut_3();
        start(3, heavy_3(number));
        ring({3}, Quorum::kMajority);
        run(1s);
    }
    void take_votes_from_3() {
        load({1, 2, 3}, heavy_3(2));
        run(1s);
        cut = 3;
        ring({3}, Quorum::kMajority);
        ring({1, 2}, Quorum::kOverride);
        run(4s);
        load({1, 2}, file(3));
        ring({1, 2}, Quorum::kMajority);
        run(1s);
    }
    void others_reboot() {
        start(1, file(1));
        start(2, file(1));
        ring({1, 2}, Quorum::kMajority);
        run(1s);
    }
    void heal() {
        cut = 0;
        run(6s);
    }
    void expect_all_run(const rejoin::Setup& setup) {
        for (const std::uint32_t id : {1U, 2U, 3U}) {
            EXPECT_TRUE(core(id).setup().text == setup.text) << id;
            EXPECT_LE(hosts[id].fetched.size(), 1U);
        }
        EXPECT_TRUE(merge(1, 3));
    }
    void expect_a_command() {
        for (const std::uint32_t id : {1U, 2U, 3U}) {
            EXPECT_TRUE(hosts[id].fetched.empty()) << id;
        }
        EXPECT_FALSE(merge(1, 3));
        EXPECT_EQ(problem(1).kind, Kind::kRival);
    }
};

TEST_F(TwoRings, NodesThatReturnTakeTheEditBeforeTheyHaveQuorum) {
    hosts[1].core.reset();
    hosts[2].core.reset();
    rescue_3();
    start(1, file(1));
    start(2, file(1));
    heal();
    expect_all_run(heavy_3(2));
}

TEST_F(TwoRings, AMajorityThatHasRebootedKeepsItsFile) {
    rescue_3();
    others_reboot();
    heal();
    expect_all_run(file(1));
}

TEST_F(TwoRings, AlsoAgainstANodeThatStartsAfterIt) {
    rescue_3();
    others_reboot();
    start(3, heavy_3(2));
    heal();
    expect_all_run(file(1));
}

TEST_F(TwoRings, ANodeThatHasOnlyAnOverrideTakesTheEdit) {
    rescue_3();
    hosts[2].core.reset();
    ring({1}, Quorum::kOverride);
    heal();
    EXPECT_EQ(version(1), 2U);
    EXPECT_TRUE(hosts[3].fetched.empty());
    EXPECT_TRUE(merge(1, 3));
}

TEST_F(TwoRings, AMajorityThatHasWorkedAllAlongKeepsItsFile) {
    rescue_3();
    heal();
    expect_all_run(file(1));
    EXPECT_TRUE(hosts[3].fetched.at(0).replaces_rival);
    EXPECT_EQ(core(3).origin().replaced, 2U);
}

TEST_F(TwoRings, ARescueThatLosesToAHigherVersionIsReportedToo) {
    rescue_3();
    load({1, 2}, file(5));
    run(1s);
    heal();
    expect_all_run(file(5));
    EXPECT_EQ(core(3).origin().replaced, 2U);
}

TEST_F(TwoRings, AnOutdatedFileIsNotReported) {
    change_without_3(file(2));
    heal();
    expect_all_run(file(2));
    EXPECT_EQ(core(3).origin().replaced, 0U);
}

TEST_F(TwoRings, SoDoesOneThatHasConfirmedAnotherFile) {
    rescue_3(7);
    others_reboot();
    load({1, 2}, file(2));
    run(1s);
    heal();
    expect_all_run(file(2));
}

TEST_F(TwoRings, AnEditWithoutANewVersionGivesWay) {
    rescue_3(1);
    others_reboot();
    heal();
    expect_all_run(file(1));
}

TEST_F(TwoRings, AnExemptRingKeepsThemApart) {
    exempt = 3;
    rescue_3();
    others_reboot();
    heal();
    expect_a_command();
}

TEST_F(TwoRings, ANodeThatHasWorkedAsAMajorityAloneKeepsItsVotes) {
    take_votes_from_3();
    heal();
    expect_all_run(heavy_3(2));
    EXPECT_TRUE(hosts[1].fetched.at(0).replaces_rival);
}

TEST_F(TwoRings, IfThatNodeWasDownTheCommandDropsItsFiles) {
    take_votes_from_3();
    start(3, heavy_3(2));
    ring({3}, Quorum::kMajority);
    heal();
    expect_a_command();
    for (const std::uint32_t id : {1U, 3U}) {
        EXPECT_EQ(problem(id).remedy.on, NodeId{3});
        EXPECT_TRUE(problem(id).remedy.drops_files);
    }
}

TEST_F(TwoRings, ARescueThatWasUndoneByHandKeepsNoNodeOut) {
    rescue_3();
    start(3, file(3));
    heal();
    EXPECT_EQ(version(1), 1U);
    EXPECT_TRUE(merge(1, 3));
}

TEST_F(TwoRings, ANodeThatHasMissedAnEditWithoutANewVersionJoins) {
    rejoin::Setup edited = file(1, {1, 2, 3}, "two votes");
    edited.nodes.front().votes = 2;
    change_without_3(edited);
    start(3, file(1));
    heal();
    EXPECT_TRUE(merge(1, 3));
}

// All boot at once, so nodes 1 and 2 gain quorum while a file is on its way.
class Together : public TwoRings {
  public:
    void node_1_fetches_and_2_follows() {
        hosts[1].core.reset();
        hosts[2].core.reset();
        rescue_3();
        hosts[1].installs = false;
        start(1, file(1));
        cut = 0;
        run(700ms);
        ASSERT_EQ(hosts[1].fetched.size(), 1U);
        start(2, file(1));
        ring({1, 2}, Quorum::kMajority);
        run(1s);
    }
};

TEST_F(Together, ANodeThatHasHandedOutItsEditKeepsIt) {
    node_1_fetches_and_2_follows();
    load({1}, heavy_3(2));
    run(6s);
    EXPECT_EQ(version(3), 2U);
    ASSERT_TRUE(merge(1, 3) && merge(2, 3));
    ring({1, 2, 3}, Quorum::kMajority);
    run(2s);
    expect_all_run(heavy_3(2));
}

TEST_F(Together, UnlessTheOtherNodeNeverLoadsIt) {
    node_1_fetches_and_2_follows();
    run(3s);
    expect_all_run(file(1));
}

TEST_F(Together, ANodeThatIsGivingUpItsEditHandsItOutNoMore) {
    const std::string before_quorum = hosts[1].origin;
    rescue_3();
    others_reboot();
    hosts[3].installs = false;
    cut = 0;
    run(700ms);
    ASSERT_EQ(hosts[3].fetched.size(), 1U);
    lose = [](std::uint32_t from, const Message& /*message*/) { return from == 2; };
    hosts[1].origin = before_quorum;  // node 1 has yet to learn what node 2 knows
    start(1, file(1));
    run(700ms);
    load({3}, file(1));
    lose = [](auto, auto&) { return false; };
    ring({1, 2}, Quorum::kMajority);
    run(6s);
    expect_all_run(file(1));
}

// The administrator edits each host's file and restarts it, beginning with node 3.
class InTurn : public TwoRings {
  public:
    // Node 3 loses its edit to the others. Then node 2 starts with `second`.
    void edit_3_and_2(const rejoin::Setup& second) {
        rescue_3();
        heal();
        ASSERT_EQ(version(3), core(1).setup().version);
        start(2, second);
        ring({1, 3}, Quorum::kMajority);
        run(6s);
    }
};

rejoin::Setup untidy(rejoin::Setup setup) {
    setup.text += "\n";
    return setup;
}

TEST_F(InTurn, TheFirstNodeTakesItsEditBackFromTheSecond) {
    edit_3_and_2(heavy_3(2));
    EXPECT_EQ(version(3), 2U);
    EXPECT_TRUE(merge(2, 3));
    ring({1, 2, 3}, Quorum::kMajority);
    run(2s);
    EXPECT_TRUE(core(1).standing().is_confirmed() && version(1) == 2);
    EXPECT_EQ(core(3).origin().replaced, 0U);
}

TEST_F(InTurn, AlsoAfterARebootAndWithoutQuorum) {
    rescue_3();
    heal();
    hosts[1].core.reset();
    start(3, file(1));
    start(2, heavy_3(2));
    run(6s);
    EXPECT_EQ(version(3), 2U);
}

TEST_F(InTurn, AlsoIfTheTextsDiffer) {
    edit_3_and_2(untidy(heavy_3(2)));
    EXPECT_EQ(core(3).setup().text, untidy(heavy_3(2)).text);
}

TEST_F(InTurn, AnotherEditWithThatVersionIsUndoneToo) {
    rejoin::Setup other = file(2, {1, 2, 3}, "two votes");
    other.nodes.front().votes = 2;
    edit_3_and_2(other);
    ring({1, 3}, Quorum::kNone);
    run(6s);
    EXPECT_EQ(version(3), 1U);
    EXPECT_EQ(version(2), 1U);
    EXPECT_EQ(core(2).origin().replaced, 2U);
}

TEST_F(InTurn, ARingWithoutASealKeepsItsFile) {
    rescue_3();
    heal();
    rejoin::Setup plain = file(1);
    plain.sealed = false;
    load({3}, plain);
    start(2, heavy_3(2));
    ring({1, 3}, Quorum::kMajority);
    run(6s);
    EXPECT_FALSE(core(3).is_outdated());
}

TEST_F(InTurn, TwoOfFiveNodesAreTooFew) {
    const Ids all{1, 2, 3, 4, 5};
    load({1, 2, 3}, file(2, all));
    start(4, file(2, all));
    start(5, file(2, all));
    ring(all, Quorum::kMajority);
    run(2s);
    rejoin::Setup edited = file(3, all, "five votes");
    edited.nodes.front().votes = 5;
    start(1, edited);
    ring({1}, Quorum::kMajority);
    ring({2, 3, 4, 5}, Quorum::kMajority);
    run(6s);
    start(2, edited);
    ring({1, 3, 4, 5}, Quorum::kMajority);
    run(6s);
    EXPECT_EQ(version(1), 2U);
    EXPECT_EQ(version(2), 2U) << "it has lost its edit too, and tells the others";
    start(3, edited);
    ring({1, 2, 4, 5}, Quorum::kMajority);
    run(6s);
    EXPECT_EQ(version(1), 3U);
}

}  // namespace
}  // namespace reconfig::rejoin::testing
