// Overrides, emptied databases and quorum devices: which history is kept (replication.md).
#include <gtest/gtest.h>

#include "cfs/core/replica/promise_record.h"
#include "tests/cfs/site.h"
#include "tests/mutants/mutant.h"

namespace diverged_test {

using namespace std::chrono_literals;
using cfs::NodeId;
using cfs::Notice;
using cfs::Obstacle;
using cfs::testing::Ids;
using cfs::testing::Site;

bool majority_write_survives_idle_override() {
    Site site;
    site.isolate_third();
    site.restart(3);
    site.restart(3);
    EXPECT_TRUE(site.writes(1, "a"));
    site.meet();
    return site.all_have("a") && site.saved(3) == 0;
}

bool override_write_survives_idle_majority() {
    Site site;
    site.isolate_third();
    EXPECT_TRUE(site.writes(3, "a"));
    site.restart(3);
    site.restart(1);
    site.restart(2);
    site.meet();
    return site.all_have("a") && site.saved(1) == 0;
}

bool emptied_replica_waits() {
    Site site;
    site.cut({{1, 2}, {3}});
    EXPECT_TRUE(site.writes(1, "a"));
    site.cut({{1}, {2}, {3}});
    site.restart(2, true);
    site.meet({2, 3});
    const bool waits = site.status(3).obstacle == Obstacle::kEmptyReplica;
    site.meet();
    return waits && site.all_have("a");
}

TEST(Diverged, AnOverrideWithoutWritesLoses) {
    EXPECT_TRUE(majority_write_survives_idle_override());
}
TEST(Diverged, AMajorityWithoutWritesLoses) {
    EXPECT_TRUE(override_write_survives_idle_majority());
}
TEST(EmptyReplica, CountsForNoMajority) { EXPECT_TRUE(emptied_replica_waits()); }

#ifdef QUORATE_MUTANTS
TEST(Diverged, FindsThePlantedBugs) {
    totem::planted_bug = "override_epoch_wins";
    EXPECT_FALSE(majority_write_survives_idle_override());
    totem::planted_bug = "idle_majority_wins";
    EXPECT_FALSE(override_write_survives_idle_majority());
    totem::planted_bug = "empty_replica_votes";
    EXPECT_FALSE(emptied_replica_waits());
    totem::planted_bug = {};
}
#endif

TEST(Diverged, LocksAreNoWrites) {
    Site site;
    cfs::Inode folder = cfs::kRootInode;
    const auto make_directory = [&](std::uint32_t id, const std::string& name) {
        const auto ticket = site.submit(id, cfs::MakeDirectory{folder, name});
        site.run(300ms);
        ASSERT_TRUE(site.done(ticket));
        folder = site.answer(ticket)->outcome.inode;
    };
    make_directory(1, "priv");
    make_directory(1, "lock");
    site.isolate_third();
    make_directory(1, "held");
    ASSERT_TRUE(site.writes(3, "a"));
    site.meet();
    EXPECT_TRUE(site.all_have("a"));
}

TEST(Diverged, IfBothWroteTheMajorityWinsAndTheRestIsSaved) {
    Site site;
    site.isolate_third();
    ASSERT_TRUE(site.writes(1, "a") && site.writes(3, "b"));
    site.idle_for_long(1);
    site.restart(3);
    site.meet();
    EXPECT_TRUE(site.all_have("a"));
    ASSERT_EQ(site.saved(3), 1U);
    const auto saved = site.node(3).store->read_aside(site.node(3).store->asides()->front().id);
    ASSERT_EQ(saved->entries.size(), 1U);
    EXPECT_EQ(saved->entries.front().path, "/b");
}

TEST(Diverged, AWriteCountsAfterTheHistoryHasForgottenIt) {
    Site site;
    site.isolate_third();
    ASSERT_TRUE(site.writes(3, "a"));
    site.idle_for_long(3);
    site.restart(3);
    site.meet();
    EXPECT_TRUE(site.all_have("a"));
}

TEST(Diverged, TwoOverridesThatWroteWaitForAChoice) {
    for (const std::uint32_t kept : {1U, 2U, 3U}) {
        Site site;
        site.make_conflict();
        const std::vector<cfs::Side> sides = site.status(1).sides;
        ASSERT_EQ(sides.size(), 3U);
        EXPECT_TRUE(!sides[0].wrote && sides[1].wrote && sides[2].wrote);
        EXPECT_FALSE(site.writes(1, "refused"));
        EXPECT_EQ(site.answer(site.keep(1, NodeId{9}))->outcome.error, cfs::Errno::kNotFound);
        const auto ticket = site.keep(2, NodeId{kept});
        site.run(3s);
        EXPECT_TRUE(site.done(ticket));
        EXPECT_TRUE(site.all_have("shared"));
        for (const std::uint32_t id : {2U, 3U}) {
            EXPECT_EQ(site.has(1, "from" + std::to_string(id)), id == kept);
            EXPECT_EQ(site.saved(id), id == kept ? 0U : 1U);
        }
        EXPECT_EQ(site.answer(site.keep(1, NodeId{1}))->outcome.error, cfs::Errno::kInvalid);
    }
}

TEST(Diverged, ANodeThatLacksAMajoritysWriteIsNoSideToChoose) {
    Site site;
    site.cut({{1}, {2, 3}});
    EXPECT_TRUE(site.writes(2, "majority"));
    site.make_conflict();
    EXPECT_EQ(site.status(1).sides.size(), 2U);
    EXPECT_EQ(site.answer(site.keep(1, NodeId{1}))->outcome.error, cfs::Errno::kNotFound);
    const auto ticket = site.keep(1, NodeId{3});
    site.run(3s);
    EXPECT_TRUE(site.done(ticket));
    EXPECT_TRUE(site.all_have("majority"));
}

TEST(Diverged, AWriterThatIsASecondLateStillCausesTheConflict) {
    Site site;
    site.make_conflict();
    site.node(3).paused = true;
    site.restart(1);
    site.node(3).paused = false;
    site.run(1s);
    EXPECT_EQ(site.status(1).obstacle, Obstacle::kConflict);
    EXPECT_EQ(site.saved(3), 0U);
}

// `pvecm conflict` looks for the saved changes as soon as the node is writable.
TEST(Diverged, TheLoserIsWritableOnlyWithItsChangesSaved) {
    Site site;
    site.make_conflict();
    site.keep(1, NodeId{3});
    for (int i = 0; i < 5000 && !site.replica(2).writable(); ++i) {
        static_cast<void>(site.act(0) || site.next_instant(site.now + 10ms));
    }
    EXPECT_TRUE(site.replica(2).writable());
    EXPECT_EQ(site.saved(2), 1U);
}

// A loser promises before it has the kept files, so the opening proves no second copy of them.
TEST(Diverged, TheKeptFilesAreDurableOnlyWhenAQuorumHasThem) {
    Site site;
    site.make_conflict();
    site.node(1).disk_stuck = true;
    site.keep(3, NodeId{3});
    for (int i = 0; i < 5000 && !site.replica(3).writable(); ++i) {
        static_cast<void>(site.act(0) || site.next_instant(site.now + 10ms));
    }
    ASSERT_TRUE(site.replica(3).writable());
    EXPECT_EQ(site.replica(3).durable_version(), 0U);
    site.run(10s);
    EXPECT_EQ(site.replica(3).durable_version(), site.replica(3).snapshot().version());
}

TEST(Diverged, AChoiceDoesNotCoverWritesThatCameAfterIt) {
    Site site;
    site.make_conflict();
    const auto ticket = site.keep(2, NodeId{3});
    site.node(2).outbox.clear();
    site.cut({{1}, {2}, {3}});
    site.override_on(2);
    site.override_on(3);
    ASSERT_TRUE(site.writes(2, "later"));
    site.meet();
    EXPECT_EQ(site.status(2).obstacle, Obstacle::kConflict);
    EXPECT_EQ(site.saved(2), 0U);
    EXPECT_EQ(site.refusal(ticket), cfs::Refusal::kUncertain);
}

// All lose power after so many steps. Once anything is saved, the choice holds.
TEST(Diverged, AChoiceIsStoredBeforeAnythingIsSaved) {
    for (int steps = 0; steps < 200; steps += 7) {
        Site site;
        site.make_conflict();
        site.keep(2, NodeId{3});
        for (int i = 0; i < steps; ++i) {
            static_cast<void>(site.act(0) || site.next_instant(site.now + 10ms));
        }
        const bool begun = site.saved(2) != 0;
        std::ranges::for_each(site.options.nodes, [&](std::uint32_t id) { site.power_cut(id); });
        std::ranges::for_each(site.options.nodes, [&](std::uint32_t id) { site.power_on(id); });
        site.meet();
        const bool undecided = !begun && site.status(1).obstacle == Obstacle::kConflict;
        EXPECT_TRUE(undecided || (site.all_have("from3") && site.saved(2) == 1)) << steps;
    }
}

TEST(Diverged, AHalfWaitsForTheCfsdOfANodeThatHasJustCome) {
    Site site({1, 2});
    site.power_cut(1);
    site.override_on(2);
    ASSERT_TRUE(site.writes(2, "a"));
    site.kill(2);
    site.set_voting(site.options.voting);
    site.power_on(1);
    site.heal();
    site.run(4s);
    EXPECT_FALSE(site.replica(1).writable());
    EXPECT_EQ(site.status(1).waiting_for, std::vector{NodeId{2}});
    site.start(2);
    site.run(1s);
    EXPECT_TRUE(site.all_have("a"));
}

TEST(Diverged, AnOverrideInARecordOfFormat4IsRecognised) {
    Site site;
    site.isolate_third();
    ASSERT_TRUE(site.writes(3, "a"));
    site.restart(1);
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        site.kill(id);
        cfs::Batch batch;
        batch.promise = site.node(id).durable_promise;
        const auto now = cfs::decode_promise_record(batch.promise->record);
        auto& bytes = batch.promise->record = encode(
            cfs::PromiseRecord{now->epoch, now->override_epoch, {}, now->earlier, now->origin});
        bytes.resize(bytes.size() - (encode(cfs::PromiseRecord{}).size() - 35));
        bytes.front() = std::byte{4};
        ASSERT_TRUE(site.node(id).store->commit(batch).has_value());
    }
    site.heal();
    site.set_voting(site.options.voting);
    std::ranges::for_each(site.options.nodes, [&](std::uint32_t id) { site.start(id); });
    site.run(8s);
    EXPECT_TRUE(site.all_have("a"));
}

TEST(EmptyReplica, ASilentFounderKeepsItsFiles) {
    cfs::testing::Cluster cluster;
    cluster.replica_options.local = true;
    cluster.start(1);
    cluster.make(1, "founder");
    cluster.run(10ms);
    cluster.kill(1);
    cluster.replica_options.local = false;
    std::ranges::for_each(cluster.options.nodes, [&](std::uint32_t id) { cluster.start(id); });
    cluster.node(2).paused = cluster.node(3).paused = true;
    cluster.settle();  // the founder's Hello is out
    cluster.node(1).paused = true;
    cluster.node(2).paused = cluster.node(3).paused = false;
    cluster.run(20s);
    EXPECT_FALSE(cluster.replica(2).writable());
    cluster.node(1).paused = false;
    cluster.run(40s);
    EXPECT_TRUE(cluster.all_writable() && cluster.has(2, "founder"));
}

// Node 1 is a quorum alone. Node 2 has no vote. Empty replicas cannot tell whether the cluster is
// new, or they have lost its files.
TEST(EmptyReplica, WaitsForANodeWithoutAVoteThatMayHaveItsWrites) {
    cfs::Voting voting = cfs::testing::equal_votes({1, 2, 3});
    voting.voters = {{NodeId{1}, 2}, {NodeId{2}, 0}, {NodeId{3}, 1}};
    cfs::testing::Cluster cluster({.voting = voting});
    cluster.start(1);
    cluster.start(3);
    cluster.run(1s);
    EXPECT_EQ(cluster.status(3).obstacle, Obstacle::kFounding);
    cluster.start(2);
    cluster.run(1s);
    cluster.kill(3);
    const auto ticket = cluster.make(1, "a");
    cluster.run(1s);
    ASSERT_TRUE(cluster.done(ticket));
    cluster.kill(1);
    cluster.kill(2);
    cluster.node(1).disk = std::make_unique<cfs::testing::MemoryDisk>();
    cluster.start(1);
    cluster.start(3);
    cluster.run(5s);
    EXPECT_EQ(cluster.status(3).obstacle, Obstacle::kEmptyReplica);
    EXPECT_EQ(cluster.status(3).waiting_for, std::vector{NodeId{2}});
    cluster.start(2);
    cluster.run(1s);
    EXPECT_TRUE(cluster.all_writable() && cluster.has(1, "a"));
}

TEST(EmptyReplica, CountsForNoMajorityAfterAnOverrideAlone) {
    for (const bool writes : {false, true}) {
        SCOPED_TRACE(writes);
        Site site;
        site.cut({{1, 2}, {3}});
        ASSERT_TRUE(site.writes(1, "a"));
        site.cut({{1}, {2}, {3}});
        site.restart(2, true);
        site.override_on(2);
        ASSERT_TRUE(writes ? site.writes(2, "b") : site.replica(2).writable());
        site.meet({2, 3});
        EXPECT_EQ(site.status(3).obstacle, writes ? Obstacle::kConflict : Obstacle::kEmptyReplica);
        site.meet();
        EXPECT_TRUE(site.all_have("a"));
    }
}

TEST(EmptyReplica, FoundersUnderAnOverrideCountOnceTheyHaveWritten) {
    Site site;
    site.cut({{1}, {2}, {3}});
    site.restart(1, true);
    site.restart(2, true);
    site.meet({1, 2});
    site.override_on(1);
    site.override_on(2);
    ASSERT_TRUE(site.writes(1, "a"));
    site.restart(1);
    site.restart(2);
    site.meet({1, 2});
    EXPECT_TRUE(site.writes(2, "b"));
}

TEST(EmptyReplica, ANodeBeingAddedCountsWhileAnOldOneIsDown) {
    cfs::testing::Cluster cluster(
        {.nodes = {1, 2, 3, 4}, .voting = cfs::testing::equal_votes({1, 2, 3})});
    std::ranges::for_each(Ids{1, 2, 3}, [&](std::uint32_t id) { cluster.start(id); });
    cluster.run(1s);
    cluster.power_cut(1);
    cluster.run(1s);
    cluster.options.voting = cfs::testing::equal_votes({1, 2, 3, 4});
    cluster.set_voting(cluster.options.voting);
    cluster.start(4);
    cluster.run(3s);
    EXPECT_TRUE(cluster.replica(4).writable()) << to_string(cluster.status(4).obstacle);
}

TEST(Diverged, ASeparatedNodeFoundsAClusterThatGrows) {
    Site site;
    site.cut({{1, 2}, {3}});
    site.kill(3);
    site.replica_options.local = true;
    site.start(3);
    ASSERT_TRUE(site.writes(3, "apart"));
    site.kill(3);
    site.replica_options.local = false;
    site.set_voting(3, cfs::testing::equal_votes({3}));
    site.start(3);
    site.run(1s);
    EXPECT_TRUE(site.writes(3, "alone"));
    site.options.voting = cfs::testing::equal_votes({2, 3});
    site.cut({{1}, {2}, {3}});
    site.restart(2, true);
    site.meet({2, 3});
    EXPECT_TRUE(site.writes(2, "grown") && site.has(2, "apart") && site.has(2, "shared"));
}

TEST(QuorumDevice, EitherNodeWritesWhenTheOtherDies) {
    for (const std::uint32_t dead : {1U, 2U}) {
        Site site({1, 2}, true);
        site.power_cut(dead);
        site.run(1s);
        EXPECT_TRUE(site.writes(3 - dead, "a"));
        site.restart(3 - dead);
        EXPECT_TRUE(site.writes(3 - dead, "b"));
        site.power_cut(3 - dead);
        site.power_on(dead);
        site.run(1s);
        EXPECT_EQ(site.status(dead).obstacle, Obstacle::kDeviceHalf);
        site.power_on(3 - dead);
        site.meet();
        EXPECT_TRUE(site.all_have("b"));
    }
}

TEST(QuorumDevice, AHalfThatLostQuorumStaysReadOnly) {
    Site site({1, 2}, true);
    site.input(2, cfs::QuorumIs{false});
    site.cut({{1}, {2}});
    EXPECT_TRUE(site.writes(1, "a"));
    EXPECT_EQ(site.status(2).obstacle, Obstacle::kDeviceHalf);
}

// The dead node alone has stored a write of the last shared epoch.
TEST(QuorumDevice, AnUnacknowledgedWriteDoesNotBeatTheSurvivor) {
    Site site({1, 2}, true);
    site.node(2).deaf = true;
    site.input(2, cfs::CallerGone{site.make(2, "tail")});  // so that it is not sent again
    site.run(20ms);
    ASSERT_TRUE(site.has(1, "tail"));
    site.split({{1}, {2}}, Site::kOnlyOwn);
    site.power_cut(1);
    site.node(2).deaf = false;
    site.run(1s);
    ASSERT_FALSE(site.has(2, "tail"));
    ASSERT_TRUE(site.writes(2, "a"));
    site.power_on(1);
    site.meet();
    EXPECT_TRUE(site.all_have("a"));
    EXPECT_TRUE(site.told(1, Notice::Kind::kTailAside));
}

TEST(FullDisk, ACallerGetsTheResultThatTheOthersStored) {
    Site site;
    site.node(3).disk_full = true;
    EXPECT_TRUE(site.writes(3, "a"));
    EXPECT_EQ(site.status(1).members.size(), 2U);
    EXPECT_EQ(site.refusal(site.make(3, "b")), cfs::Refusal::kDiskFull);
}

}  // namespace diverged_test
