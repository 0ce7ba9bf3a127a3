// Importing and exporting pmxcfs's config.db, and backups, which have its format.
#include <set>

#include "cfs/backup/pmxcfs_writer.h"
#include "cfs/backup/tree_stream.h"
#include "tests/cfs/daemon/taking_over.h"

namespace cfs::takeover_test {
namespace {

TEST_F(TakingOver, ImportsOnceAndLeavesTheDatabaseUntouched) {
    const Listing before = bytes_of_config_db();
    const Takeover first = take_over(line());
    ASSERT_EQ(first.notices.size(), 1U) << first.refusal;
    EXPECT_PRED2(mentions, first.notices.front(), "config.db: 8 files and directories");
    EXPECT_EQ(serve(), original());
    EXPECT_TRUE(take_over(line()).notices.empty());
    fs::remove(path("cfs.db"));
    EXPECT_PRED2(mentions, take_over(line()).warnings.at(0), "not imported a second time");
    EXPECT_EQ(serve().size(), 1U);
    EXPECT_EQ(bytes_of_config_db(), before);
}

TEST_F(TakingOver, ReadsTheLogOfAKilledPmxcfs) {
    pmxcfs(kChange, true);
    const Listing before = bytes_of_config_db();
    ASSERT_EQ(before.size(), 3U);
    EXPECT_EQ(serve()["/storage.cfg"], "v31 w0 t500 new");
    EXPECT_EQ(bytes_of_config_db(), before);
    pmxcfs("SELECT count(*) FROM tree");  // moves the log into the database, and changes no file
    EXPECT_EQ(refusal(), "");
}

TEST_F(TakingOver, NeverImportsOverADatabaseUnlessAsked) {
    fs::rename(path("config.db"), path("later.db"));
    const Listing own = serve([](testing::Replica& replica) { replica.put("own", "x"); });
    fs::rename(path("later.db"), path("config.db"));
    run_and_stop();
    EXPECT_PRED2(mentions, take_over(line()).warnings.at(0), "is not imported, because");
    EXPECT_EQ(serve(), own);
    {
        const auto running = SqliteStore::open({path("cfs.db"), path("backup")});
        EXPECT_PRED2(mentions, option("import"), "1 cfsd: cfsd runs on this database");
        EXPECT_PRED2(mentions, option("config.db"), "1 cfsd: cfsd runs on this database");
    }
    EXPECT_PRED2(mentions, option("import"), path("backup/cfs.db.replaced."));
    EXPECT_EQ(serve(), original());
}

TEST_F(TakingOver, AChangeByPmxcfsIsImportedUnlessIgnored) {
    serve();
    pmxcfs(kChange, true);
    EXPECT_EQ(option("ignore").front(), '0');
    EXPECT_EQ(serve(), original());
    EXPECT_EQ(option("config.db").front(), '0');
    EXPECT_EQ(serve(), original());
    pmxcfs(kChange);
    const Listing newer = bytes_of_config_db();
    EXPECT_PRED2(mentions, option("config.db"), "1 cfsd: nothing was exported: ");
    EXPECT_EQ(bytes_of_config_db(), newer);
    EXPECT_EQ(serve()["/storage.cfg"], "v31 w0 t500 new");
}

TEST_F(TakingOver, RefusesWhilePmxcfsRunsAndThenKeepsItOut) {
    const totem::net::FileDescriptor lock(::creat(path(".pmxcfs.lockfile").c_str(), 0600));
    ASSERT_EQ(::flock(lock.get(), LOCK_EX), 0);
    EXPECT_PRED2(mentions, refusal(), "pmxcfs is running");
    EXPECT_PRED2(mentions, option("import"), "pmxcfs is running");
    EXPECT_FALSE(fs::exists(path("cfs.db")));
    ::flock(lock.get(), LOCK_UN);
    const Takeover running = take_over(line());
    EXPECT_EQ(running.refusal, "");
    EXPECT_NE(::flock(lock.get(), LOCK_EX | LOCK_NB), 0);
}

TEST_F(TakingOver, NamesTheDamagedRow) {
    const Listing damages{
        {"UPDATE tree SET name = NULL WHERE inode = 4", R"(inode 4 (""): it has no name)"},
        {"UPDATE tree SET name = 'a/b' WHERE inode = 4", R"(inode 4 ("a/b"): a name has)"},
        {"UPDATE tree SET type = 10 WHERE inode = 4", R"(inode 4 ("empty"): its type is 10)"},
        {"UPDATE tree SET mtime = 'x' WHERE inode = 4", R"(inode 4 ("empty"): its inode, parent)"},
        {"UPDATE tree SET inode = -4 WHERE inode = 4", R"(inode -4 ("empty"): its inode, parent)"},
        {"UPDATE tree SET data = x'01' WHERE inode = 11", R"(inode 11 ("a"): it is a directory)"},
        {"UPDATE tree SET parent = 2 WHERE inode = 14",
         "\\x0a\"): its parent 2 is not a directory"},
        {"DELETE FROM tree WHERE inode = 12", R"(inode 9 ("100.conf"): its parent 12 is missing)"},
        {"UPDATE tree SET name = 'empty' WHERE inode = 2", "twice, also in the row with inode 2"},
        {"UPDATE tree SET parent = 12 WHERE inode = 10",
         R"(10 ("nodes"): its parents do not lead)"},
        {"UPDATE tree SET name = 'x' WHERE inode = 0", R"(inode 0 ("x"): its name must be)"},
        {"DELETE FROM tree WHERE inode = 0", R"(inode 0 ("__version__") is missing)"},
        {"UPDATE tree SET parent = 13, name = '100.conf' WHERE inode = 4",
         "a second configuration, in the row with inode 4"},
        {"DROP TABLE tree", "it has no table 'tree'"}};
    for (const auto& [sql, named] : damages) {
        reset();
        pmxcfs(sql);
        EXPECT_PRED2(mentions, refusal(), named);
        EXPECT_FALSE(fs::exists(path("cfs.db"))) << sql;
    }
    for (const std::uintmax_t size : {5000U, 4096U, 50U, 0U}) {
        reset();
        fs::resize_file(path("config.db"), size);
        EXPECT_PRED2(mentions, refusal(), "Nothing was imported") << size;
    }
    EXPECT_EQ(option("ignore").front(), '0');
    EXPECT_EQ(serve().size(), 1U);
}

TEST_F(TakingOver, RenamesWhatAVirtualFileWouldHide) {
    pmxcfs("UPDATE tree SET name = '.status' WHERE inode = 4");
    EXPECT_PRED2(mentions, take_over(line()).warnings.at(0), "is now called /.status.imported");
    EXPECT_EQ(serve()["/.status.imported"], original()["/empty"]);
}

using Paths = std::set<std::string>;

Paths chmod_warnings(const std::string& said) {
    Paths paths;
    std::istringstream lines(said);
    for (std::string text; std::getline(lines, text);) {
        if (const auto start = text.find('"') + 1; mentions(text, "www-data")) {
            paths.insert(text.substr(start, text.rfind('"') - start));
        }
    }
    return paths;
}

TEST_F(TakingOver, AnExportWarnsOfAChmodOnlyWhereAccessChanges) {
    serve([](testing::Replica& replica) {
        replica.mkdirs("priv");
        replica.mkdirs("own");
        for (const char* file : {"user.cfg", "priv/key", "own/a", "nodes/a/notes"}) {
            replica.put(file, "x");
        }
        for (const char* name : {"user.cfg", "priv", "priv/key", "own", "own/a", "nodes",
                                 "nodes/a/qemu-server/100.conf"}) {
            replica.apply(SetOwnerOnly{replica.inode(name), true});
        }
    });
    EXPECT_EQ(chmod_warnings(option("plain.db")), (Paths{"/nodes", "/own", "/user.cfg"}));
    fs::create_directories(path("usr/bin"));
    std::ofstream(path("usr/bin/pmxcfs.distrib")).close();
    EXPECT_EQ(chmod_warnings(option("proxmox.db")), (Paths{"/nodes/a/notes", "/own"}));
}

TEST_F(TakingOver, ExportAndImportGiveTheSameTree) {
    const Listing changed = serve([](testing::Replica& replica) {
        replica.mkdirs("new/deep");
        replica.put("new/deep/secret", std::string(40000, 's'));
        replica.apply(SetOwnerOnly{replica.inode("new/deep/secret"), true});
        replica.rename("empty", "new/empty");
        replica.apply(SetLimits{{.file_bytes_max = 2000000}});
        replica.truncate("storage.cfg", 1048577);
    });
    const std::string said = option("elsewhere.db");
    EXPECT_PRED2(mentions, said, R"("/new/deep/secret": pmxcfs does not keep its chmod)");
    EXPECT_PRED2(mentions, said, R"("/storage.cfg": it has 1048577 bytes)");
    EXPECT_EQ(fs::status(path("elsewhere.db")).permissions(), fs::perms{0600});
    EXPECT_PRED2(mentions, option("elsewhere.db"), "exists: name a new file");
    fs::rename(path("elsewhere.db"), path("config.db"));
    EXPECT_EQ(refusal(), "");
    // pmxcfs takes the next version as the next inode.
    const auto read = read_pmxcfs_database(path("config.db"));
    const TreeView& tree = read->state.tree();
    EXPECT_LE(raw(tree.inode_at(tree.summary().inodes - 1)), tree.version());
    EXPECT_EQ(option("import").front(), '0');
    EXPECT_TRUE(serve() == changed);
}

TEST_F(TakingOver, AKilledImportIsRepeated) {
    kill_everywhere([] {}, [&] { static_cast<void>(refusal()); },
                    [&] {
                        EXPECT_EQ(serve(), original());
                        EXPECT_TRUE(take_over(line()).warnings.empty());
                    });
}

TEST_F(TakingOver, AKilledSecondImportIsRepeated) {
    const auto prepare = [&] {
        serve();
        pmxcfs(kChange);
    };
    kill_everywhere(
        prepare, [&] { static_cast<void>(option("import")); },
        [&] { EXPECT_EQ(serve()["/storage.cfg"], "v31 w0 t500 new"); });
}

TEST_F(TakingOver, AKilledExportIsRepeated) {
    Listing changed;
    const auto prepare = [&] {
        pmxcfs(kChange, true);
        changed = serve([](testing::Replica& replica) { replica.put("new", "x"); });
    };
    kill_everywhere(
        prepare, [&] { static_cast<void>(option("config.db")); },
        [&] {
            EXPECT_EQ(serve(), changed);
            EXPECT_EQ(option("config.db").front(), '0');
            EXPECT_EQ(listing_of(read_pmxcfs_database(path("config.db"))->state.tree()), changed);
        });
}

TEST_F(TakingOver, ABackupIsOfOneInstantAndHasAChecksum) {
    testing::Replica replica;
    replica.put("large", std::string(100000, 'l'));
    replica.put("small", "before");
    const Listing before = listing_of(replica.state.tree());
    TreeStream stream(std::make_shared<const TreeView>(replica.state.snapshot()));
    std::string bytes = stream.read(7);
    replica.put("small", "after!");
    while (!stream.at_end()) {
        bytes += stream.read(1000);
    }
    EXPECT_FALSE(decode_tree_stream(bytes.substr(0, bytes.size() - 1)));
    const auto fetched = decode_tree_stream(bytes);
    ASSERT_TRUE(fetched);
    DatabaseDraft draft(path("config.db"));
    ASSERT_TRUE(draft.write(fetched->tree(), DatabaseDraft::Purpose::kBackup));
    EXPECT_FALSE(draft.publish(false)) << "the file exists";
    ASSERT_TRUE(draft.publish(true));
    const auto backup = read_pmxcfs_database(path("config.db"));
    EXPECT_TRUE(listing_of(backup->state.tree()) == before);
    EXPECT_FALSE(backup->checksum_failed);
    pmxcfs("UPDATE tree SET data = 'bEfore' WHERE name = 'small'");
    EXPECT_TRUE(read_pmxcfs_database(path("config.db"))->checksum_failed);
}

}  // namespace
}  // namespace cfs::takeover_test
