// The store on sqlite: the contract on a disk that loses and tears, what it refuses to touch, what
// it does when the disk fails, and what it costs.
#include "cfs/store/sqlite_store.h"

#include <cstring>
#include <filesystem>
#include <fstream>
#include <string>
#include <sys/stat.h>
#include <utility>

#include <gtest/gtest.h>
#include <sqlite3.h>

#include "cfs/store/backups.h"
#include "tests/cfs/replica.h"
#include "tests/cfs/store/sqlite_disk.h"

namespace cfs::testing {
namespace {

std::unique_ptr<Disk> make_sqlite_disk() { return std::make_unique<SqliteDisk>(); }

INSTANTIATE_TEST_SUITE_P(Sqlite, StoreContract, ::testing::Values(&make_sqlite_disk));

// ---- planted: synchronous=NORMAL ----------------------------------------------------------------

// Lets no connection have another level than NORMAL, as if the store had asked for that.
int only_normal(sqlite3* database, char** /*error*/, const sqlite3_api_routines* /*api*/) {
    sqlite3_exec(database, "PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = NORMAL", nullptr,
                 nullptr, nullptr);
    return sqlite3_set_authorizer(
        database,
        [](void*, int action, const char* name, const char*, const char*, const char*) {
            const bool level =
                action == SQLITE_PRAGMA && name != nullptr && std::strcmp(name, "synchronous") == 0;
            return level ? SQLITE_IGNORE : SQLITE_OK;
        },
        nullptr);
}

TEST(SqliteStore, SynchronousNormalIsCaught) {
    const auto plant = reinterpret_cast<void (*)()>(only_normal);
    sqlite3_auto_extension(plant);
    SqliteDisk disk;
    const std::string verdict = check_power_cuts(disk, 1);
    sqlite3_cancel_auto_extension(plant);
    EXPECT_NE(verdict.find("lost what was durable"), std::string::npos) << verdict;
}

// ---- what it opens and what it leaves alone -----------------------------------------------------

std::string bytes_in(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

class Opening : public ::testing::Test {
  protected:
    std::string path() const { return directory_.path() + "/config.db"; }
    std::string backups() const { return directory_.path() + "/backup"; }
    auto open() const { return SqliteStore::open({path(), backups()}); }
    // Must be refused so, naming the file, and be the same bytes afterwards.
    void refused(StoreErrorKind kind) const {
        const std::string before = bytes_in(path());
        const auto store = open();
        ASSERT_FALSE(store.has_value());
        EXPECT_EQ(store.error().kind, kind) << store.error().text;
        EXPECT_NE(store.error().text.find(path()), std::string::npos) << store.error().text;
        EXPECT_EQ(bytes_in(path()), before);
        EXPECT_EQ(std::distance(fs::directory_iterator(directory_.path()), {}), 1);
    }
    void sql(const char* text) const {
        sqlite3* database = nullptr;
        sqlite3_open(path().c_str(), &database);
        // The recording layer has no shared memory.
        sqlite3_exec(database, "PRAGMA locking_mode = EXCLUSIVE", nullptr, nullptr, nullptr);
        ASSERT_EQ(sqlite3_exec(database, text, nullptr, nullptr, nullptr), SQLITE_OK)
            << sqlite3_errmsg(database);
        sqlite3_close(database);
    }
    // A database of ours with something in it.
    void fill() const {
        auto store = open();
        Replica replica;
        replica.put("f", std::string(20000, 'x'));
        ASSERT_TRUE((*store)->commit(replica.state.take_batch()).has_value());
    }

  private:
    Directory directory_;
};

TEST_F(Opening, ANewDatabaseIsForItsOwnerOnly) {
    ASSERT_TRUE(open().has_value());
    struct stat info {};
    ASSERT_EQ(::stat(path().c_str(), &info), 0);
    EXPECT_EQ(info.st_mode & 0777U, 0600U);
}

TEST_F(Opening, AnotherProgramsDatabaseIsNotTouched) {
    sql("CREATE TABLE tree (inode INTEGER PRIMARY KEY); PRAGMA journal_mode = WAL");
    refused(StoreErrorKind::kNotOurs);
}

TEST_F(Opening, WhatIsNoDatabaseIsNotTouched) {
    std::ofstream(path()) << "hello";
    refused(StoreErrorKind::kNotOurs);
}

TEST_F(Opening, AnEmptyFileIsNotTouched) {
    std::ofstream(path()).close();
    refused(StoreErrorKind::kNotOurs);
}

TEST_F(Opening, ALaterFormatIsNotTouched) {
    fill();
    sql("PRAGMA user_version = 5");
    refused(StoreErrorKind::kNewer);
}

TEST_F(Opening, OneProcessAtATime) {
    const auto store = open();
    ASSERT_TRUE(store.has_value());
    const auto second = open();
    ASSERT_FALSE(second.has_value());
    EXPECT_EQ(second.error().kind, StoreErrorKind::kInUse) << second.error().text;
}

TEST_F(Opening, ALogWithoutItsDatabaseIsNotMixedIntoANewOne) {
    std::ofstream(path() + "-wal") << "left over";
    const auto store = open();
    ASSERT_FALSE(store.has_value());
    EXPECT_EQ(store.error().kind, StoreErrorKind::kDamaged);
    EXPECT_FALSE(fs::exists(path()));
}

TEST_F(Opening, AHalfMadeDatabaseIsMadeAnew) {
    std::ofstream(path() + ".new") << "half";
    EXPECT_TRUE(open().has_value());
    EXPECT_FALSE(fs::exists(path() + ".new"));
}

TEST_F(Opening, ChangedRowsAreNoticed) {
    for (const char* change :
         {"UPDATE entry SET mtime = mtime + 1", "UPDATE block SET data = x'41' WHERE id % 2 = 0",
          "DELETE FROM block", "UPDATE entry SET size = 5", "UPDATE record SET number = number + 9",
          "DELETE FROM entry", "UPDATE record SET root_version = root_version + 1",
          "INSERT INTO limits VALUES (1, 1, 1, 1, 0)"}) {
        fs::remove(path());
        fill();
        sql(change);
        const auto store = open();
        ASSERT_FALSE(store.has_value()) << change;
        EXPECT_EQ(store.error().kind, StoreErrorKind::kDamaged) << store.error().text;
        EXPECT_NE(store.error().text.find(path()), std::string::npos);
    }
}

// Whatever bit flips, what is served is what was stored, or nothing is (properties.md S10).
TEST_F(Opening, FlippedBitsAreNoticed) {
    fill();
    const std::string good = bytes_in(path());
    const Digest before = state_of((*open())->load()->image).digest();
    std::size_t noticed = 0;
    for (std::size_t at = 100; at < good.size(); at += 37) {
        std::string bad = good;
        bad[at] = static_cast<char>(bad[at] ^ 0x10);
        fs::remove(path() + "-wal");
        std::ofstream(path(), std::ios::binary) << bad;
        auto store = open();
        if (!store) {
            ++noticed;
            continue;
        }
        const auto state = load((*store)->load()->image);
        ASSERT_TRUE(state.has_value());
        EXPECT_EQ(state->digest(), before) << "byte " << at;
    }
    EXPECT_GT(noticed, good.size() / 37 / 2);
}

TEST_F(Opening, BackupsAreWholeAndForTheirOwnerOnly) {
    fill();
    auto store = open();
    const auto first = (*store)->backup();
    const auto second = (*store)->backup();
    ASSERT_TRUE(first.has_value() && second.has_value());
    EXPECT_NE(*first, *second);
    struct stat info {};
    ASSERT_EQ(::stat(first->c_str(), &info), 0);
    EXPECT_EQ(info.st_mode & 0777U, 0600U);
    ASSERT_EQ(::stat(backups().c_str(), &info), 0);
    EXPECT_EQ(info.st_mode & 0777U, 0700U);
    const auto copy = SqliteStore::open({*first, backups()});
    ASSERT_TRUE(copy.has_value()) << copy.error().text;
    EXPECT_EQ(load((*copy)->load()->image)->digest(), load((*store)->load()->image)->digest());
}

TEST_F(Opening, TheDatabaseIsCopiedOnlyIfTheLossIsUnknown) {
    Replica mine;
    mine.put("f", "old");
    Replica others;
    others.state = state_of(image_of(mine.state));
    others.life = Life{99};
    auto store = open();
    ASSERT_TRUE((*store)->commit(mine.state.take_batch()).has_value());
    const auto adopt = [&](std::optional<Aside> saved) {
        auto adopted = mine.state.adopt(image_of(others.state));
        Batch batch = adopted->take_batch();
        batch.aside = std::move(saved);
        const auto committed = (*store)->commit(batch);
        mine.state = std::move(*adopted);
        return committed ? committed->backup : committed.error().text;
    };
    others.unlink("missing");
    EXPECT_EQ(adopt({}), "");
    others.put("f", "one write behind");
    EXPECT_EQ(adopt({}), "");
    others.put("f", "diverged");
    EXPECT_EQ(adopt(Aside{1, "diverged", {}, {{"/f", mine.entry("f")}}}), "");
    EXPECT_FALSE(fs::exists(backups()));
    others.put("f", "after a long absence");
    EXPECT_TRUE(fs::exists(adopt(Aside{})));
}

TEST_F(Opening, BackupsDoNotFillTheDisk) {
    fill();
    auto store = open();
    // Under a name that none of this second takes again.
    const std::string first = backups() + "/config.db.20200101T000000Z";
    fs::rename(*(*store)->backup(), first);
    const auto yesterday = fs::file_time_type::clock::now() - std::chrono::hours(24);
    const std::vector<std::string> others{"/config.db.20200101T000000Z.mine",
                                          "/other.db.20200101T000000Z", "/config.db.2020"};
    for (const std::string& other : others) {
        std::ofstream(backups() + other) << "not ours";
        fs::last_write_time(backups() + other, yesterday);
    }
    fs::last_write_time(first, yesterday);
    std::string last;
    for (int i = 0; i < 12; ++i) {
        last = *(*store)->backup();
    }
    EXPECT_EQ(std::distance(fs::directory_iterator(backups()), {}),
              static_cast<std::ptrdiff_t>(kBackupsKept + others.size()));
    EXPECT_FALSE(fs::exists(first));
    EXPECT_TRUE(fs::exists(last));
    for (const std::string& other : others) {
        EXPECT_TRUE(fs::exists(backups() + other)) << other;
    }
}

// ---- a disk that fails --------------------------------------------------------------------------

TEST(SqliteStore, AFullDiskRefusesTheBatchAndNothingElse) {
    SqliteDisk disk;
    auto store = disk.open();
    Replica replica;
    replica.put("f", "small");
    ASSERT_TRUE((*store)->commit(replica.state.take_batch()).has_value());
    const Digest before = replica.state.digest();
    disk.recorder().disk_full = true;
    replica.put("f", std::string(100000, 'x'));
    const Batch batch = replica.state.take_batch();
    const auto refused = (*store)->commit(batch);
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().kind, StoreErrorKind::kNoSpace) << refused.error().text;
    EXPECT_EQ(load((*store)->load()->image)->digest(), before);
    disk.recorder().disk_full = false;
    ASSERT_TRUE((*store)->commit(batch).has_value());
    EXPECT_EQ(load((*store)->load()->image)->digest(), replica.state.digest());
}

// After a failed sync nobody knows what is on the disk, whatever the next sync says.
TEST(SqliteStore, AFailedSyncEndsIt) {
    SqliteDisk disk;
    auto store = disk.open();
    Replica replica;
    replica.create("f");
    disk.recorder().syncs_fail = true;
    const auto failed = (*store)->commit(replica.state.take_batch());
    ASSERT_FALSE(failed.has_value());
    EXPECT_EQ(failed.error().kind, StoreErrorKind::kFailed);
    disk.recorder().syncs_fail = false;
    replica.create("g");
    EXPECT_FALSE((*store)->commit(replica.state.take_batch()).has_value());
}

Digest digest_on(Disk& disk) {
    auto store = disk.open();
    EXPECT_TRUE(store.has_value()) << store.error().text;
    return store ? load((*store)->load()->image)->digest() : Digest{};
}

// What the system read back for us was perhaps never on the disk: whoever promises it to others
// must have seen to that first. The power may fail at any time while it does.
TEST(SqliteStore, WhatIsLoadedIsDurable) {
    SqliteDisk disk;
    auto store = disk.open();
    Replica replica;
    replica.put("f", std::string(5000, 'x'));
    ASSERT_TRUE((*store)->commit(replica.state.take_batch()).has_value());
    const Digest before = replica.state.digest();
    replica.put("g", std::string(300000, 'y'));
    disk.recorder().syncs_fail = true;
    ASSERT_FALSE((*store)->commit(replica.state.take_batch()).has_value());
    const auto killed = disk.after_kill();
    auto next = killed->open();
    ASSERT_TRUE(next.has_value()) << next.error().text;
    const Digest served = load((*next)->load()->image)->digest();
    EXPECT_EQ(served, replica.state.digest()) << "else this shows nothing";
    EXPECT_EQ(digest_on(*killed->after_power_cut(killed->moments(), 0)), served);
    for (std::size_t moment = 0; moment < killed->moments(); ++moment) {
        for (std::uint64_t chance = 0; chance < 4; ++chance) {
            const Digest found = digest_on(*killed->after_power_cut(moment, chance));
            EXPECT_TRUE(found == before || found == served) << moment << ' ' << chance;
        }
    }
}

TEST(SqliteStore, ALogThatCannotBeSyncedIsNotServed) {
    SqliteDisk disk;
    auto store = disk.open();
    Replica replica;
    replica.create("f");
    ASSERT_TRUE((*store)->commit(replica.state.take_batch()).has_value());
    const auto killed = disk.after_kill();
    killed->recorder().syncs_fail = true;
    const auto next = killed->open();
    ASSERT_FALSE(next.has_value());
    EXPECT_EQ(next.error().kind, StoreErrorKind::kFailed);
    EXPECT_NE(next.error().text.find("config.db-wal"), std::string::npos) << next.error().text;
}

TEST(SqliteStore, AFullCopyOnWriteDiskIsReadUntilThereIsRoom) {
    SqliteDisk disk;
    auto store = disk.open();
    Replica replica;
    replica.put("f", "before");
    ASSERT_TRUE((*store)->commit(replica.state.take_batch()).has_value());
    const Digest before = replica.state.digest();
    const auto killed = disk.after_kill();
    killed->recorder().disk_full = killed->recorder().copy_on_write = true;
    auto next = killed->open();
    ASSERT_TRUE(next.has_value()) << next.error().text;
    replica.put("g", "after");
    const Batch batch = replica.state.take_batch();
    const auto refused = (*next)->commit(batch);
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().kind, StoreErrorKind::kNoSpace) << refused.error().text;
    EXPECT_EQ(load((*next)->load()->image)->digest(), before);
    killed->recorder().disk_full = false;
    ASSERT_TRUE((*next)->commit(batch).has_value());
    EXPECT_EQ(digest_on(*killed->after_power_cut(killed->moments(), 0)), replica.state.digest());
}

// ---- what it costs ------------------------------------------------------------------------------

struct Cost {
    double bytes = 0;  // written to files, per replace
    double syncs = 0;
};

// 16 writers replace a file of 4 KiB each, again and again: temp file, write, rename.
Cost cost_of_replaces(std::size_t per_batch) {
    constexpr std::size_t kWriters = 16;
    constexpr std::size_t kRounds = 100;
    SqliteDisk disk;
    auto store = disk.open();
    Replica replica;
    const auto commit = [&] {
        EXPECT_TRUE((*store)->commit(replica.state.take_batch()).has_value());
    };
    const auto step = [&](auto perform) {
        for (std::size_t writer = 0; writer < kWriters; ++writer) {
            perform(std::to_string(writer));
            if ((writer + 1) % per_batch == 0) {
                commit();
            }
        }
    };
    std::uint64_t bytes = 0;
    std::uint64_t syncs = 0;
    for (std::size_t round = 0; round <= kRounds; ++round) {
        if (round == 1) {  // the first makes the files
            bytes = disk.recorder().bytes_written();
            syncs = disk.recorder().syncs();
        }
        const std::string text(4096, static_cast<char>('a' + round % 26));
        step([&](const std::string& name) { replica.create(name + ".tmp"); });
        step([&](const std::string& name) { replica.write(name + ".tmp", text); });
        step([&](const std::string& name) { replica.rename(name + ".tmp", name); });
    }
    store->reset();
    const double replaces = kWriters * kRounds;
    return {static_cast<double>(disk.recorder().bytes_written() - bytes) / replaces,
            static_cast<double>(disk.recorder().syncs() - syncs) / replaces};
}

TEST(SqliteStore, ASmallChangeWritesOnePage) {
    SqliteDisk disk;
    auto store = disk.open();
    Replica replica;
    replica.mkdirs("nodes/pve1");
    constexpr std::uint64_t kCommits = 1500;
    for (std::uint64_t i = 0; i < kCommits; ++i) {
        const std::string temporary = "nodes/pve1/lrm_status.tmp.1234";
        i % 3 == 0   ? replica.create(temporary)
        : i % 3 == 1 ? replica.write(temporary, std::string(85, 'x'))
                     : replica.rename(temporary, "nodes/pve1/lrm_status");
        ASSERT_TRUE((*store)->commit(replica.state.take_batch()));
    }
    EXPECT_LT(disk.recorder().bytes_written() / kCommits, 1600U);
}

// From before the journal begins, over its move into the tables, until it is dropped at closing.
TEST(SqliteStore, TheJournalSurvivesAPowerCutAtAnyMoment) {
    SqliteDisk disk;
    auto store = disk.open();
    Replica replica;
    std::vector<Digest> states{replica.state.digest()};
    std::vector<std::size_t> ends;
    for (std::size_t i = 0; i < 9; ++i) {
        replica.put("f" + std::to_string(i % 2), std::string(i == 5 ? 2000 : i + 1, 'x'));
        ASSERT_TRUE((*store)->commit(replica.state.take_batch()));
        states.push_back(replica.state.digest());
        ends.push_back(disk.moments());
    }
    store->reset();
    for (std::size_t moment = 0; moment <= disk.moments(); ++moment) {
        const auto durable =
            states.begin() + (std::ranges::upper_bound(ends, moment) - ends.begin());
        for (std::uint64_t chance = 0; chance < 4; ++chance) {
            const Digest found = digest_on(*disk.after_power_cut(moment, chance));
            EXPECT_EQ(std::count(durable, states.end(), found), 1) << moment << ' ' << chance;
        }
    }
}

TEST(SqliteStore, AReplaceOf4KiBWritesLessThan24KB) {
    const Cost alone = cost_of_replaces(1);
    const Cost together = cost_of_replaces(16);
    RecordProperty("bytes_one_operation_per_batch", static_cast<int>(alone.bytes));
    RecordProperty("bytes_16_operations_per_batch", static_cast<int>(together.bytes));
    std::cout << "bytes per replace: " << alone.bytes << " with a batch per operation, "
              << together.bytes << " with 16 operations per batch; syncs " << alone.syncs << ", "
              << together.syncs << '\n';
    EXPECT_LT(alone.bytes, 24000);
    EXPECT_LT(together.bytes, 24000);
    EXPECT_LT(together.syncs, 3.0 / 16 + 0.02);
}

}  // namespace
}  // namespace cfs::testing
