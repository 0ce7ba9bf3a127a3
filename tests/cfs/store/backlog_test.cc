// The backlog between a replica and a real database, with its file.
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "cfs/core/backlog/disk_wait.h"
#include "cfs/store/backlog_file.h"
#include "tests/cfs/random_operation.h"
#include "tests/cfs/replica.h"
#include "tests/cfs/store/sqlite_disk.h"

namespace cfs::testing::backlog_test {

using std::chrono::milliseconds;

// A daemon whose disk ends a commit only when it is told to.
struct BacklogTest : ::testing::Test {
    Directory directory;
    std::string database = directory.path() + "/cfs.db";
    std::string backups = directory.path() + "/backup";
    BacklogFile file{directory.path() + "/backlog"};
    std::unique_ptr<SqliteStore> store;
    std::optional<Backlog> backlog;
    BacklogFile::Opened opened;
    Replica files;
    totem::Instant now{std::chrono::hours(1)};
    std::shared_ptr<const Batch> committing;
    std::optional<Backlog::Result> report;
    bool early = false;  // that report
    std::uint64_t serial = 0;
    std::uint64_t synced = 0;
    bool file_has_room = true;

    void SetUp() override { start(); }
    void start(std::size_t bytes_max = kBacklogBytesMax) {
        store.reset();
        committing.reset();
        store = SqliteStore::open({database, backups}).value();
        opened = file.open(*store, backups).value();
        files.state = state_of(opened.replay.content.image);
        backlog.emplace(now, opened.replay, false, bytes_max);
        backlog->set_wait(kDiskWaitDefault);
        pass({});
    }
    void pass(milliseconds time) {
        now += time;
        while (auto action = backlog->next(now)) {
            if (const auto* commit = std::get_if<Backlog::Commit>(&*action)) {
                committing = commit->batch;
            } else if (const auto* write = std::get_if<Backlog::WriteFile>(&*action)) {
                backlog->file_written(file_has_room && file.write(*write));
            } else if (const auto* done = std::get_if<Backlog::Report>(&*action)) {
                report = done->result;
                early = done->early;
            } else if (const auto* reached = std::get_if<Synced>(&*action)) {
                synced = reached->serial;
            } else {
                file.remove();
            }
        }
        ASSERT_EQ(backlog->broken_invariant().value_or(""), "");
    }
    void add(Batch batch) {
        report.reset();
        batch.serial = ++serial;
        backlog->add(now, std::move(batch));
        pass({});
    }
    void put(const std::string& path, const std::string& text = "x") {
        files.put(path, text);
        add(files.state.take_batch());
    }
    void stall() {
        put("first");
        pass(kDiskWaitDefault);
    }
    void sync() {
        backlog->committed(now, store->commit(*std::exchange(committing, nullptr)).value());
        pass({});
    }
    void sync_all() {
        while (committing) {
            sync();
        }
    }
    void refuse() {
        committing.reset();
        backlog->committed(now, std::unexpected{StoreError{StoreErrorKind::kNoSpace, "full"}});
        pass({});
    }
    [[nodiscard]] bool reported() const { return report && report->has_value(); }
    [[nodiscard]] bool disk_has_all() const {
        return state_of(store->load()->image).digest() == files.state.digest() &&
               !fs::exists(file.path());
    }
    // Takes the state of `other`, and saves a file.
    Batch adopt(const State& other) {
        Image image = image_of(other);
        for (const EntryRef& entry : image_of(files.state).entries) {
            if (!other.tree().find(entry->inode)) {
                image.gone.push_back(entry->inode);
            }
        }
        files.state = files.state.adopt(image).value();
        Batch batch = files.state.take_batch();
        batch.aside = Aside{7, "reason", {}, {{"/gone", nullptr}}};
        return batch;
    }
};

TEST_F(BacklogTest, AQuickDiskIsWaitedFor) {
    put("a");
    pass(kDiskWaitDefault - milliseconds(1));
    EXPECT_FALSE(report);
    sync();
    EXPECT_TRUE(reported() && disk_has_all());
}

TEST_F(BacklogTest, ADiskThatIsBehindIsNotWaitedForAndTakesAllInOneCommit) {
    stall();
    for (const char* name : {"a", "b", "c"}) {
        put(name);
        EXPECT_TRUE(reported());
    }
    EXPECT_EQ(backlog->lag().changes, 8U);
    EXPECT_EQ(backlog->lag().reported_since, now - kDiskWaitDefault);
    sync();
    sync();
    EXPECT_TRUE(disk_has_all());
}

TEST_F(BacklogTest, TheReplicaLearnsWhatIsOnlyInMemoryAndWhenTheDiskHasIt) {
    stall();
    put("a");
    put("b");
    EXPECT_TRUE(early && synced == 0);
    sync();
    EXPECT_EQ(synced, 1U);
    sync();
    EXPECT_EQ(synced, 3U);
    put("c");
    sync();
    EXPECT_TRUE(reported() && !early);
    backlog->set_wait(totem::Duration{});
    put("d");
    EXPECT_TRUE(reported() && !early && !disk_has_all());
}

TEST_F(BacklogTest, WithoutAWaitABatchFollowsTheBacklogOntoTheDisk) {
    stall();
    backlog->set_wait(std::nullopt);
    put("a");
    pass(milliseconds(100'000));
    sync();
    EXPECT_FALSE(report);
    sync();
    EXPECT_TRUE(reported() && disk_has_all());
}

struct Overwriting : BacklogTest {
    void SetUp() override {
        start();
        for (const char* name : {"a", "b"}) {
            put(name, "old");
            sync();
        }
    }
    void empty(const std::string& path) {
        files.apply(Truncate{files.state.tree().resolve(path)->inode, 0});
        add(files.state.take_batch());
    }
    // How many files a power cut would leave empty.
    [[nodiscard]] std::ptrdiff_t empty_on_disk() const {
        return std::ranges::count_if(store->load()->image.entries, [](const EntryRef& entry) {
            return !entry->is_directory() && entry->content.size() == 0;
        });
    }
};

TEST_F(Overwriting, ATruncationIsReportedAtOnceAndSyncedWithItsWrite) {
    empty("a");
    EXPECT_TRUE(reported() && early);
    pass(milliseconds(999));
    EXPECT_FALSE(committing);
    put("a", "new");
    sync();
    EXPECT_TRUE(disk_has_all());
    EXPECT_EQ(synced, serial);
}

TEST_F(Overwriting, ATruncationAloneIsSyncedAfterASecond) {
    empty("a");
    EXPECT_EQ(backlog->wake_at(), now + milliseconds(1000));
    pass(milliseconds(1000));
    sync();
    EXPECT_TRUE(disk_has_all());
}

TEST_F(Overwriting, EarlierBatchesDoNotWaitWithATruncation) {
    stall();
    put("earlier");
    const std::uint64_t earlier = serial;
    empty("a");
    sync_all();
    EXPECT_EQ(synced, earlier);
    EXPECT_EQ(empty_on_disk(), 0);
}

TEST_F(Overwriting, SavesThatOverlapAreSyncedTogether) {
    empty("a");
    empty("b");
    put("a", "new");
    EXPECT_TRUE(reported() && !committing);
    put("b", "new");
    sync();
    EXPECT_TRUE(disk_has_all());
}

TEST_F(Overwriting, SavesDuringASyncNeedOnlyOneMore) {
    stall();
    for (const char* name : {"a", "b", "a"}) {
        empty(name);
        put(name, "new");
    }
    sync();
    sync();
    EXPECT_TRUE(disk_has_all());
}

TEST_F(Overwriting, FilesThatAreEmptyInTurnHoldUpTheDiskForTwoSeconds) {
    const totem::Instant began = now;
    empty("a");
    for (std::string full = "b", other = "a"; !committing; std::swap(full, other)) {
        empty(full);
        put(other, "new");
        pass(milliseconds(100));
        ASSERT_LE(now, began + milliseconds(2000));
    }
    EXPECT_EQ(now, began + milliseconds(2000));
}

TEST_F(Overwriting, AFullRunOrAStopHoldsNothingBack) {
    empty("a");
    file_has_room = false;
    put("b", "new");
    sync_all();
    EXPECT_TRUE(reported() && disk_has_all());
    file_has_room = true;
    pass(milliseconds(1000));
    empty("b");
    backlog->set_wait(std::nullopt);
    pass({});
    sync();
    EXPECT_TRUE(disk_has_all());
}

TEST_F(Overwriting, NothingIsHeldBackWhileAMemberSyncsTruncations) {
    empty("a");
    ASSERT_FALSE(committing);
    backlog->set_wait(kDiskWaitDefault, true);
    pass({});
    sync();
    EXPECT_TRUE(disk_has_all());
    empty("b");
    EXPECT_TRUE(!report && committing);
}

TEST_F(Overwriting, WithALongWaitATruncationWaitsForTheDisk) {
    backlog->set_wait(std::chrono::hours(24));
    empty("a");
    EXPECT_TRUE(!report && committing);
}

TEST_F(BacklogTest, AWaitOfZeroSyncsOnceASecond) {
    backlog->set_wait(milliseconds(0));
    put("a");
    sync();
    put("b");
    EXPECT_TRUE(reported() && !committing);
    EXPECT_EQ(backlog->wake_at(), now + milliseconds(1000));
}

TEST_F(BacklogTest, AFullDiskEndsEarlyReportsAndLosesNothing) {
    stall();
    refuse();
    EXPECT_EQ(backlog->wake_at(), now + milliseconds(1000));
    add({});
    pass(milliseconds(5000));
    EXPECT_FALSE(report);
    refuse();
    EXPECT_EQ(report.value().error().kind, StoreErrorKind::kNoSpace);
    add({});
    sync();
    pass(milliseconds(5000));
    EXPECT_FALSE(report);
    sync();
    EXPECT_TRUE(reported() && disk_has_all());
}

TEST_F(BacklogTest, ABatchThatTheFileCannotTakeWaitsForTheDisk) {
    start(10'000);
    stall();
    put("large", std::string(10'000, 'x'));
    EXPECT_FALSE(report);
    sync_all();
    file_has_room = false;
    stall();
    EXPECT_FALSE(report);
    sync_all();
    EXPECT_TRUE(reported() && disk_has_all());
}

TEST_F(BacklogTest, AFileThatWasAtItsLimitIsUsedInTheNextStall) {
    start(10'000);
    put("large", std::string(10'000, 'x'));
    pass(kDiskWaitDefault);
    ASSERT_FALSE(report);
    sync_all();
    stall();
    EXPECT_TRUE(reported());
}

TEST_F(BacklogTest, AFileThatHasRoomAgainIsUsedWhileTheDiskStillStalls) {
    file_has_room = false;
    stall();
    file_has_room = true;
    pass(milliseconds(1000));
    EXPECT_TRUE(reported());
}

// The daemon may have died between the write to the database and its sync.
TEST_F(BacklogTest, AFileThatTheDatabaseAlreadyHasGoesAfterTheNextCommit) {
    stall();
    ASSERT_TRUE(store->commit(*committing));
    start();
    EXPECT_TRUE(fs::exists(file.path()));
    sync_all();
    EXPECT_TRUE(files.has("first") && disk_has_all());
}

TEST_F(BacklogTest, ABatchThatSkipsRecordsBreaksAnInvariantAndIsStillCommitted) {
    put("stored");
    sync();
    files.put("skipped", "x");
    static_cast<void>(files.state.take_batch());
    files.put("next", "x");
    backlog->add(now, files.state.take_batch());
    EXPECT_TRUE(std::holds_alternative<Backlog::Commit>(backlog->next(now).value()));
    EXPECT_TRUE(backlog->broken_invariant().value_or("").starts_with(
        "a batch does not follow the last record on the disk (reported_index=2 "));
}

TEST_F(BacklogTest, TheFileIsCompacted) {
    stall();
    for (int i = 0; i < 300; ++i) {
        put("status", std::string(20'000, 'x') + std::to_string(i));
    }
    EXPECT_LE(fs::file_size(file.path()), 1U << 20U);
    start();
    EXPECT_TRUE(files.text("status").ends_with("x299"));
}

TEST_F(BacklogTest, ATornEndIsDropped) {
    stall();
    const auto whole = fs::file_size(file.path());
    put("torn");
    for (auto size = fs::file_size(file.path()) - 1; size > whole; --size) {
        fs::resize_file(file.path(), size);
        EXPECT_EQ(file.open(*store, backups)->replay.content.image.records.size(), 2U);
    }
    start();
    put("later");
    pass(kDiskWaitDefault);
    start();
    EXPECT_EQ(files.list(""), (std::vector<std::string>{"first", "later"}));
}

TEST_F(BacklogTest, ADamagedFileOrALaterFormatIsSaved) {
    for (const int offset : {4, 10, 200}) {
        stall();
        std::fstream(file.path(), std::ios::in | std::ios::out).seekp(offset).put('\x7F');
        start();
        EXPECT_FALSE(files.has("first") || fs::exists(file.path()));
        EXPECT_TRUE(fs::exists(opened.warning.substr(opened.warning.find(backups))));
    }
}

TEST_F(BacklogTest, AFileOfAnotherDatabaseBecomesSavedChanges) {
    put("stored");
    sync();
    files.mkdirs("a/b");
    stall();
    put("a/b/late", "text");
    store.reset();
    fs::remove(database);
    start();
    EXPECT_NE(opened.warning, "");
    sync_all();
    EXPECT_TRUE(files.list("").empty() && disk_has_all());
    const AsideEntry saved = store->read_aside(1)->entries.back();
    EXPECT_EQ(saved.path + ' ' + text_of(saved.entry->content), "/a/b/late text");
}

TEST_F(BacklogTest, AFileOfFormat1IsStored) {
    const fs::path fixture = QUORATE_SOURCE_DIR "/tests/data/backlog1";
    store.reset();
    fs::copy_file(fixture / "cfs.db", database, fs::copy_options::overwrite_existing);
    fs::copy_file(fixture / "cfsd.backlog", file.path());
    start();
    EXPECT_TRUE(file.flush(opened.replay, *store));
    EXPECT_TRUE(disk_has_all());
    EXPECT_EQ(files.text("nodes/node1/qemu-server/100.conf"), "late");
    EXPECT_EQ(files.text("moved"), "x\n" + std::string(39998, '\0'));
}

TEST_F(BacklogTest, NoCrashLosesWhatWasReported) {
    frames::Random random(5);
    State earlier;
    std::size_t adoptions = 0;
    for (int step = 0; step < 1500; ++step) {
        const bool adopts = random.below(30) == 0;
        if (!adopts) {
            one_operation(files, random);
        }
        Batch batch = adopts ? adopt(earlier) : files.state.take_batch();
        batch.promise = Promise{++files.epoch, bytes_of("record")};
        adoptions += adopts ? 1 : 0;
        add(std::move(batch));
        random.below(6) == 0 ? sync() : void();
        pass(kDiskWaitDefault);
        if (random.below(12) != 0) {
            continue;
        }
        if (committing && random.below(2) == 0) {
            static_cast<void>(store->commit(*committing).value());
        }
        earlier = state_of(image_of(files.state));
        start();
        ASSERT_EQ(files.state.digest(), earlier.digest()) << step;
        ASSERT_EQ(opened.replay.content.promise.epoch, files.epoch) << step;
    }
    sync_all();
    EXPECT_TRUE(disk_has_all());
    EXPECT_EQ(store->asides()->size(), adoptions);
}

}  // namespace cfs::testing::backlog_test
