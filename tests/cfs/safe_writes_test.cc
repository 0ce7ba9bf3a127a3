// While disks are behind, only what HA needs is acknowledged from backlogs.
#include <gtest/gtest.h>

#include "tests/cfs/stalling_site.h"

namespace safe_writes_test {

TEST(SafeWrites, AWriteWaitsForAQuorumOfDisks) {
    Proxmox site;
    site.stall({1, 2, 3});
    const auto write = site.make(1, "guest");
    site.run(20s);
    EXPECT_TRUE(site.all_have("guest") && !site.answer(write));
    site.sync(3);
    EXPECT_FALSE(site.succeeds(write));
    site.sync(2);
    EXPECT_TRUE(site.succeeds(write));
    EXPECT_EQ(site.broken, "");
}

TEST(SafeWrites, OneSlowDiskOfThreeHoldsUpNothing) {
    Proxmox site;
    site.stall({1});
    EXPECT_TRUE(site.writes(1, "a") && site.writes(2, "b"));
    site.run(2s);
    EXPECT_TRUE(site.status(2).slow_disks.empty());
}

TEST(SafeWrites, ANewEpochDoesNotEndTheWait) {
    Proxmox site;
    site.stall({1, 2, 3});
    const auto write = site.make(1, "guest");
    site.run(1s);
    site.cut({{1, 2}, {3}});
    EXPECT_TRUE(site.replica(1).writable() && !site.answer(write));
    site.sync(1);
    site.sync(2);
    EXPECT_TRUE(site.succeeds(write));
    EXPECT_EQ(site.broken, "");
}

TEST(SafeWrites, TheSlowDisksAreNamedUntilTheyHaveKeptUpForAWhile) {
    Proxmox site;
    site.stall({2, 3});
    site.make(1, "guest");
    site.run(1s);
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        EXPECT_EQ(site.status(id).slow_disks, (std::vector{NodeId{2}, NodeId{3}}));
    }
    site.sync(2);
    site.run(9s);
    EXPECT_FALSE(site.status(1).slow_disks.empty());
    site.run(2s);
    EXPECT_TRUE(site.status(1).slow_disks.empty());
}

TEST(SafeWrites, StatusFilesLocksOfHaAndRefusalsDoNotWait) {
    Proxmox site;
    EXPECT_TRUE(site.succeeds(site.mkdir(1, "priv/lock/storage")));
    site.stall({1, 2, 3});
    site.make(1, "ahead");
    EXPECT_TRUE(site.succeeds(site.create(1, "nodes/one/lrm_status")));
    EXPECT_TRUE(site.succeeds(site.create(1, "ha/manager_status.tmp.7")));
    EXPECT_TRUE(site.succeeds(site.mkdir(1, kAgentLock)));
    EXPECT_TRUE(site.succeeds(site.renew(1, "priv/lock/storage")));
    EXPECT_TRUE(site.succeeds(site.rmdir(1, "priv/lock/storage")));
    const auto refused = site.mkdir(1, "ha");
    EXPECT_TRUE(!site.succeeds(refused) && site.answer(refused));
    EXPECT_FALSE(site.succeeds(site.create(1, "ha/resources.cfg")));
}

TEST(SafeWrites, AProcessIsHasUntilItsWatchdogWouldHaveFired) {
    Proxmox site;
    site.stall({1, 2, 3});
    EXPECT_TRUE(site.succeeds(site.mkdir(1, kManagerLock, kManager)));
    EXPECT_TRUE(site.succeeds(site.create(1, "nodes/one/qemu-server/100.conf", kManager)));
    EXPECT_FALSE(site.succeeds(site.create(1, "other-process", kManager + 1)));
    EXPECT_FALSE(site.succeeds(site.create(2, "other-node", kManager)));
    site.run(60s);
    EXPECT_FALSE(site.succeeds(site.create(1, "late", kManager)));
    EXPECT_TRUE(site.succeeds(site.renew(1, kManagerLock, kManager)));
    EXPECT_TRUE(site.succeeds(site.create(1, "renewed", kManager)));
    EXPECT_TRUE(site.succeeds(site.rmdir(1, kManagerLock, kManager)));
    EXPECT_FALSE(site.succeeds(site.create(1, "released", kManager)));
}

TEST(SafeWrites, AnotherLockIsGrantedWhenTheDisksAreFiveSecondsBehind) {
    Proxmox site;
    site.stall({1, 2, 3});
    const auto first = site.mkdir(1, "priv/lock/first");
    EXPECT_TRUE(site.ends_after(first, 5s) && site.done(first));
    EXPECT_TRUE(site.succeeds(site.mkdir(2, "priv/lock/second")));
}

TEST(SafeWrites, EarlierTriesCountTowardsTheWaitForALock) {
    Proxmox site;
    EXPECT_TRUE(site.succeeds(site.mkdir(2, "priv/lock/held")));
    for (int second = 0; second < 8; ++second) {
        site.ask_for_unlock(1, "priv/lock/held", kWorker);
        site.run(1s);
    }
    EXPECT_TRUE(site.succeeds(site.rmdir(2, "priv/lock/held")));
    site.stall({1, 2, 3});
    const auto last_try = site.mkdir(1, "priv/lock/held", kWorker);
    EXPECT_FALSE(site.succeeds(last_try));
    EXPECT_TRUE(site.succeeds(last_try));
    // The next time it has its whole time again.
    EXPECT_TRUE(site.succeeds(site.rmdir(1, "priv/lock/held", kWorker)));
    EXPECT_TRUE(site.ends_after(site.mkdir(1, "priv/lock/held", kWorker), 4100ms));
}

TEST(SafeWrites, WaitingWritesGiveWayToAnOverdueService) {
    Proxmox site;
    site.mkdir(1, kAgentLock, kAgent);
    site.run(10s);
    site.stall({1, 2, 3});
    const auto key = site.create(1, "priv/key");
    const auto guest = site.create(1, "nodes/one/qemu-server/100.conf");
    const auto elsewhere = site.create(2, "priv/other");
    EXPECT_TRUE(site.ends_after(key, 15s));
    EXPECT_TRUE(site.ends_after(site.create(1, "priv/brief"), 1s));
    EXPECT_TRUE(site.ends_after(guest, 3s));
    site.run(5s);
    const auto urgent = site.create(1, "priv/urgent");
    site.run(100ms);
    for (const auto ticket : {key, guest, urgent}) {
        EXPECT_TRUE(site.done(ticket));
    }
    EXPECT_FALSE(site.answer(elsewhere));
    EXPECT_TRUE(site.succeeds(site.renew(1, kAgentLock, kAgent)));
    EXPECT_TRUE(site.ends_after(site.create(1, "priv/afterwards"), 24700ms));
}

TEST(SafeWrites, AnOverdueServiceFailsNoWriteOnSoundDisks) {
    Proxmox site;
    site.mkdir(1, kAgentLock, kAgent);
    site.run(40s);
    EXPECT_TRUE(site.writes(1, "guest"));
}

TEST(SafeWrites, ChangesOfHasConfigurationGiveWayToTheManagerOfAnotherNode) {
    Proxmox site;
    site.mkdir(1, kManagerLock, kManager);
    site.run(10s);
    site.stall({1, 2, 3});
    const auto other = site.create(2, "priv/key");
    EXPECT_TRUE(site.ends_after(site.create(2, "ha/resources.cfg"), 15s));
    EXPECT_FALSE(site.answer(other));
}

// While one waits, it holds domain-ha, or the directory in which another program would release it.
TEST(SafeWrites, LocksGiveWayToTheManagerOfAnotherNode) {
    for (const char* lock : {"priv/lock/domain-ha", "priv/lock/storage-shared"}) {
        Proxmox site;
        site.mkdir(1, kManagerLock, kManager);
        site.run(26s);
        site.stall({1, 2, 3});
        const auto taken = site.mkdir(2, lock);
        EXPECT_TRUE(site.ends_after(taken, 1s) && site.done(taken)) << lock;
    }
}

TEST(SafeWrites, TheLockOfAFencedNodeIsNeverOverdue) {
    Proxmox site;
    EXPECT_TRUE(site.succeeds(site.mkdir(1, kManagerLock, kManager)));
    EXPECT_TRUE(site.succeeds(site.mkdir(1, "priv/lock/ha_agent_dead_lock", kManager)));
    site.stall({1, 2, 3});
    const auto write = site.create(1, "priv/key");
    for (int round = 0; round < 4; ++round) {
        site.run(10s);
        EXPECT_TRUE(site.succeeds(site.renew(1, kManagerLock, kManager)));
    }
    EXPECT_FALSE(site.answer(write));
}

TEST(SafeWrites, AServiceIsKnownAfterARestart) {
    Proxmox site;
    EXPECT_TRUE(site.succeeds(site.mkdir(1, kAgentLock, kAgent)));
    site.restart(1);
    site.input(1, cfs::VotingIs{site.options.voting, false, false, true, 10s});
    site.stall({1, 2, 3});
    // The wall clock of these tests advances by a second with each request.
    EXPECT_TRUE(site.ends_after(site.create(1, "priv/key"), 24s));
}

TEST(SafeWrites, WritesThatWaitDoNotCrowdOutHa) {
    Proxmox site;
    site.stall({1, 2, 3});
    for (std::size_t i = 0; i < site.replica_options.wishes_max; ++i) {
        site.create(1, "file" + std::to_string(i));
    }
    site.run(1s);
    EXPECT_TRUE(site.succeeds(site.mkdir(1, kAgentLock, kAgent)));
}

// Node 3 has stored epochs whose promises the others have lost.
TEST(SafeWrites, NoEpochNumberIsUsedTwiceAfterLostBacklogs) {
    Proxmox site;
    site.stall({1, 2});
    for (int i = 0; i < 150; ++i) {
        site.heal();
        site.run(100ms);
    }
    EXPECT_TRUE(site.succeeds(site.create(3, "nodes/one/lrm_status")));
    const std::uint64_t lost = site.status(3).epoch;
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        site.power_cut(id);
    }
    site.power_on(1);
    site.power_on(2);
    site.meet({1, 2});
    EXPECT_GT(site.status(1).epoch, lost);
    EXPECT_TRUE(site.writes(1, "guest"));
    site.power_on(3);
    site.meet();
    EXPECT_TRUE(site.all_have("guest"));
}

TEST(SafeWrites, WritesWaitOnCorosyncToo) {
    Proxmox site;
    site.options.unvouched = {2, 3};
    site.restart(2);
    site.restart(3);
    site.stall({1, 2, 3});
    EXPECT_FALSE(site.writes(2, "guest"));
    EXPECT_TRUE(site.all_have("guest"));
}

}  // namespace safe_writes_test
