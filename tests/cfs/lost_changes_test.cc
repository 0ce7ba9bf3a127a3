// What a replica saves when its history no longer overlaps the one that it adopts.
#include <gtest/gtest.h>

#include "tests/cfs/running_cluster.h"
#include "tests/cfs/site.h"
#include "tests/mutants/mutant.h"

namespace lost_changes_test {

using namespace std::chrono_literals;
using cfs::testing::Site;

struct LostDisk {
    bool rolled_back = false;  // else it is emptied, and needs an override
    bool others_write = true;
    bool others_forget = false;
};

// Only nodes 1 and 2 have /a, and have forgotten its operation. Node 2 loses it, and goes on with
// node 3 in regular epochs. Returns what node 1 saves when it meets them.
std::vector<std::string> saved_after(const LostDisk& loss) {
    Site site;
    site.kill(3);
    site.kill(2);
    auto image = site.node(2).disk->after_power_cut(site.node(2).disk->moments(), 1);
    site.start(2);
    site.run(1s);
    EXPECT_TRUE(site.writes(1, "a"));
    site.idle_for_long(1);
    site.kill(1);
    site.kill(2);
    site.node(2).disk =
        loss.rolled_back ? std::move(image) : std::make_unique<cfs::testing::MemoryDisk>();
    site.start(2);
    site.start(3);
    if (!loss.rolled_back) {
        cfs::Voting lowered = site.options.voting;
        lowered.expected = 2;
        site.set_voting(lowered);
    }
    site.run(3s);
    site.set_voting(site.options.voting);
    for (const std::uint32_t id : {2U, 3U, 2U, 3U}) {
        site.restart(id);
    }
    EXPECT_TRUE(!loss.others_write || site.writes(2, "b"));
    if (loss.others_forget) {
        site.idle_for_long(3);
        site.idle_for_long(3);
    }
    site.start(1);
    site.run(8s);
    EXPECT_TRUE(site.all_have("shared") && site.has(1, "a") != loss.others_write);
    return site.saved_paths(1);
}

TEST(LostDisk, AWriteThatTheHistoryHasForgottenStaysOrIsSaved) {
    for (const unsigned bits : {0U, 1U, 2U, 3U, 4U, 5U, 6U, 7U}) {
        const LostDisk loss{(bits & 1U) != 0, (bits & 2U) != 0, (bits & 4U) != 0};
        EXPECT_EQ(saved_after(loss), std::vector<std::string>(loss.others_write ? 1 : 0, "/a"))
            << bits;
    }
}

// The last file that node 3 has seen written changes again, and its writer restarts.
std::vector<std::string> saved_after_absence(bool forgot_write, std::size_t restarts) {
    Site site;
    EXPECT_TRUE(site.writes(1, "a"));
    site.submit(3, cfs::Unlink{cfs::kRootInode, "missing"});
    forgot_write ? site.idle_for_long(2) : site.run(300ms);
    site.kill(3);
    for (std::size_t i = 0; i < restarts; ++i) {
        site.touch(1, "a");
        site.restart(1);
    }
    site.idle_for_long(2);
    site.idle_for_long(2);
    site.start(3);
    site.run(3s);
    EXPECT_TRUE(site.all_have("a"));
    return site.saved_paths(3);
}

TEST(LongAbsence, SavesNoFiles) {
    for (const bool forgot_write : {false, true}) {
        EXPECT_EQ(saved_after_absence(forgot_write, 1), std::vector<std::string>{});
        EXPECT_EQ(saved_after_absence(forgot_write, cfs::kLivesPerNode + 2),
                  std::vector<std::string>{});
    }
}

TEST(LongAbsence, ARenameAndARemovalThatTheHistoryHasForgottenAreSaved) {
    Site site;
    const auto change = [&](std::uint32_t id, const cfs::Change& what) {
        const auto ticket = site.submit(id, what);
        site.run(300ms);
        EXPECT_TRUE(site.done(ticket));
        return site.answer(ticket)->outcome.inode;
    };
    change(1, cfs::Create{change(1, cfs::MakeDirectory{cfs::kRootInode, "old"}), "inside", true});
    ASSERT_TRUE(site.writes(1, "untouched") && site.writes(1, "removed"));
    site.isolate_third();
    change(3, cfs::Move{cfs::kRootInode, "old", cfs::kRootInode, "new"});
    change(3, cfs::Unlink{cfs::kRootInode, "removed"});
    site.idle_for_long(3);
    ASSERT_TRUE(site.writes(1, "a"));
    change(1, cfs::Move{cfs::kRootInode, "removed", cfs::kRootInode, "elsewhere"});
    change(1, cfs::Move{cfs::kRootInode, "elsewhere", cfs::kRootInode, "removed"});
    site.meet();
    EXPECT_TRUE(site.all_have("a"));
    std::vector<std::string> saved = site.saved_paths(3);
    std::ranges::sort(saved);
    EXPECT_EQ(saved,
              (std::vector<std::string>{"/new", "/new/inside", "/old", "/old/inside", "/removed"}));
}

TEST(EmptiedDisk, KeepsAnAdoptedHistoryWithoutFilesOverARestart) {
    cfs::testing::RunningCluster cluster;
    cluster.submit(1, cfs::Unlink{cfs::kRootInode, "missing"});
    cluster.run(100ms);
    cluster.kill(3);
    cluster.node(3).disk = std::make_unique<cfs::testing::MemoryDisk>();
    cluster.start(3);
    cluster.run(1s);
    const cfs::Position position = cluster.replica(3).state().position();
    ASSERT_NE(position.index, 0U);
    cluster.kill(3);
    cluster.start(3);
    EXPECT_EQ(cluster.replica(3).state().position(), position);
}

TEST(LongAbsence, AnOverrideWithoutWritesSavesNoFiles) {
    Site site;
    site.isolate_third();
    site.idle_for_long(3);
    site.touch(1, "shared");
    site.meet();
    EXPECT_TRUE(site.all_have("shared"));
    EXPECT_EQ(site.saved_paths(3), std::vector<std::string>{});
}

#ifdef QUORATE_MUTANTS
TEST(LostDisk, FindsThePlantedBug) {
    totem::planted_bug = "positions_trusted";
    EXPECT_TRUE(saved_after({}).empty());
    totem::planted_bug = {};
}
#endif

}  // namespace lost_changes_test
