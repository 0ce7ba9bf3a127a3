// Nodes that have imported pmxcfs's database meet each other, and clusters that already run.
#include "cfs/core/replica/imported.h"

#include <gtest/gtest.h>

#include "tests/cfs/cluster.h"

namespace cfs::testing {
namespace {

constexpr milliseconds kImportSettled{8000};

// A database with the files /common and /NAME.
struct Pmxcfs {
    std::string name;
    std::uint64_t version = 10;
    std::uint64_t mtime = 500;
};

EntryRef pmxcfs_file(std::uint64_t inode, const std::string& name, std::uint64_t size = 1) {
    return sealed({Inode{inode}, kRootInode, inode, NodeId{1}, 100, FileType::kRegular, false, name,
                   Content().resized(size)});
}

EntryRef pmxcfs_root(std::uint64_t version, std::uint64_t mtime) {
    return sealed({kRootInode, kRootInode, version, NodeId{1}, mtime, FileType::kDirectory});
}

class Imported : public ::testing::Test {
  protected:
    void import(std::uint32_t node, const Pmxcfs& database) {
        auto state = imported_state({pmxcfs_root(database.version, database.mtime),
                                     pmxcfs_file(2, "common"), pmxcfs_file(3, database.name)});
        ASSERT_TRUE(state.has_value()) << to_string(state.error());
        auto& disk = cluster().node(node).disk;
        disk = std::make_unique<MemoryDisk>();
        ASSERT_TRUE((*disk->open())->commit(state->take_batch()).has_value());
    }
    void start(const std::vector<std::uint32_t>& nodes) {
        for (const std::uint32_t node : nodes) {
            cluster().start(node);
        }
        cluster().run(kImportSettled);
    }
    void write(std::uint32_t node, const std::string& name) {
        const auto made = cluster().make(node, name);
        cluster().run(milliseconds{200});
        EXPECT_TRUE(cluster().done(made)) << name;
    }
    void expect_all_have(const std::string& name) {
        ASSERT_TRUE(cluster().all_writable()) << to_string(cluster().status(1).obstacle);
        write(3, "afterwards");
        cluster().check_final();
        EXPECT_EQ(cluster().broken, "");
        EXPECT_TRUE(cluster().has(1, name)) << name;
    }
    std::vector<std::string> saved(std::uint32_t node) {
        Store& store = *cluster().node(node).store;
        const auto heads = store.asides();
        std::vector<std::string> paths;
        for (const AsideHead& head : *heads) {
            const auto aside = store.read_aside(head.id);
            paths.emplace_back("set");
            for (const AsideEntry& each : aside->entries) {
                paths.push_back(each.path);
            }
        }
        return paths;
    }
    Cluster& cluster() { return cluster_; }

  private:
    Cluster cluster_{{.overrides = true}};  // unequal imports have the same position
};

using Paths = std::vector<std::string>;

TEST_F(Imported, EqualDatabasesNeedNoTransfer) {
    for (const std::uint32_t node : {1U, 2U, 3U}) {
        import(node, {"same"});
    }
    start({1, 2, 3});
    expect_all_have("same");
    for (const std::uint32_t node : {1U, 2U, 3U}) {
        EXPECT_FALSE(cluster().told(node, Notice::Kind::kSynced));
        EXPECT_EQ(saved(node), Paths{});
    }
}

TEST_F(Imported, TheHighestVersionIsTakenAgainstAMajority) {
    import(1, {"old", 10, 900});
    import(2, {"old", 10, 900});
    import(3, {"new", 11, 500});
    start({1, 2});
    EXPECT_EQ(cluster().status(1).obstacle, Obstacle::kFounding);
    start({3});
    expect_all_have("new");
    EXPECT_EQ(saved(1), (Paths{"set", "/old"}));
    EXPECT_EQ(saved(2), (Paths{"set", "/old"}));
    EXPECT_EQ(cluster().status(2).verdict.rule.name, "import");
    EXPECT_EQ(saved(3), Paths{});
}

TEST_F(Imported, TimeAndThenTheLowestIdBreakATie) {
    import(1, {"early", 10, 500});
    import(2, {"late", 10, 501});
    import(3, {"equally late", 10, 501});
    start({3, 2, 1});
    expect_all_have("late");
    EXPECT_EQ(saved(1), (Paths{"set", "/early"}));
    EXPECT_EQ(saved(3), (Paths{"set", "/equally late"}));
}

TEST_F(Imported, NodesWithoutADatabaseFetchTheImport) {
    import(2, {"only"});
    start({1, 2, 3});
    expect_all_have("only");
}

TEST_F(Imported, CountsAsEmptyInARunningCluster) {
    start({1, 2, 3});
    write(1, "ours");
    for (const std::uint32_t node : {1U, 2U, 3U}) {
        cluster().kill(node);
    }
    import(1, {"imported", 1000000});
    import(2, {"imported", 1000000});
    start({1, 2});
    EXPECT_FALSE(cluster().replica(1).writable()) << "two imports are no majority";
    start({3});
    expect_all_have("ours");
    EXPECT_FALSE(cluster().has(1, "imported"));
    EXPECT_EQ(saved(1), Paths{});
}

TEST_F(Imported, OfThisClusterWinsOnlyWithAHigherVersion) {
    for (const std::uint64_t version : {11U, 1000U}) {
        cluster() = Cluster({.overrides = true});
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            import(node, {"first"});
        }
        start({1, 2, 3});
        write(1, "ours");
        write(1, "more");
        cluster().kill(2);
        import(2, {"corosync.conf", version});
        start({2});
        write(3, "afterwards");
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            EXPECT_TRUE(cluster().has(node, version == 11 ? "ours" : "corosync.conf"));
        }
        EXPECT_EQ(cluster().status(1).verdict.rule.name == "import", version != 11);
        EXPECT_EQ(std::ranges::count(saved(1), "/ours"), version == 11 ? 0 : 1);
    }
}

TEST_F(Imported, ThatWentOnAloneIsStillJudgedByItsVersion) {
    for (const std::uint64_t version : {10U, 1000U}) {
        Voting with_device = equal_votes({1, 2});
        with_device.tie_break = totem::kNoNode;
        cluster() = Cluster({.nodes = {1, 2}, .voting = with_device, .overrides = true});
        for (const std::uint32_t node : {1U, 2U}) {
            cluster().node(node).follows_quorum = true;
            import(node, {"corosync.conf", 100});
        }
        start({1, 2});
        write(1, "ours");
        cluster().kill(1);
        cluster().kill(2);
        import(1, {"corosync.conf", version});
        start({1});
        cluster().run(kImportSettled);
        write(1, "boot");
        start({2});
        EXPECT_TRUE(cluster().all_writable()) << to_string(cluster().status(1).obstacle);
        const std::string kept = version == 10 ? "ours" : "boot";
        EXPECT_TRUE(cluster().has(1, kept) && cluster().has(2, kept));
        EXPECT_NE(saved(version == 10 ? 1 : 2), Paths{});
    }
}

TEST_F(Imported, WritesInLocalModeContinueTheImport) {
    for (const std::uint32_t node : {1U, 2U, 3U}) {
        import(node, {"same"});
    }
    cluster().replica_options.local = true;
    start({3});
    write(3, "alone");
    cluster().kill(3);
    cluster().replica_options.local = false;
    start({1, 2, 3});
    expect_all_have("alone");
    EXPECT_EQ(saved(1), Paths{});
}

TEST_F(Imported, WritesInLocalModeConflictWithANewerImport) {
    import(1, {"new", 11});
    import(2, {"old"});
    import(3, {"old"});
    cluster().replica_options.local = true;
    start({3});
    write(3, "alone");
    cluster().kill(3);
    cluster().replica_options.local = false;
    start({1, 2, 3});
    ASSERT_EQ(cluster().status(2).obstacle, Obstacle::kConflict);
    cluster().keep(2, NodeId{3});
    cluster().run(kImportSettled);
    expect_all_have("alone");
    EXPECT_EQ(saved(1), (Paths{"set", "/new"}));
}

TEST_F(Imported, APowerCutAtAnyStepKeepsTheNewest) {
    for (std::uint32_t run = 0; run < 240; ++run) {
        const std::uint32_t victim = run % 3 + 1;
        cluster() = Cluster({.overrides = true});
        import(1, {"old", 10});
        import(2, {"new", 12});
        import(3, {"between", 11});
        for (const std::uint32_t node : {1U, 2U, 3U}) {
            cluster().start(node);
        }
        for (std::uint32_t step = 0; step < run / 3 * 2; ++step) {
            static_cast<void>(cluster().act(step + run) ||
                              cluster().next_instant(cluster().now + milliseconds{5}));
        }
        cluster().power_cut(victim);
        cluster().run(kImportSettled);
        cluster().power_on(victim);
        cluster().heal();
        cluster().run(kImportSettled);
        SCOPED_TRACE(run);
        expect_all_have("new");
        EXPECT_EQ(saved(1), (Paths{"set", "/old"}));
        EXPECT_EQ(saved(3), (Paths{"set", "/between"}));
    }
}

TEST(ImportedState, RaisesTheLimitsThatItsFilesExceed) {
    constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
    std::vector<EntryRef> entries{pmxcfs_root(500, 1), pmxcfs_file(2, "small")};
    EXPECT_EQ(imported_state(entries)->tree().limits(), Limits{});
    for (std::uint64_t inode = 3; inode < 163; ++inode) {
        entries.push_back(pmxcfs_file(inode, std::to_string(inode), kMiB));
    }
    entries.push_back(pmxcfs_file(200, std::string(300, 'n'), 2 * kMiB));
    EXPECT_EQ(imported_state(entries)->tree().limits(),
              (Limits{2 * kMiB, 256 * kMiB, Limits{}.inodes_max, 300}));
}

}  // namespace
}  // namespace cfs::testing
