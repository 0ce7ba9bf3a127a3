// The databases of the released cfsd open whole. Each fixture's README.md says what it holds.
#include <filesystem>
#include <fstream>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "cfs/control/history.h"
#include "cfs/core/replica/promise_record.h"
#include "cfs/daemon/config_copy.h"
#include "cfs/daemon/control/file_pages.h"
#include "cfs/daemon/control/saved_changes.h"
#include "cfs/daemon/history/history_thread.h"
#include "cfs/daemon/store_thread.h"
#include "cfs/store/sqlite_store.h"

namespace cfs::released_database {
namespace {

class ReleasedDatabase : public ::testing::Test {
  protected:
    void SetUp() override {
        ASSERT_NE(::mkdtemp(directory_.data()), nullptr);
        std::filesystem::copy_file(QUORATE_SOURCE_DIR "/tests/data/" + fixture(), path());
        open();
    }
    void TearDown() override { std::filesystem::remove_all(directory_); }

    [[nodiscard]] virtual std::string fixture() const { return "released/cfs.db"; }
    void open() {
        store_.reset();
        auto store = SqliteStore::open({path(), backups()});
        ASSERT_TRUE(store) << store.error().text;
        store_ = std::move(*store);
    }
    [[nodiscard]] std::string path() const { return directory_ + "/cfs.db"; }
    [[nodiscard]] std::string backups() const { return directory_ + "/backup"; }
    [[nodiscard]] Store& store() { return *store_; }
    [[nodiscard]] Loaded loaded() { return load_whole(*store_).value(); }

    // The fixtures of both releases were made by nearly the same steps.
    void expect_files_and_history(std::uint64_t inodes);
    void expect_saved_changes();

    // The last byte of user_version, in the header where a released cfsd reads it.
    static int format_of(const std::string& file) {
        return std::ifstream(file, std::ios::binary).seekg(63).get();
    }

  private:
    std::string directory_ = ::testing::TempDir() + "released-XXXXXX";
    std::unique_ptr<SqliteStore> store_;
};

void ReleasedDatabase::expect_files_and_history(std::uint64_t inodes) {
    const Loaded whole = loaded();
    const TreeView& tree = whole.state.tree();
    std::string large;
    for (int line = 1; line <= 9000; ++line) {
        large += std::to_string(line) + '\n';
    }
    large.resize(1000000);
    const std::map<std::string, std::string> files{
        {"cluster", "cluster\n"},   {"empty", ""},
        {"large", large},           {"nodes/node1/qemu-server/100.conf", "memory: 512\n"},
        {"override", "override\n"}, {"removed", "old\n"},
        {"replaced", "old\n"}};
    for (const auto& [name, text] : files) {
        ASSERT_TRUE(tree.resolve(name)) << name;
        EXPECT_TRUE(text_of(*tree.resolve(name)) == text) << name;
    }
    EXPECT_EQ(tree.summary().inodes, inodes);
    ASSERT_TRUE(tree.resolve("priv/lock/held"));
    EXPECT_EQ(tree.resolve("priv/lock/held")->writer, NodeId{3});
    EXPECT_EQ(whole.state.history().records().front().position.index, 1U);
    EXPECT_EQ(whole.state.history().records().back().subject, "/override");
}

TEST_F(ReleasedDatabase, HasAllItsFilesAndItsHistory) {
    expect_files_and_history(15);
    EXPECT_EQ(loaded().promise.epoch, 6U);
}

TEST_F(ReleasedDatabase, AReplicaStartsFromIt) {
    Replica replica({.node = NodeId{3}, .life = Life{1}, .local = true});
    ReplicaEffects effects;
    replica.step(Instant{}, loaded(), effects);
    EXPECT_TRUE(replica.writable()) << to_string(replica.status().obstacle);
    EXPECT_EQ(replica.promised(), 6U);
}

TEST_F(ReleasedDatabase, TheFirstCommitUpgradesItAfterABackup) {
    const Loaded before = loaded();
    EXPECT_EQ(format_of(path()), 1);
    Batch batch;
    batch.promise = before.promise;
    ASSERT_TRUE(store().commit(batch));
    EXPECT_EQ(format_of(path()), 3);
    EXPECT_EQ(format_of(std::filesystem::directory_iterator(backups())->path()), 1);
    open();
    EXPECT_EQ(loaded().state.digest(), before.state.digest());
}

void ReleasedDatabase::expect_saved_changes() {
    SavedChanges saved;
    EXPECT_TRUE(saved.load(store(), {}).empty());
    ASSERT_EQ(saved.sets().size(), 1U);
    const std::string id = saved.sets().front().id;
    std::vector<std::string> listed;
    for (const control::File& file : saved.list({.set = id}).files) {
        listed.push_back(file.path + ' ' + file.type);
    }
    EXPECT_EQ(listed,
              (std::vector<std::string>{"/alone file", "/removed removed", "/replaced file"}));
    EXPECT_EQ(saved.read({.set = id, .path = "/replaced"}).data, "new\n");
    EXPECT_NE(saved.read({.set = id, .path = "/removed"}).error, "");
    EXPECT_NE(saved.missing("other"), "");
    EXPECT_EQ(SavedChanges::delete_from(store(), id), "");
    EXPECT_TRUE(store().asides()->empty());
}

TEST_F(ReleasedDatabase, ItsSavedChangesAreListedReadAndDismissed) { expect_saved_changes(); }

TEST_F(ReleasedDatabase, ItsConfigurationIsReissuedOnce) {
    const std::string text = text_of(*loaded().state.tree().resolve("corosync.conf"));
    UpdateFacts facts{.tree = text, .hosts = {{text}}, .saved = {7, Hasher().finish()}};
    const auto update = decide_update(facts);
    ASSERT_TRUE(update);
    EXPECT_EQ(config_version_of(update->text), 8U);
    facts.tree = update->text;
    EXPECT_FALSE(decide_update(facts));
}

class SecondRelease : public ReleasedDatabase {
    [[nodiscard]] std::string fixture() const override { return "release_94bb336/cfs.db"; }
};

TEST_F(SecondRelease, HasAllItsFilesAndItsSavedChanges) {
    expect_files_and_history(16);
    EXPECT_TRUE(loaded().state.tree().resolve("private")->owner_only);
    expect_saved_changes();
}

TEST_F(SecondRelease, AReplicaKnowsOfTheWriteUnderAnOverride) {
    const Loaded whole = loaded();
    auto record = decode_promise_record(whole.promise.record);
    ASSERT_TRUE(record);
    record->complete(whole.promise.epoch, whole.state.history());
    EXPECT_EQ(record->lineage.last_write().position, whole.state.position());
    EXPECT_FALSE(record->lineage.last_write().regular());
}

TEST_F(SecondRelease, TheHistoryOfFilesOpens) {
    const std::string history = std::filesystem::path(path()).replace_filename("history.db");
    for (const std::string suffix : {"", "-wal"}) {
        std::filesystem::copy_file(
            QUORATE_SOURCE_DIR "/tests/data/release_94bb336/history.db" + suffix, history + suffix);
    }
    const auto warn = [](const std::string& text) { ADD_FAILURE() << text; };
    constexpr std::uint32_t kForEver = 0x7fffffff;  // s
    HistoryThread thread({history, {kForEver, 1U << 24U}, warn, 0},
                         std::make_shared<const TreeView>(loaded().state.snapshot()));
    const control::Reply list =
        thread.answer({.command = std::string(control::kHistoryList), .path = "/alone"});
    const auto versions = control::decode_history_page(list.data).value().versions;
    ASSERT_EQ(versions.size(), 2U) << list.error;  // removed when the other side won, and created
    const control::Reply read = thread.answer({.command = std::string(control::kHistoryRead),
                                               .path = "/alone",
                                               .version = versions.back().number});
    EXPECT_EQ(read.data, "alone\n") << read.error;
}

class Format2Database : public ReleasedDatabase {
    [[nodiscard]] std::string fixture() const override { return "format2/cfs.db"; }
};

TEST_F(Format2Database, OpensWholeAndThenStoresAChmod) {
    State state = loaded().state;
    EXPECT_EQ(format_of(path()), 2);
    EXPECT_EQ(state.tree().summary().inodes, 9U);
    EXPECT_EQ(text_of(*state.tree().resolve("storage.cfg")), "dir: local\nappended\n");
    EXPECT_EQ(text_of(*state.tree().resolve("nodes/n1/qemu-server/100.conf")), "memory: 512\n");
    const Inode inode = state.tree().resolve("storage.cfg")->inode;
    static_cast<void>(state.apply(0, {{NodeId{1}, Life{1}, 1}, 0, SetOwnerOnly{inode, true}}));
    ASSERT_TRUE(store().commit(state.take_batch()));
    open();
    EXPECT_EQ(format_of(path()), 4);  // the change is in the journal
    EXPECT_EQ(format_of(std::filesystem::directory_iterator(backups())->path()), 2);
    EXPECT_TRUE(loaded().state.tree().find(inode)->owner_only);
    EXPECT_EQ(loaded().state.digest(), state.digest());
}

TEST(ControlProtocol, ALongListComesWholeInPages) {
    std::vector<AsideEntry> entries(3000);
    for (std::size_t i = 0; i < entries.size(); ++i) {
        entries[i].path = "/not UTF-8 \xff " + std::to_string(i);
    }
    std::size_t count = 0;
    std::uint64_t offset = 0;
    do {
        const auto page = control::decode_reply(control::encode(list_page(entries, offset)));
        ASSERT_TRUE(page) << page.error().text;
        for (const control::File& file : page->files) {
            ASSERT_EQ(file.path, entries.at(count++).path);
        }
        offset = page->next;
    } while (offset != 0);
    EXPECT_EQ(count, entries.size());
}

TEST(ControlProtocol, RefusesOtherFormatsAndCutMessages) {
    std::string bytes = control::encode(control::Request{"list", 3, "set"});
    EXPECT_EQ(control::decode_request(bytes)->node, 3U);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        EXPECT_FALSE(control::decode_request(bytes.substr(0, size))) << size;
    }
    bytes.front() = 2;
    EXPECT_NE(control::decode_request(bytes).error().text.find("format 2"), std::string::npos);
}

}  // namespace
}  // namespace cfs::released_database
