// Damage to the database's files, under an open store and between two runs.
#include "cfs/store/repairing_store.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "cfs/core/replica/promise_record.h"
#include "cfs/store/replacement.h"
#include "tests/cfs/random_operation.h"

namespace cfs::testing {
namespace {

namespace fs = std::filesystem;

class Repairing : public ::testing::Test {
  protected:
    void SetUp() override {
        ASSERT_NE(::mkdtemp(top.data()), nullptr);
        fs::create_directory(top + "/data");
        ASSERT_TRUE(open());
    }
    void TearDown() override {
        store.reset();
        fs::remove_all(top);
    }
    std::string path(const char* suffix = "") const { return top + "/data/cfs.db" + suffix; }
    [[nodiscard]] SqliteOptions options() const { return {path(), top + "/backup"}; }
    totem::Result<void, StoreError> open(bool in_cluster = true) {
        store.reset();
        store.emplace(options(), [this](const StoreEvent& event) {
            repairs += event.kind == StoreEvent::Kind::kRepaired ? 1 : 0;
            said = event.text;
        });
        return store->open(in_cluster, found, promise);
    }
    void commit() {
        Batch batch = replica.state.take_batch();
        if (promise.epoch == 0) {
            batch.promise = promise = promise_after_accepting({1, {}}, 1);
        }
        const auto done = store->commit(batch);
        ASSERT_TRUE(done) << done.error().text;
    }
    void write(int count) {
        for (int i = 0; i < count; ++i) {
            replica.put("small" + std::to_string(i), "text " + std::to_string(++replica.time));
            commit();
        }
    }
    // Leaves the files as a killed process does.
    void kill() {
        fs::copy(top + "/data", top + "/killed");
        store.reset();
        fs::remove_all(top + "/data");
        fs::rename(top + "/killed", top + "/data");
    }
    // Like a disk, it leaves the file's time as it is.
    static void flip(const std::string& file, std::uint64_t bit) {
        const auto time = fs::last_write_time(file);
        std::fstream bytes(file, std::ios::in | std::ios::out | std::ios::binary);
        const auto at = static_cast<std::streamoff>(bit / 8);
        const int old = bytes.seekg(at).get();
        bytes.seekp(at).put(static_cast<char>(old ^ (1 << (bit % 8)))).flush();
        fs::last_write_time(file, time);
    }
    [[nodiscard]] bool whole() const {
        return found.digest() == replica.state.digest() &&
               found.history().records() == replica.state.history().records() &&
               promise == promise_after_accepting({1, {}}, 1);
    }
    void open_fixture(const std::string& name) {
        store.reset();
        fs::remove_all(top + "/data");
        fs::copy("tests/data/" + name, top + "/data");
        ASSERT_TRUE(open());
    }

    std::string top = "/dev/shm/cfs_repair_XXXXXX";  // syncs cost nothing there
    Replica replica;
    State found;
    Promise promise;
    int repairs = 0;
    std::string said;
    std::optional<RepairingStore> store;
};

TEST_F(Repairing, AWholeDatabaseIsLeftAlone) {
    frames::Random random(1);
    for (int round = 0; round < 12; ++round) {
        write(round * 40);  // beyond the journal's rows, and in all beyond the history
        for (int i = 0; i < 30; ++i) {
            one_operation(replica, random);
            commit();
        }
        write(round);
        store->check(round % 3 == 0);
        round % 2 == 0 ? kill() : store.reset();
        ASSERT_TRUE(open());
        ASSERT_TRUE(whole());
    }
    EXPECT_EQ(said, "");
}

// Syncing a file that has grown also commits the filesystem's journal.
TEST_F(Repairing, FewCommitsGrowTheLog) {
    int grown = 0;
    for (int i = 0; i < 500; ++i) {
        const auto before = fs::file_size(path("-wal"));
        write(1);
        grown += fs::file_size(path("-wal")) != before ? 1 : 0;
    }
    EXPECT_LT(grown, 50);
    kill();
    ASSERT_TRUE(open());
    EXPECT_TRUE(whole());
    EXPECT_EQ(said, "");
}

TEST_F(Repairing, NoCommitEndsInADeletedOrTruncatedFile) {
    write(5);
    Batch batch;
    batch.aside = Aside{1, "diverged", {}, {{"/small0", replica.entry("small0")}}};
    ASSERT_TRUE(store->commit(batch) && store->commit(batch) && store->drop_aside(1));
    fs::remove_all(top + "/data");
    write(1);
    EXPECT_EQ(store->asides()->at(0).id, 2U);
    for (const char* suffix : {"", "-wal"}) {
        fs::remove(path(suffix));
        write(1);
        fs::resize_file(path(suffix), 100);
        write(1);
    }
    kill();
    ASSERT_TRUE(open());
    EXPECT_TRUE(whole());
    EXPECT_EQ(repairs, 5);
}

TEST_F(Repairing, TheScrubFindsEveryFlipThatMatters) {
    frames::Random random(2);
    for (int round = 0; round < 300; ++round) {
        write(2);
        const std::string file = path(round % 4 == 0 ? "-wal" : "");
        flip(file, random.below(round % 5 == 0 ? 800 : 8 * fs::file_size(file)));
        store->check(true);
        kill();
        ASSERT_TRUE(open());
        ASSERT_TRUE(whole()) << round << ": " << said;
    }
    EXPECT_GT(repairs, 100);
}

TEST_F(Repairing, AStartFindsEveryFlipThatMatters) {
    write(4);
    ASSERT_TRUE(open());
    write(3);
    kill();
    fs::copy(top + "/data", top + "/good");
    frames::Random random(3);
    for (std::uint64_t round = 0; round < 1000; ++round) {
        store.reset();
        fs::remove_all(top + "/data");
        fs::copy(top + "/good", top + "/data");
        const std::string file = path(round % 4 == 0 ? "-wal" : "");
        flip(file, random.below(round % 5 == 0 ? 800 : 8 * fs::file_size(file)));
        const auto opened = open();
        ASSERT_TRUE(opened) << opened.error().text;
        ASSERT_TRUE(whole() || lost_position(promise) == replica.state.position()) << round;
    }
    EXPECT_GT(repairs, 200);
}

TEST_F(Repairing, ABadFrameInTheMiddleIsDamageEvenWithoutAMark) {
    write(20);
    kill();
    fs::remove(path(".mark"));
    flip(path("-wal"), 4 * fs::file_size(path("-wal")));
    ASSERT_FALSE(open(false));
    ASSERT_TRUE(open());
    EXPECT_NE(said.find("later transactions follow"), std::string::npos) << said;
    EXPECT_GT(lost_position(promise), replica.state.position());
    EXPECT_EQ(accept_older_state(options()).error().kind, StoreErrorKind::kInUse);
    ASSERT_FALSE(open(false)) << "local mode would show an empty tree";
    ASSERT_TRUE(accept_older_state(options()));
    ASSERT_TRUE(open());
    EXPECT_TRUE(found.tree().resolve("small2") && !found.tree().resolve("small19"));
}

TEST_F(Repairing, OutsideAClusterACopyMayBeRestoredOrTheDatabaseDeleted) {
    write(1);
    ASSERT_TRUE(open(false));
    fs::copy(path(), top + "/copy");
    write(5);
    kill();
    fs::remove(path("-wal"));
    ASSERT_TRUE(open(false));
    EXPECT_NE(said.find("is older than it was"), std::string::npos) << said;
    EXPECT_FALSE(lost_position(promise));
    replica.state = std::move(found);
    write(5);
    store.reset();
    fs::rename(top + "/copy", path());
    ASSERT_TRUE(open(false));
    EXPECT_EQ(found.tree().summary().inodes, 2U);
    store.reset();
    fs::remove(path());
    ASSERT_TRUE(open(false));
    EXPECT_EQ(found.position().index, 0U);
}

TEST_F(Repairing, AMemberKeepsAnOlderDatabaseAndRemembersTheLoss) {
    write(1);
    ASSERT_TRUE(open());
    write(5);
    kill();
    fs::remove(path("-wal"));
    for (int start = 0; start < 2; ++start) {
        ASSERT_TRUE(open());
        EXPECT_TRUE(found.tree().resolve("small0") && !found.tree().resolve("small4"));
        EXPECT_EQ(lost_position(promise), replica.state.position());
    }
    store.reset();
    ASSERT_TRUE(accept_older_state(options()));
    ASSERT_TRUE(open());
    EXPECT_TRUE(found.tree().resolve("small0") && !lost_position(promise));
}

TEST_F(Repairing, AShorterAdoptedHistoryIsNoDamage) {
    write(1);
    const Image shorter = image_of(replica.state);
    write(1);
    write(1);
    auto adopted = replica.state.adopt(shorter);
    replica.state = std::move(*adopted);
    commit();
    kill();
    ASSERT_TRUE(open());
    EXPECT_TRUE(whole());
}

TEST_F(Repairing, StoredFormatsStayReadable) {
    open_fixture("format4/killed");
    EXPECT_EQ(text_of(found.tree().resolve("f")->content), "in the journal");
    EXPECT_EQ(said, "");
    const Position reached = found.position();
    EXPECT_EQ(MarkFile("tests/data/format4/killed/cfs.db").read().value().mark.position, reached);
    open_fixture("format4/lost");
    EXPECT_EQ(lost_position(promise), reached);
    open_fixture("format4/older");
    EXPECT_EQ(text_of(found.tree().resolve("f")->content), "in the database");
    EXPECT_EQ(lost_position(promise), (Position{2, 8}));
}

TEST_F(Repairing, AConfirmedVersionSurvivesAKillAndACleanStop) {
    write(1);
    for (const bool killed : {true, false, true}) {
        replica.put("f", std::to_string(++replica.time));
        Batch batch = replica.state.take_batch();
        batch.promise = {1, encode(PromiseRecord{.lineage = {.confirmed = replica.time}})};
        ASSERT_TRUE(store->commit(batch));
        killed ? kill() : store.reset();
        ASSERT_TRUE(open());
        EXPECT_EQ(promise, batch.promise);
    }
    EXPECT_EQ(repairs, 0);
}

TEST_F(Repairing, TheStateOfAKilledReleaseOpensWhole) {
    for (const std::string name :
         {"release_09b9eb4", "release_5a0012a", "record7/killed", "record7/stopped"}) {
        SCOPED_TRACE(name);
        open_fixture(name);
        EXPECT_EQ(said, "");
        EXPECT_EQ(text_of(found.tree().resolve("shared")->content), "of all");
        EXPECT_EQ(text_of(found.tree().resolve("alone")->content), "under an override");
        PromiseRecord record = decode_promise_record(promise.record).value();
        record.complete(promise.epoch, found.history());
        EXPECT_TRUE(record.lineage.ends_in_override() && !record.newcomer && !record.lost);
        EXPECT_EQ(record.lineage.changes.to, found.position().index);
        EXPECT_EQ(record.lineage.confirmed != 0, name.starts_with("record7"));
    }
}

}  // namespace
}  // namespace cfs::testing
