// How many votes are expected, and whose word on it is heeded (properties.md Q7, Q9):
// samples/quorumtool-*.txt retold, and what commands leave behind when nodes part and start anew.
#include <algorithm>
#include <array>

#include "tests/votequorum/vote_quorum_test.h"

namespace {

using votequorum::Outcome;
using votequorum_test::ids;
using votequorum_test::NodeId;
using votequorum_test::Nodes;
using votequorum_test::Numbers;
using votequorum_test::VoteQuorumTest;

class ExpectedVotes : public VoteQuorumTest {};

// samples/quorumtool-3node.txt
TEST_F(ExpectedVotes, ThreeNodesAndChangedVotes) {
    cluster.start_all(3);
    const Nodes all = ids({1, 2, 3});
    cluster.form(ids({1}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{false, 3, 3, 1, 2}));
    cluster.form(all);
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{true, 3, 3, 3, 2}));

    auto& node = cluster.at(1);
    EXPECT_EQ(node.votes.set_expected(1, node.out), Outcome::kRefused);
    EXPECT_EQ(node.votes.set_votes(NodeId{9}, 1, node.out), Outcome::kUnknownNode);
    set_expected(1, 5, all);
    EXPECT_EQ(numbers(node), (Numbers{true, 5, 5, 3, 3}));
    set_expected(1, 3, all);
    set_votes(1, 2, all);
    EXPECT_EQ(numbers(node), (Numbers{true, 4, 4, 4, 3}));
    set_votes(1, 1, all);
    for (const std::uint32_t each : {1, 2, 3}) {
        EXPECT_EQ(numbers(cluster.at(each)), (Numbers{true, 4, 4, 3, 3}));
    }
}

// samples/quorumtool-1of3.txt and quorumtool-expected.txt
TEST_F(ExpectedVotes, ExpectedOneOnTheLastNode) {
    cluster.start_all(3);
    cluster.form(ids({1, 2, 3}));
    cluster.form(ids({1, 2}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{true, 3, 3, 2, 2}));
    cluster.form(ids({1}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{false, 3, 3, 1, 2}));

    set_expected(1, 1, ids({1}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{true, 1, 1, 1, 1}));

    cluster.crash(NodeId{2});
    cluster.start({.self = NodeId{2}, .expected_votes = 3});
    cluster.form(ids({2}));
    cluster.form(ids({1, 2}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{true, 2, 2, 2, 2}));
    EXPECT_EQ(numbers(cluster.at(2)), (Numbers{true, 2, 2, 2, 2}));
    cluster.form(ids({1}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{false, 3, 3, 1, 2}));
}

// Q9: node 3 has learnt the lowered votes, and must not carry them to a side of its own.
TEST_F(ExpectedVotes, LoweredVotesEndWithQuorum) {
    cluster.start_all(5);
    cluster.form(ids({1, 2, 3, 4, 5}));
    cluster.form(ids({1, 2}));
    set_expected(1, 2, ids({1, 2}));
    cluster.form(ids({3}));
    cluster.form(ids({1, 2, 3}));
    EXPECT_EQ(numbers(cluster.at(3)), (Numbers{true, 3, 3, 3, 2}));
    cluster.form(ids({1, 2}));
    EXPECT_TRUE(cluster.at(1).quorate());
    cluster.form(ids({3, 4}));
    EXPECT_FALSE(cluster.at(3).quorate());
    EXPECT_FALSE(cluster.at(4).quorate());
}

// A quorate node does not believe an inquorate one's expected votes; the latter believes it.
TEST_F(ExpectedVotes, ExpectedVotesAreLearntFromQuorateNodesOnly) {
    cluster.start_all(3);
    cluster.form(ids({1, 2}));
    cluster.crash(NodeId{3});
    cluster.start({.self = NodeId{3}, .expected_votes = 7});
    cluster.form(ids({3}));
    cluster.at(1).views.clear();
    cluster.form(ids({1, 2, 3}));
    for (const std::uint32_t each : {1, 2, 3}) {
        EXPECT_EQ(numbers(cluster.at(each)), (Numbers{true, 3, 3, 3, 2}));
    }
    // Not for a moment either.
    EXPECT_TRUE(std::ranges::all_of(cluster.at(1).views, &votequorum::QuorumView::quorate));
}

// Votes changed at run time are in no file. Node 1 has quorum by them, and who starts anew beside a
// member that remembers them must not make a second side.
TEST_F(ExpectedVotes, OneThatRemembersMoreVotesIsHeededWithoutQuorum) {
    cluster.start_all(3);
    cluster.form(ids({1, 2, 3}));
    set_votes(1, 3, ids({1, 2, 3}));
    cluster.form(ids({2, 3}));
    EXPECT_EQ(numbers(cluster.at(3)), (Numbers{false, 5, 5, 2, 3}));
    cluster.form(ids({1}));
    EXPECT_TRUE(cluster.at(1).quorate());

    for (const std::uint32_t again : {2, 3}) {
        cluster.crash(NodeId{again});
        cluster.start({.self = NodeId{again}, .expected_votes = 3});
        cluster.form(ids({again}));
        EXPECT_FALSE(cluster.quorate({2, 3})) << "after the restart of node " << again;
    }
}

// ...and hands them on when the one that remembered is gone.
TEST_F(ExpectedVotes, VotesThatMadeAQuorumAreRemembered) {
    cluster.start_all(5);
    cluster.form(ids({1, 2, 3, 4, 5}));
    set_votes(1, 3, ids({1, 2, 3, 4, 5}));
    cluster.form(ids({2, 3, 4, 5}));
    for (const std::uint32_t again : {2, 3, 4}) {
        cluster.crash(NodeId{again});
        cluster.start({.self = NodeId{again}, .expected_votes = 5});
        cluster.form(ids({again}));
    }
    cluster.form(ids({2, 3, 4, 5}));
    EXPECT_EQ(numbers(cluster.at(2)), (Numbers{true, 7, 7, 4, 4}));
    cluster.form(ids({1}));
    cluster.form(ids({2, 3, 4}));
    EXPECT_EQ(numbers(cluster.at(2)), (Numbers{false, 7, 7, 3, 4}));
}

// Node 3 was off when two nodes were taken out of the file. After all have lost each other, the
// five votes that it counts hold for everybody, and two of three will not do: somebody has to say
// so.
TEST_F(ExpectedVotes, OneThatMakesAllExpectMoreIsNamed) {
    using totem::group::Notice;
    cluster.start_all(3);
    cluster.crash(NodeId{3});
    cluster.start({.self = NodeId{3}, .expected_votes = 5});
    const auto told = [this] {
        std::vector<Notice> notices = std::exchange(cluster.at(1).out.notices, {});
        std::erase_if(notices, [](const Notice& notice) {
            return notice.kind != Notice::Kind::kMoreExpected;
        });
        return notices;
    };
    for (const std::uint32_t each : {1, 2, 3}) {
        cluster.form(ids({each}));
    }
    EXPECT_TRUE(told().empty());
    cluster.form(ids({1, 2, 3}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{true, 5, 5, 3, 3}));
    const auto first = told();
    ASSERT_EQ(first.size(), 1U);
    EXPECT_EQ(std::pair(first[0].a, first[0].b), std::pair(std::uint64_t{5}, std::uint64_t{3}));
    EXPECT_EQ(first[0].nodes, ids({3}));
    cluster.form(ids({1, 2}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{false, 5, 5, 2, 3}));
    EXPECT_TRUE(told().empty());
}

// The remedy that the log names, where the old file's votes were too many for any quorum.
TEST_F(ExpectedVotes, AReloadEndsWhatAnOldFileMadeAllExpect) {
    cluster.start_all(3);
    cluster.start({.self = NodeId{3}, .expected_votes = 7});
    EXPECT_FALSE(cluster.quorate({1, 2, 3}));
    EXPECT_FALSE(cluster.quorate({1, 2}));
    auto& node = cluster.at(1);
    node.votes.reconfigure(node.votes.ballot().options(), node.out,
                           votequorum::ReloadCause::kCommand);
    cluster.settle(ids({1, 2}));
    EXPECT_EQ(numbers(node), (Numbers{true, 3, 3, 2, 2}));
}

TEST_F(ExpectedVotes, AReloadThatLowersEveryNodesVotesLowersThemToo) {
    for (int order = 0; order < 20; ++order) {
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            cluster.start({.self = NodeId{node}, .votes = 3, .expected_votes = 9});
        }
        ASSERT_TRUE(cluster.quorate({1, 2, 3}));
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            cluster.at(node).votes.reconfigure({.self = NodeId{node}, .expected_votes = 3},
                                               cluster.at(node).out);
        }
        cluster.settle(ids({1, 2, 3}));
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            EXPECT_EQ(numbers(cluster.at(node)), (Numbers{true, 3, 3, 3, 2}));
        }
    }
}

TEST_F(ExpectedVotes, AReloadThatLowersVotesKeepsQuorumWhileANodeIsOff) {
    cluster.start({.self = NodeId{1}, .votes = 3, .expected_votes = 5});
    cluster.start({.self = NodeId{2}, .expected_votes = 5});
    ASSERT_TRUE(cluster.quorate({1, 2}));
    const auto reports = cluster.at(2).views.size();
    for (const std::uint32_t node : {1U, 2U}) {
        cluster.at(node).votes.reconfigure({.self = NodeId{node}, .expected_votes = 3},
                                           cluster.at(node).out);
    }
    cluster.settle(ids({1, 2}));
    EXPECT_EQ(numbers(cluster.at(2)), (Numbers{true, 3, 3, 2, 2}));
    EXPECT_EQ(cluster.at(2).views.size(), reports);
}

// The file takes one of node 1's two votes.
class LoweredVotes : public VoteQuorumTest {
  public:
    void start(const Nodes& nodes, std::uint32_t count) {
        for (const NodeId node : nodes) {
            cluster.start(
                {.self = node, .votes = node == NodeId{1} ? 2U : 1U, .expected_votes = count + 1});
        }
        count_ = count;
    }
    void reload(std::uint32_t node, const Nodes& ring) {
        votequorum::Options options{.self = NodeId{node}, .expected_votes = count_};
        for (std::uint32_t id = 1; id <= count_; ++id) {
            options.listed_votes[NodeId{id}] = 1;
        }
        cluster.at(node).votes.reconfigure(options, cluster.at(node).out);
        cluster.settle(ring);
    }

  private:
    std::uint32_t count_ = 0;
};

TEST_F(LoweredVotes, OldVotesAgainstTheNewSumGiveNoQuorum) {
    start(ids({1, 2}), 5);
    ASSERT_FALSE(cluster.quorate({1, 2}));
    reload(2, ids({1, 2}));
    EXPECT_EQ(numbers(cluster.at(1)), (Numbers{false, 6, 6, 3, 4}));
    EXPECT_FALSE(cluster.at(2).quorate());
    reload(1, ids({1, 2}));
    EXPECT_EQ(numbers(cluster.at(2)), (Numbers{false, 5, 5, 2, 3}));
}

TEST_F(LoweredVotes, OnlyTheNodesWithTheNewFileGoOnAfterACut) {
    start(ids({1, 2, 3}), 3);
    ASSERT_TRUE(cluster.quorate({1, 2, 3}));
    reload(2, ids({1, 2, 3}));
    reload(3, ids({1, 2, 3}));
    EXPECT_FALSE(cluster.quorate({1}));
    EXPECT_TRUE(cluster.quorate({2, 3}));
    EXPECT_EQ(numbers(cluster.at(2)), (Numbers{true, 3, 3, 2, 2}));
}

TEST_F(ExpectedVotes, AnOverrideOutlivesAReloadThatLeavesTheVotesAlone) {
    cluster.start_all(3);
    cluster.form(ids({1}));
    set_expected(1, 1, ids({1}));
    auto& node = cluster.at(1);
    votequorum::Options options = node.votes.ballot().options();
    node.votes.reconfigure(options, node.out);
    cluster.settle(ids({1}));
    EXPECT_EQ(numbers(node), (Numbers{true, 1, 1, 1, 1}));

    options.expected_votes = 4;
    node.votes.reconfigure(options, node.out);
    cluster.settle(ids({1}));
    EXPECT_EQ(numbers(node), (Numbers{false, 4, 4, 1, 3}));
}

// Node 3 has an override, and node 2 has joined it. Node 1 is off.
class OverriddenPair : public VoteQuorumTest {
  public:
    using Three = std::array<std::uint32_t, 3>;

    static votequorum::Options file(std::uint32_t self, const Three& votes) {
        votequorum::Options options{
            .self = NodeId{self}, .votes = votes.at(self - 1), .expected_votes = 0};
        for (std::uint32_t id = 1; id <= votes.size(); ++id) {
            options.listed.push_back(NodeId{id});
            options.listed_votes[NodeId{id}] = votes.at(id - 1);
            options.expected_votes += votes.at(id - 1);
        }
        return options;
    }
    Numbers after_reload(const Three& before, const Three& next) {
        cluster.start(file(2, {4, 1, 1}));
        cluster.start(file(3, before));
        cluster.form(ids({3}));
        set_expected(3, 1, ids({3}));
        EXPECT_TRUE(cluster.quorate({2, 3}));
        for (const std::uint32_t id : {3, 2}) {
            cluster.at(id).votes.reconfigure(file(id, next), cluster.at(id).out);
            cluster.settle(ids({2, 3}));
        }
        EXPECT_EQ(numbers(cluster.at(2)), numbers(cluster.at(3)));
        return numbers(cluster.at(3));
    }
};

TEST_F(OverriddenPair, KeepsItsOverrideIfOnlyAnAbsentNodeGetsOtherVotes) {
    EXPECT_EQ(after_reload({1, 1, 1}, {4, 1, 1}), (Numbers{true, 2, 2, 2, 2}));
}

TEST_F(OverriddenPair, LosesItsOverrideIfItIsAMajorityByTheNewFile) {
    EXPECT_EQ(after_reload({4, 1, 1}, {1, 1, 1}), (Numbers{true, 3, 3, 2, 2}));
}

TEST_F(OverriddenPair, LosesItsOverrideIfAMemberGetsOtherVotes) {
    EXPECT_EQ(after_reload({4, 1, 1}, {4, 2, 1}), (Numbers{false, 7, 7, 3, 4}));
}

// Node 1 is off, so the votes present do not reach the configured ones.
TEST_F(ExpectedVotes, AnOverrideEndsWhenItsNodeJoinsAMajority) {
    cluster.start_all(5);
    cluster.form(ids({2}));
    cluster.form(ids({3, 4, 5}));
    set_expected(2, 1, ids({2}));
    cluster.form(ids({2, 3, 4, 5}));
    for (const std::uint32_t each : {2, 3, 4, 5}) {
        EXPECT_EQ(numbers(cluster.at(each)), (Numbers{true, 5, 5, 4, 3})) << each;
    }
}

// The three votes present exceed the two of its old file, but not the seven that the others expect.
TEST_F(ExpectedVotes, ANodeWithAnOldFileDoesNotLowerWhatOthersExpect) {
    cluster.start_all(7);
    cluster.start({.self = NodeId{3}, .expected_votes = 2});
    EXPECT_FALSE(cluster.quorate({1, 2, 3}));
    EXPECT_EQ(numbers(cluster.at(3)), (Numbers{false, 7, 7, 3, 4}));
}

TEST_F(ExpectedVotes, AHostCanGiveUpAnOverride) {
    cluster.start_all(5);
    const Nodes side = ids({1, 2});
    cluster.form(side);
    set_expected(1, 2, side);
    set_votes(1, 2, side);
    ASSERT_TRUE(cluster.at(2).quorate());
    cluster.at(1).votes.give_up_override(cluster.at(1).out);
    cluster.settle(side);
    for (const std::uint32_t each : {1, 2}) {
        EXPECT_EQ(numbers(cluster.at(each)), (Numbers{false, 5, 5, 2, 3})) << each;
    }
}

}  // namespace
