// Node 1 is a majority alone, and returns after node 2 has taken its votes away.
#include "tests/reconfig/rejoin/rejoin_fixture.h"

namespace reconfig::rejoin::testing {
namespace {

rejoin::Setup with_majority_for(std::uint32_t id, std::uint64_t version) {
    rejoin::Setup setup = file(version, {1, 2, 3}, "majority " + std::to_string(id));
    setup.nodes.at(id - 1).votes = 3;
    return setup;
}

class Replaced : public Rejoin {
  public:
    Replaced() {
        load({1, 2, 3}, old_file);
        run(1s);
        hosts[1].core.reset();
        hosts[3].core.reset();
        ring({2}, Quorum::kOverride);
        run(4s);
        load({2}, new_file);
        ring({2}, Quorum::kMajority);
        run(1s);
    }
    // They gain quorum before they hear node 2.
    void return_unheard(const Ids& ids) {
        cut = 2;
        for (const std::uint32_t id : ids) {
            start(id, old_file);
        }
        run(2s);
        ring(ids, Quorum::kMajority);
        run(5s);
        cut = 0;
    }
    bool gives_up_quorum(std::uint32_t id) {
        return core(id).former_votes() == votequorum::FormerVotes::absent();
    }
    void meet(const Ids& ids) {
        run(600ms);
        for (const std::uint32_t id : ids) {
            EXPECT_TRUE(gives_up_quorum(id)) << id;
        }
        ring(ids, Quorum::kNone);
        run(10s);
    }
    void expect_node_1_out() {
        EXPECT_TRUE(gives_up_quorum(1));
        EXPECT_FALSE(admits(1, 2));
        EXPECT_TRUE(hosts[1].fetched.empty() && hosts[2].fetched.empty());
        EXPECT_EQ(problem(1).remedy, drop_1);
    }

    rejoin::Setup old_file = with_majority_for(1, 2);
    rejoin::Setup new_file = with_majority_for(2, 3);
    Remedy drop_1{Action::kCopy, NodeId{1}, NodeId{2}, true};
};

TEST_F(Replaced, GivesUpItsQuorumBehindALatePort) {
    return_unheard({1});
    meet({1});
    expect_node_1_out();
    EXPECT_FALSE(core(2).former_votes());
    EXPECT_EQ(problem(2).remedy, drop_1);
}

TEST_F(Replaced, GivesUpItsQuorumToANodeThatBootsAfterIt) {
    hosts[2].core.reset();
    return_unheard({1});
    start(2, new_file);
    meet({1});
    expect_node_1_out();
    EXPECT_FALSE(core(2).former_votes());
    EXPECT_EQ(problem(2).remedy, drop_1);
}

TEST_F(Replaced, StaysOutWhileTheOtherIsOffAndAfterItsOwnReboot) {
    return_unheard({1});
    meet({1});
    hosts[2].core.reset();
    run(30s);
    expect_node_1_out();
    start(2, new_file);
    ring({2}, Quorum::kMajority);
    start(1, old_file);
    run(10s);
    expect_node_1_out();
}

TEST_F(Replaced, StaysOutThroughFurtherChangesAndItsRemoval) {
    return_unheard({1});
    meet({1});
    load({2}, file(4, {2, 3}));
    run(10s);
    EXPECT_TRUE(gives_up_quorum(1));
    EXPECT_EQ(problem(1).remedy.action, Action::kLeave);
    EXPECT_EQ(problem(1).remedy.on, NodeId{1});
}

TEST_F(Replaced, StaysOutWhenAMemberOfItsRingLeaves) {
    return_unheard({1, 3});
    meet({1, 3});
    hosts[3].core.reset();
    ring({1}, Quorum::kNone);
    run(10s);
    expect_node_1_out();
}

TEST_F(Replaced, JoinsNoRingThatIsStillLoadingTheFile) {
    return_unheard({1});
    hosts[3].installs = false;
    start(3, old_file);
    ring({2, 3}, Quorum::kOverride);
    meet({1});
    EXPECT_FALSE(admits(1, 2) || admits(1, 3));
}

TEST_F(Replaced, JoinsOnceItHasItsVotesBack) {
    return_unheard({1});
    meet({1});
    load({2}, with_majority_for(1, 4));
    ring({2}, Quorum::kNone);
    run(5s);
    EXPECT_FALSE(core(1).former_votes());
    EXPECT_TRUE(merge(1, 2));
}

// It has written nothing that node 2 has not seen.
TEST_F(Replaced, TakesTheFileIfItHasHadNoQuorumEvenFromANodeWithoutAny) {
    start(2, new_file);
    start(1, old_file);
    run(5s);
    EXPECT_EQ(version(1), 3U);
    EXPECT_FALSE(core(1).former_votes());
    EXPECT_TRUE(merge(1, 2));
}

TEST_F(Replaced, ARingThatHasGainedItsSoleMajorityInServiceKeepsIt) {
    cut = 2;
    start(1, file(5));
    start(3, file(5));
    ring({1, 3}, Quorum::kMajority);
    run(2s);
    load({1, 3}, with_majority_for(1, 6));
    load({2}, with_majority_for(2, 7));
    run(2s);
    cut = 0;
    run(6s);
    EXPECT_FALSE(core(1).former_votes());
    EXPECT_EQ(version(2), 6U);
}

}  // namespace
}  // namespace reconfig::rejoin::testing
