// While disks are behind, only what HA needs is acknowledged from backlogs.
#include <gtest/gtest.h>

#include "tests/cfs/site.h"

namespace safe_writes_test {

using namespace std::chrono_literals;
using cfs::NodeId;
using cfs::Refusal;
using cfs::testing::Ids;

constexpr std::uint32_t kAgent = 71;
constexpr std::uint32_t kWorker = 4711;
constexpr std::uint32_t kManager = 72;
constexpr const char* kAgentLock = "priv/lock/ha_agent_one_lock";
constexpr const char* kManagerLock = "priv/lock/ha_manager_lock";

class Proxmox : public cfs::testing::Site {
  public:
    explicit Proxmox(const Ids& ids = {1, 2, 3}, bool device = false) : Site(ids, device) {
        follow_quorum();
        for (const char* path :
             {"priv", "priv/lock", "ha", "nodes", "nodes/one", "nodes/one/qemu-server"}) {
            EXPECT_TRUE(succeeds(mkdir(1, path)));
        }
        // A write may take 50 s, so that the usual limit does not hide the others.
        for (const std::uint32_t id : ids) {
            input(id, cfs::VotingIs{options.voting, false, false, true, 10s});
        }
    }

    void stall(const Ids& ids) {
        std::ranges::for_each(ids, [this](std::uint32_t id) { node(id).disk_behind = true; });
    }
    std::uint64_t mkdir(std::uint32_t id, const std::string& path, std::uint32_t process = 0) {
        return change_name<cfs::MakeDirectory>(id, path, process);
    }
    std::uint64_t rmdir(std::uint32_t id, const std::string& path, std::uint32_t process = 0) {
        return change_name<cfs::RemoveDirectory>(id, path, process);
    }
    std::uint64_t create(std::uint32_t id, const std::string& path, std::uint32_t process = 0) {
        return change_name<cfs::Create>(id, path, process);
    }
    std::uint64_t renew(std::uint32_t id, const std::string& path, std::uint32_t process = 0) {
        const cfs::EntryRef lock = replica(id).snapshot().resolve(path);
        return submit(id, cfs::SetTime{lock->inode, lock->mtime + 1}, {}, process);
    }
    void ask_for_unlock(std::uint32_t id, const std::string& path, std::uint32_t process) {
        const cfs::EntryRef lock = replica(id).snapshot().resolve(path);
        submit(id, cfs::RequestUnlock{lock->inode, lock->version}, {}, process);
    }
    std::uint64_t truncate(std::uint32_t id, const std::string& path, std::uint64_t size) {
        return submit(id, cfs::Truncate{replica(id).snapshot().resolve(path)->inode, size});
    }
    bool succeeds(std::uint64_t ticket) {
        run(300ms);
        return done(ticket);
    }
    // The request has no answer until shortly before that time, and has one shortly after it.
    bool ends_after(std::uint64_t ticket, std::chrono::milliseconds time) {
        run(time - 500ms);
        const bool waited = !answer(ticket);
        run(1s);
        return waited && answer(ticket);
    }

  private:
    template <typename Change>
    std::uint64_t change_name(std::uint32_t id, const std::string& path, std::uint32_t process) {
        const std::size_t slash = path.rfind('/');
        const cfs::Inode parent =
            slash == std::string::npos
                ? cfs::kRootInode
                : replica(id).snapshot().resolve(path.substr(0, slash))->inode;
        const std::string name = path.substr(slash + 1);
        return submit(id, Change{parent, name}, {}, process);
    }
};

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

TEST(SafeWrites, APairNeedsBothDisks) {
    Proxmox site({1, 2}, true);
    site.stall({2});
    const auto write = site.make(1, "guest");
    EXPECT_FALSE(site.succeeds(write));
    site.sync(2);
    EXPECT_TRUE(site.succeeds(write));
}

TEST(SafeWrites, AWriteTimesOutAtTheUsualLimit) {
    Proxmox site;
    site.stall({2, 3});
    const auto write = site.make(1, "guest");
    EXPECT_TRUE(site.ends_after(write, 50s));
    EXPECT_EQ(site.refusal(write), Refusal::kUncertain);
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

TEST(SafeWrites, AFileThatWasEmptiedGetsItsNewContent) {
    Proxmox site;
    EXPECT_TRUE(site.succeeds(site.create(1, "note")));
    EXPECT_TRUE(site.succeeds(site.truncate(1, "note", 9)));
    site.stall({1, 2, 3});
    const auto emptied = site.truncate(1, "note", 0);
    EXPECT_TRUE(site.ends_after(emptied, 5s) && site.done(emptied));
    const auto filled = site.truncate(1, "note", 3);
    EXPECT_TRUE(site.ends_after(filled, 50s));
    EXPECT_EQ(site.refusal(filled), Refusal::kUncertain);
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
        EXPECT_EQ(site.refusal(ticket), Refusal::kUncertain);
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
    EXPECT_FALSE(site.status(1).backlogs_count || site.status(2).backlogs_count);
}

TEST(SafeWrites, BesideAnOlderReleaseBacklogsCountAndTheStatusSaysSo) {
    Proxmox site;
    site.replica_options.highest_format = cfs::Format::k11;
    site.restart(3);
    site.stall({1, 2, 3});
    EXPECT_TRUE(site.succeeds(site.create(1, "guest")));
    EXPECT_TRUE(site.status(1).backlogs_count);
    site.cut({{1, 2}, {3}});
    EXPECT_FALSE(site.succeeds(site.create(1, "another")) || site.status(1).backlogs_count);
}

}  // namespace safe_writes_test
