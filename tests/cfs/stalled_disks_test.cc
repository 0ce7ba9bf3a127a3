// No change fails because of a disk: pairs, saves and migrations while disks stall.
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>

#include "cfs/core/replica/disk_waits.h"
#include "tests/cfs/stalling_site.h"

namespace safe_writes_test {

constexpr std::uint64_t kSave = 5;
constexpr std::uint32_t kTask = 900;
constexpr const char* kGuest = "nodes/one/qemu-server/100.conf";

TEST(StalledDisks, TheDesignPageShowsTheTable) {
    std::string rows;
    for (const auto& row : cfs::replication::DiskWaits::cases()) {
        rows.append("| ").append(row.change).append(" | ").append(row.wait);
        rows.append(" | ").append(row.reason).append(" |\n");
    }
    std::stringstream page;
    page << std::ifstream("docs/internals/replication.md").rdbuf();
    EXPECT_TRUE(page.str().contains("| --- | --- | --- |\n" + rows + "\n")) << rows;
}

TEST(StalledDisks, AWriteWaitsAsLongAsItTakes) {
    Proxmox site;
    site.stall({2, 3});
    const auto write = site.make(1, "guest");
    site.run(600s);
    EXPECT_FALSE(site.answer(write));
    site.sync(2);
    EXPECT_TRUE(site.succeeds(write));
}

TEST(StalledDisks, SoDoWritesWithoutBacklogs) {
    cfs::testing::Site site;
    site.node(2).disk_stuck = site.node(3).disk_stuck = true;
    std::vector<std::uint64_t> writes;
    for (const char* name : {"a", "b", "c", "d"}) {
        writes.push_back(site.make(1, name));
        site.run(1s);
    }
    site.run(600s);
    EXPECT_TRUE(std::ranges::none_of(writes, [&](auto each) { return !!site.answer(each); }));
    site.node(2).disk_stuck = false;
    site.run(1s);
    EXPECT_TRUE(std::ranges::all_of(writes, [&](auto each) { return site.done(each); }));
}

TEST(StalledDisks, WaitingForDisksDoesNotUseUpTheLimitForALostRing) {
    Proxmox site;
    site.stall({1, 2, 3});
    const auto kept = site.make(1, "kept");
    site.run(100s);
    site.cut({{1}, {2}, {3}});
    site.meet();
    EXPECT_FALSE(site.answer(kept));
    site.cut({{1}, {2, 3}});
    site.run(51s);
    EXPECT_EQ(site.refusal(kept), Refusal::kUncertain);
}

TEST(StalledDisks, AWriteThatTheHistoryHasForgottenStillGivesWayToHa) {
    Proxmox site;
    site.stall({1, 2, 3});
    const auto write = site.create(1, "priv/key");
    site.idle_for_long(2);
    site.mkdir(1, kAgentLock, kAgent);
    EXPECT_TRUE(site.ends_after(write, 25s) && site.done(write));
}

TEST(StalledDisks, NothingIsKeptForACallerThatWasKilled) {
    Proxmox site;
    site.stall({1, 2, 3});
    const auto write = site.create(1, "guest");
    EXPECT_FALSE(site.succeeds(write));
    site.input(1, cfs::CallerGone{write});
    EXPECT_TRUE(site.answer(write));
}

TEST(StalledDisks, APairGoesOnWithOneDiskAfterHalfASecond) {
    for (const std::uint32_t stalled : {1U, 2U}) {
        Proxmox site({1, 2}, true);
        site.stall({stalled});
        const auto first = site.create(1, "first");
        EXPECT_FALSE(site.succeeds(first));
        EXPECT_TRUE(site.succeeds(first));
        const auto second = site.create(1, "second");
        site.run(50ms);
        EXPECT_TRUE(site.done(second));
        site.run(5s);
        EXPECT_EQ(site.status(1).disks_left_out, std::vector{NodeId{stalled}});
        EXPECT_TRUE(site.status(1).slow_disks.empty());
        site.sync(stalled);
        site.run(11s);
        EXPECT_TRUE(site.status(1).disks_left_out.empty());
        EXPECT_FALSE(site.succeeds(site.create(1, "third")));
    }
}

TEST(StalledDisks, ADiskIsNotBlamedWhileItsBacklogKeepsATruncation) {
    Proxmox site({1, 2}, true);
    site.stall({1});
    site.empty("shared", 0);
    site.run(1500ms);
    EXPECT_TRUE(site.status(2).disks_left_out.empty() && site.status(2).slow_disks.empty());
    site.run(1500ms);
    EXPECT_EQ(site.status(2).disks_left_out, std::vector{NodeId{1}});
}

TEST(StalledDisks, OnlyARenameToTheFilesOwnBackupDoesNotWait) {
    Proxmox site;
    site.stall({1, 2, 3});
    const auto rename = [&](const char* from, const char* to) {
        return site.submit(1, cfs::Move{cfs::kRootInode, from, cfs::kRootInode, to});
    };
    EXPECT_TRUE(site.succeeds(rename("shared", "shared~")));
    EXPECT_FALSE(site.succeeds(rename("shared~", "other~")));
}

TEST(StalledDisks, APairStillNeedsOneDisk) {
    Proxmox site({1, 2}, true);
    site.stall({1, 2});
    const auto write = site.create(1, "guest");
    site.run(60s);
    EXPECT_FALSE(site.answer(write));
    site.sync(2);
    site.run(1s);
    EXPECT_TRUE(site.done(write));
}

TEST(StalledDisks, TwoRunningNodesOfThreeAreNoPair) {
    Proxmox site;
    site.cut({{1, 2}, {3}});
    site.stall({2});
    const auto write = site.create(1, "guest");
    site.run(60s);
    EXPECT_FALSE(site.answer(write));
}

TEST(StalledDisks, HalfOfFourDisksIsEnough) {
    Proxmox site({1, 2, 3, 4});
    site.stall({1, 2});
    const auto write = site.create(1, "guest");
    site.run(1s);
    EXPECT_TRUE(site.done(write));
}

TEST(StalledDisks, WhatOneDiskOfAPairHasSurvivesAPowerCutOfBoth) {
    for (const bool device : {true, false}) {
        Proxmox site({1, 2}, device);
        site.stall({1});
        const auto write = site.create(1, "guest");
        site.run(1s);
        EXPECT_TRUE(site.done(write));
        site.power_cut(1);
        site.power_cut(2);
        site.power_on(1);
        site.power_on(2);
        site.meet();
        EXPECT_TRUE(site.all_have("guest"));
    }
}

class SavingSite : public Proxmox {
  public:
    // The file has its new content, which only backlogs have.
    SavingSite() {
        EXPECT_TRUE(succeeds(create(1, "note")) && succeeds(write("note", "old", 0)));
        stall({1, 2, 3});
        EXPECT_TRUE(succeeds(empty("note", kSave)) && succeeds(write("note", "new", kSave)));
    }
};

TEST(StalledDisks, ASaveWaitsOnlyAtItsClose) {
    SavingSite site;
    const auto closed = site.close(kSave);
    const auto other = site.write("note", "other", 0);
    site.run(600s);
    EXPECT_FALSE(site.answer(closed) || site.answer(other));
    site.sync(1);
    EXPECT_FALSE(site.succeeds(closed));
    site.sync(3);
    EXPECT_TRUE(site.succeeds(closed));
}

TEST(StalledDisks, ACloseWaitsThroughANewEpoch) {
    SavingSite site;
    const auto closed = site.close(kSave);
    site.cut({{1, 2}, {3}});
    site.run(100s);
    EXPECT_FALSE(site.answer(closed));
    site.sync(1);
    site.sync(2);
    EXPECT_TRUE(site.succeeds(closed));
}

TEST(StalledDisks, ACloseFailsOnANodeThatIsCutOffUnlessTheSaveIsSafe) {
    for (const bool safe : {false, true}) {
        SavingSite site;
        for (const std::uint32_t id : safe ? Ids{1, 2} : Ids{}) {
            site.sync(id);
        }
        site.run(1s);
        site.cut({{1}, {2, 3}});
        site.input(1, cfs::QuorumIs{false});
        const auto closed = site.close(kSave);
        site.run(11s);
        EXPECT_EQ(site.done(closed), safe);
        EXPECT_EQ(site.refusal(closed), safe ? Refusal::kNone : Refusal::kUncertain);
    }
}

TEST(StalledDisks, ASaveThatTheClusterHasLostFails) {
    SavingSite site;
    site.split({{1}, {2, 3}});
    site.input(1, cfs::QuorumIs{false});
    for (const std::uint32_t id : {2U, 3U}) {
        site.power_cut(id);
        site.power_on(id);
    }
    site.meet({2, 3});
    EXPECT_TRUE(site.writes(2, "meanwhile"));
    site.meet();
    for (const auto call : {site.write("note", "rest", kSave), site.close(kSave)}) {
        site.run(1s);
        EXPECT_EQ(site.answer(call).value_or(cfs::Answer{}).outcome.error, cfs::Errno::kStale);
    }
}

// fsync keeps the file locked, so that HA cannot replace it.
TEST(StalledDisks, ACloseGivesWayToHa) {
    SavingSite site;
    site.mkdir(1, kAgentLock, kAgent);
    const auto closed = site.close(kSave);
    EXPECT_TRUE(site.ends_after(closed, 25s) && site.done(closed));
}

class MigratingSite : public Proxmox {
  public:
    MigratingSite() {
        EXPECT_TRUE(succeeds(mkdir(1, "nodes/two")) && succeeds(mkdir(1, "nodes/two/qemu-server")));
        EXPECT_TRUE(succeeds(replace(kGuest, "memory: 1\n", kWorker)));
    }
    std::uint64_t replace(const std::string& path, std::string_view text, std::uint32_t process) {
        const std::size_t slash = path.rfind('/');
        const cfs::Inode parent =
            slash == std::string::npos ? cfs::kRootInode : inode(path.substr(0, slash));
        const std::string name = path.substr(slash + 1);
        const cfs::Inode file = cfs::inode_for({.number = ++files_});
        return submit(1, cfs::Put{parent, name, file, true, std::as_bytes(std::span(text))}, {},
                      process);
    }
    std::uint64_t move_guest(std::uint32_t process) {
        const cfs::Move move{inode("nodes/one/qemu-server"), "100.conf",
                             inode("nodes/two/qemu-server"), "100.conf"};
        return submit(1, move, {}, process);
    }

  private:
    std::uint64_t files_ = 0;
};

TEST(StalledDisks, AMigrationsPauseWaitsForNoDisk) {
    MigratingSite site;
    site.stall({1, 2, 3});
    EXPECT_TRUE(site.succeeds(site.replace(kGuest, "lock: migrate\nmemory: 1\n", kTask)));
    EXPECT_TRUE(site.succeeds(site.move_guest(kTask)));
    EXPECT_TRUE(site.succeeds(site.mkdir(1, "priv/lock/file-replication_cfg", kTask)));
    EXPECT_TRUE(site.succeeds(site.replace("replication.cfg", "job", kTask)));
    EXPECT_FALSE(site.succeeds(site.replace("user.cfg", "other", kTask)));
    EXPECT_FALSE(site.succeeds(site.replace("replication.cfg", "other", kWorker)));
    EXPECT_EQ(site.status(1).migrating, std::vector{kTask});
    site.replace("nodes/two/qemu-server/100.conf", "memory: 1\n", kWorker);
    EXPECT_FALSE(site.succeeds(site.replace("replication.cfg", "afterwards", kTask)));
    EXPECT_TRUE(site.status(1).migrating.empty());
}

TEST(StalledDisks, OtherMovesAndLocksOfAGuestWait) {
    MigratingSite site;
    site.stall({1, 2, 3});
    for (const char* text :
         {"lock: backup\n", "#lock: migrate\n", "[snap]\n[old]\nlock: migrate\n"}) {
        EXPECT_FALSE(site.succeeds(site.replace(kGuest, text, kTask))) << text;
    }
    EXPECT_FALSE(site.succeeds(site.replace("nodes/one/100.conf", "lock: migrate\n", kTask)));
    EXPECT_FALSE(site.succeeds(site.move_guest(kTask)));
}

TEST(StalledDisks, ChangesGiveWayToAMigrationOnlyWhileItUsesTheMount) {
    MigratingSite site;
    EXPECT_TRUE(site.succeeds(site.replace(kGuest, "lock: migrate", kTask)));
    site.stall({1, 2, 3});
    const auto backup = site.replace("nodes/one/qemu-server/101.conf", "lock: backup\n", kWorker);
    const auto elsewhere = site.create(2, "elsewhere");
    site.input(1, cfs::LookedUp{kWorker});
    EXPECT_FALSE(site.succeeds(backup));
    site.input(1, cfs::LookedUp{kTask});
    EXPECT_TRUE(site.done(backup));
    EXPECT_TRUE(site.succeeds(site.create(1, "queued", kWorker)));
    site.run(2s);
    EXPECT_FALSE(site.succeeds(site.create(1, "later", kWorker)) || site.answer(elsewhere));
}

}  // namespace safe_writes_test
