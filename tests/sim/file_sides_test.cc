// The file checkers under overrides and emptied disks: which side may win, and when the replicas
// may ask for a choice.
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "tests/sim/file_history.h"

namespace sim {
namespace {

class PartedCluster : public FileTale {
  public:
    PartedCluster() { form_files(); }

    // The node opens an epoch under an override, which ends after `act`.
    template <typename Act>
    void alone(std::uint32_t node, std::uint64_t epoch, Act act) {
        publish(FileVotes{at(node), 1, 3});
        open(epoch, mask_of(node));
        act();
        publish(FileVotes{at(node), 3, 3});
    }
    void write_alone(std::uint32_t node, std::uint64_t epoch) {
        alone(node, epoch, [&] { write(node, mask_of(node)); });
    }
    // `nodes` take a lock, which is no write.
    void lock(std::uint32_t caller, NodeMask nodes) {
        auto request = std::make_shared<FileWish>();
        request->lock = true;
        request->change = cfs::DiscardChunks{};
        const std::uint64_t ticket = ask(caller, request);
        for (std::uint32_t node = 0; node < 3; ++node) {
            if ((nodes & mask_of(node)) != 0) {
                apply(node, ticket);
                store(node);
            }
        }
        answer(caller, ticket);
    }
    void report(std::uint32_t node, cfs::Obstacle obstacle, std::vector<cfs::NodeId> members) {
        cfs::Status status;
        status.obstacle = obstacle;
        status.epoch = 1;
        status.members = status.synced = std::move(members);
        publish(FileStatus{at(node), &status});
    }
    void report_conflict(std::uint32_t node) {
        report(node, cfs::Obstacle::kConflict, {id_of(0), id_of(1), id_of(2)});
    }
};

// Nodes 0 and 1 write twice. Node 2 then writes alone, and meets node 0.
void meet_survivor(PartedCluster& h, int writes, bool restarted) {
    h.report(0, cfs::Obstacle::kNone, {id_of(0), id_of(1), id_of(2)});
    h.open(2, 0b011);
    h.report(0, cfs::Obstacle::kNone, {id_of(0), id_of(1)});
    h.write(0, 0b011);
    h.write(0, 0b011);
    h.alone(2, 3, [&] {
        h.report(2, cfs::Obstacle::kNone, {id_of(2)});
        for (int i = 0; i < writes; ++i) {
            h.write(2, 0b100);
        }
    });
    if (restarted) {
        h.crash(0);
        h.start(0);
    }
    h.report(0, cfs::Obstacle::kExchange, {id_of(0), id_of(2)});
    h.open(4, 0b101);
    EXPECT_EQ(h.property(), "");
}

TEST(FileSides, AMajorityYieldsOnlyAfterARestartAndToAHigherVersion) {
    for (const int bits : {0, 1, 2, 3}) {
        PartedCluster h;
        meet_survivor(h, bits % 2 == 0 ? 1 : 3, bits >= 2);
        h.report(0, cfs::Obstacle::kBehind, {id_of(0), id_of(2)});
        h.adopt(0, h.place(2), 0b101);
        EXPECT_EQ(h.property().empty(), bits == 3) << bits;
    }
}

// Node 1 has missed a write, and goes on with node 2, which may have written under an override.
std::string verdict_without_a_write(bool overridden, bool other_votes) {
    PartedCluster h;
    ClusterConfig config;
    const auto load = [&](std::uint32_t node, NodeMask listed) {
        config.listed = listed;
        const auto votes = static_cast<std::uint32_t>(count_of(listed));
        FileVotes loaded{PartedCluster::at(node), votes, votes};
        loaded.config = &config;
        h.publish(loaded);
    };
    if (overridden) {
        h.write_alone(2, 2);
    }
    load(0, 0b011);
    load(1, 0b011);
    h.open(3, 0b011);
    h.write(0, 0b011);
    h.write(0, 0b001);
    load(1, other_votes ? 0b111 : 0b011);
    h.report(1, cfs::Obstacle::kExchange, {id_of(1), id_of(2)});
    h.open(4, 0b110);
    h.apply(1, h.ask(1));
    EXPECT_EQ(h.property(), "");
    h.settle(0b010);
    return h.property();
}

TEST(FileSides, OnlyTheVotesOfAnOverridesOtherSideExcuseAStateThatIsBehind) {
    EXPECT_EQ(verdict_without_a_write(true, true), "");
    EXPECT_EQ(verdict_without_a_write(false, true), "S3");
    EXPECT_EQ(verdict_without_a_write(true, false), "S3");
}

TEST(FileSides, TheHighestVersionDoesNotYieldToNodesThatHaveJustStarted) {
    for (const int bits : {0, 1, 2, 3}) {
        PartedCluster h;
        meet_survivor(h, bits % 2 == 0 ? 1 : 3, bits >= 2);
        h.adopt(2, h.place(0), 0b101);
        EXPECT_EQ(h.property(), bits == 3 ? "S27" : "") << bits;
    }
}

// Nodes 0 and 1 write once, and node 0 is cut off. It meets node 2, which has written more alone.
std::string verdict_for_cut_off_node(bool holds, bool refuses, bool restarted) {
    PartedCluster h;
    const auto lose_quorum = [&h](bool holding) {
        cfs::Status status;
        status.obstacle = cfs::Obstacle::kNoQuorum;
        status.holding = holding;
        h.publish(FileStatus{FileTale::at(0), &status});
    };
    h.write(0);
    h.report(0, cfs::Obstacle::kNone, {id_of(0), id_of(1), id_of(2)});
    h.write(0, 0b011);
    if (restarted) {
        h.crash(0);
        h.start(0);
    }
    if (holds) {
        lose_quorum(true);
    }
    if (refuses) {
        lose_quorum(false);
    }
    h.alone(2, 2, [&] {
        for (int i = 0; i < 3; ++i) {
            h.write(2, 0b100);
        }
    });
    h.report(0, cfs::Obstacle::kExchange, {id_of(0), id_of(2)});
    h.open(3, 0b101);
    EXPECT_EQ(h.property(), "");
    h.adopt(2, h.place(0), 0b101);
    return h.property();
}

TEST(FileSides, ANodeThatStillHoldsItsWritesIsInService) {
    EXPECT_EQ(verdict_for_cut_off_node(true, false, false), "");
    EXPECT_EQ(verdict_for_cut_off_node(true, true, false), "S27");
    EXPECT_EQ(verdict_for_cut_off_node(true, false, true), "S27");
    EXPECT_EQ(verdict_for_cut_off_node(false, false, false), "S27");
}

// Whether it is too long that a node is read-only for `lasts` seconds, while it passes a token on
// once in each `rotation`.
bool is_worse_than_pmxcfs(bool quorate, int lasts, int rotation = 1, bool messages_pass = true) {
    Findings findings;
    FileLedger ledger(3, Votes{});
    PmxcfsModel model(findings, ledger, 3, 1s);
    ledger.on(FileStored{FileTale::at(0), {{1, 1}, {}}, 1});
    QuorumView view;
    view.quorate = quorate;
    model.on(view);
    cfs::Status status;
    status.obstacle = cfs::Obstacle::kDeviceHalf;
    model.on(FileStatus{{}, &status});
    totem::OrfToken token;
    token.seq = token.aru + (messages_pass ? 0U : 1U);
    for (int second = rotation; second <= lasts; second += rotation) {
        ++token.token_seq;
        model.on(TokenSent{{Instant{second * 1s}, 0, 1}, &token});
    }
    model.on(FileRead{{Instant{lasts * 1s}, 0, 1}, 0, {}});
    return findings.first() && findings.first()->property == "L20";
}

TEST(PmxcfsModel, AQuorateNodeIsReadOnlyForAtMost15Seconds) {
    EXPECT_FALSE(is_worse_than_pmxcfs(true, 15));
    EXPECT_TRUE(is_worse_than_pmxcfs(true, 17));
    EXPECT_FALSE(is_worse_than_pmxcfs(false, 17));
}

TEST(PmxcfsModel, OnlyTheTimeOfAWorkingRingCounts) {
    EXPECT_FALSE(is_worse_than_pmxcfs(true, 17, 1, false));
    EXPECT_FALSE(is_worse_than_pmxcfs(true, 45, 3));
    EXPECT_TRUE(is_worse_than_pmxcfs(true, 51, 3));
}

TEST(FileOracle, SavingAWriteExcusesOnlyALossThatTheRulesAllow) {
    const auto verdict = [](bool saved, const oracle::Meeting& meeting) -> std::string {
        return oracle::judge({.name = "a", .saved = saved}, meeting)
            .value_or(oracle::Breach{})
            .property;
    };
    EXPECT_EQ(verdict(true, {}), "S3");
    EXPECT_EQ(verdict(true, {.overridden = true}), "S22");
    EXPECT_EQ(verdict(true, {.overridden = true, .kept = {true, 5}, .lost = {true, 6}}), "S27");
    EXPECT_EQ(verdict(true, {.overridden = true, .kept = {true, 6}, .lost = {true, 6}}), "");
    EXPECT_EQ(verdict(false, {.chosen = true}), "S21");
    EXPECT_EQ(verdict(false, {.forgotten = true}), "S21");
}

TEST(FileSides, TheOnlySideThatWroteWinsOverLocks) {
    PartedCluster h;
    h.write_alone(2, 2);
    h.open(3, 0b011);
    h.lock(0, 0b011);
    h.adopt(0, h.place(2));
    h.adopt(1, h.place(2));
    h.open(4);
    h.write(0);
    h.settle();
    EXPECT_EQ(h.property(), "");
}

TEST(FileSides, AnIdleMajorityDoesNotWin) {
    PartedCluster h;
    h.write_alone(2, 2);
    h.open(3, 0b011);
    h.lock(0, 0b011);
    ASSERT_EQ(h.property(), "");
    h.adopt(2, h.place(0));
    EXPECT_EQ(h.property(), "S22");
}

TEST(FileSides, TwoOverridesThatWroteNeedAChoice) {
    for (const bool chosen : {true, false}) {
        PartedCluster h;
        h.write_alone(2, 2);
        h.write_alone(2, 3);
        h.write_alone(0, 4);
        h.report_conflict(0);
        ASSERT_EQ(h.property(), "");
        h.publish(FileSideChosen{FileTale::at(0), chosen ? 0U : 2U});
        h.adopt(2, h.place(0));
        EXPECT_EQ(h.property(), chosen ? "" : "S27");
    }
}

void write_times(PartedCluster& h, std::uint32_t node, int times) {
    for (; times > 0; --times) {
        h.write(node, mask_of(node));
    }
}

TEST(FileSides, WithTwoNodeOnlyTheLowerVersionLoses) {
    for (const std::uint32_t newer : {0U, 1U}) {
        PartedCluster h;
        const ClusterConfig pair{1, 0b011, Votes{}, 0};
        cfs::Status status;
        for (const std::uint32_t node : {0U, 1U}) {
            h.publish(FileVotes{FileTale::at(node), 2, 2, false, &pair, 0, true});
            status.obstacle = cfs::Obstacle::kNone;
            status.members = status.synced = {id_of(0), id_of(1)};
            h.publish(FileStatus{FileTale::at(node), &status});
            status.obstacle = cfs::Obstacle::kExchange;
            status.members = {id_of(node)};
            h.publish(FileStatus{FileTale::at(node), &status});
            h.open(2 + node, mask_of(node));
            write_times(h, node, node == newer ? 2 : 1);
        }
        h.report(1, cfs::Obstacle::kExchange, {id_of(0), id_of(1)});
        ASSERT_EQ(h.property(), "");
        h.adopt(1, h.place(0), 0b011);
        EXPECT_EQ(h.property(), newer == 0 ? "" : "S27");
    }
}

TEST(FileSides, WithTwoNodeAnEarlierMajorityNeedsAChoice) {
    for (const bool two_node : {true, false}) {
        PartedCluster h;
        h.write_alone(2, 5);
        h.open(2, 0b011);
        h.write(0, 0b011);
        h.report(0, cfs::Obstacle::kNone, {id_of(0), id_of(1)});
        const ClusterConfig pair{1, 0b101, Votes{}, 0};
        h.publish(FileVotes{FileTale::at(0), 2, 2, false, &pair, 0, two_node});
        ASSERT_EQ(h.property(), "");
        h.report_conflict(0);
        EXPECT_EQ(h.property(), two_node ? "" : "S23");
    }
}

// Nodes 0 and 1 write. Node 1 may then yield to node 2's override, before all three meet.
TEST(FileSides, AnOverrideOnALostWriteIsNoMajority) {
    for (const auto& [yields, overrides] : {std::pair(true, true), {true, false}, {false, true}}) {
        PartedCluster h;
        h.open(2, 0b011);
        h.write(0, 0b011);
        h.write_alone(2, 3);
        if (overrides) {
            h.write_alone(0, 4);
        }
        if (yields) {
            h.adopt(1, h.place(2), 0b110, 5);
        }
        ASSERT_EQ(h.property(), "");
        h.report(0, cfs::Obstacle::kNone, {id_of(0)});
        h.report_conflict(0);
        EXPECT_EQ(h.property(), yields && overrides ? "" : "S23");
    }
}

TEST(FileSides, WithADeviceARolledBackHalfHidesAnAcknowledgement) {
    for (const bool device : {true, false}) {
        PartedCluster h;
        const ClusterConfig pair{1, 0b011, Votes{}, device ? 1U : 0U};
        for (const std::uint32_t node : {0U, 1U}) {
            h.publish(FileVotes{FileTale::at(node), 2, 2, false, &pair});
            h.report(node, cfs::Obstacle::kNone, {id_of(0), id_of(1)});
        }
        const std::uint64_t ticket = h.ask(0);
        h.apply(0, ticket);
        h.store(0);
        h.apply(1, ticket);
        h.publish(FileStored{FileTale::at(1), h.place(1), 1});  // not in the disk's backup
        h.answer(0, ticket);
        h.crash(1, DiskFate::kRestored);
        h.start(1);
        h.report(1, cfs::Obstacle::kExchange, {id_of(1)});
        h.alone(1, 2, [&] { h.lock(1, 0b010); });
        ASSERT_EQ(h.property(), "");
        h.adopt(0, h.place(1), 0b011);
        EXPECT_EQ(h.property(), device ? "" : "S22");
    }
}

TEST(FileSides, OneSideThatWroteIsNoConflict) {
    PartedCluster h;
    h.write_alone(2, 2);
    h.alone(0, 3, [&] { h.lock(0, 0b001); });
    ASSERT_EQ(h.property(), "");
    h.report_conflict(0);
    EXPECT_EQ(h.property(), "S23");
}

TEST(FileSides, AnEmptiedDiskExcusesNothingWhileAnotherHasTheWrite) {
    PartedCluster h;
    h.write(0, 0b011);
    h.publish(FilesFailed{FileTale::at(1), DiskFate::kLost, {}, 0});
    h.open(2, 0b110);
    h.settle(0b100);
    EXPECT_EQ(h.property(), "S3");
}

}  // namespace
}  // namespace sim
