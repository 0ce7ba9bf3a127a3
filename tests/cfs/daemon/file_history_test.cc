// The history of files, from operations to replies, and its retention.
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "cfs/control/history.h"
#include "cfs/core/replica/replica_changes.h"
#include "cfs/daemon/history/history_thread.h"
#include "tests/cfs/replica.h"

namespace cfs::file_history {
namespace {

using Lines = std::vector<std::string>;

// The thread is not started: each request stores what is queued.
class FileHistory : public ::testing::Test {
  protected:
    void SetUp() override {
        ASSERT_NE(::mkdtemp(directory.data()), nullptr);
        fs.mkdirs("priv/lock");
        fs.put("f", "first");
        restart();
    }
    void TearDown() override { std::filesystem::remove_all(directory); }

    [[nodiscard]] std::string database() const { return directory + "/history.db"; }
    void restart(std::uint64_t free_bytes_min = 0) {
        thread.reset();
        const auto warn = [this](const std::string& text) { warnings.push_back(text); };
        thread = std::make_unique<HistoryThread>(
            HistoryThread::Options{database(), retention, warn, free_bytes_min}, tree());
    }
    HistoryThread::View tree() { return std::make_shared<const TreeView>(fs.state.snapshot()); }

    void run(const Change& change) {
        const Operation operation{fs.next_id(), fs.time, change};
        ChangeWatch watch(fs.state.tree(), operation);
        const Outcome outcome = fs.state.apply(1, operation).outcome;
        EXPECT_EQ(outcome.error, Errno::kOk);
        watch.finish(fs.state.tree(), outcome.inode, changed);
        if (!program.empty()) {
            notes.push_back({{operation.id.node, outcome.version, operation.time, outcome.inode},
                             std::make_shared<const Author>(Author{program, "root"})});
        }
        if (!batching) {
            publish();
        }
    }
    void publish() {
        add_carried(fs.state.tree(), changed);
        auto view = tree();
        changed.push_back(cfs::changed(view->find(kRootInode), view->find(kRootInode)));
        published.emplace_back(view);
        thread->record(std::move(view), std::exchange(changed, {}));
    }
    void write(const std::string& path, const std::string& text, std::uint64_t offset) {
        run(Write{fs.inode(path), {{offset, testing::bytes_of(text)}}});
    }
    // As `echo >` does.
    void save(const std::string& path, const std::string& text) {
        const auto place = fs.place(path);
        run(fs.has(path) ? Change(Truncate{fs.inode(path), 0})
                         : Change(Create{place.first, place.second}));
        write(path, text, 0);
    }
    void rename(const std::string& from, const std::string& to) {
        run(Move{fs.place(from).first, fs.place(from).second, fs.place(to).first,
                 fs.place(to).second});
    }
    void remove(const std::string& path) {
        run(Unlink{fs.place(path).first, fs.place(path).second});
    }

    std::vector<control::FileVersion> versions(const std::string& path,
                                               const control::HistoryFilter& filter = {},
                                               std::string_view command = control::kHistoryList) {
        std::vector<control::FileVersion> all;
        control::Request request{.command = std::string(command), .path = path, .filter = filter};
        do {
            const control::Reply reply = thread->answer(request);
            EXPECT_EQ(reply.error, "");
            const auto page = control::decode_history_page(reply.data).value().versions;
            all.insert(all.end(), page.begin(), page.end());
            request.offset = reply.next;
        } while (request.offset != 0);
        return all;
    }
    // "ACTION PATH CONTENT", newest first.
    Lines log(const std::string& path = "") {
        Lines lines;
        for (const control::FileVersion& each : versions(path)) {
            const auto reply = thread->answer({.command = std::string(control::kHistoryRead),
                                               .path = each.path,
                                               .version = each.number});
            EXPECT_EQ(reply.error.empty(), each.readable) << each.path << ' ' << reply.error;
            lines.push_back(each.action + ' ' + each.path +
                            (each.readable ? ' ' + reply.data : ""));
        }
        return lines;
    }
    // "PATH PROGRAM", newest first.
    Lines authors(const std::string& path = "", const control::HistoryFilter& filter = {}) {
        Lines lines;
        for (const control::FileVersion& each : versions(path, filter)) {
            lines.push_back(each.path + ' ' + each.author.program);
        }
        return lines;
    }
    void send_notes() { thread->record_authors(std::exchange(notes, {})); }
    std::string bytes_on_disk() {
        std::string all;
        for (const auto& file : std::filesystem::directory_iterator(directory)) {
            std::ifstream in(file.path(), std::ios::binary);
            all.append(std::istreambuf_iterator<char>(in), {});
        }
        return all;
    }

    std::string directory = ::testing::TempDir() + "history-XXXXXX";
    Retention retention{86400, 1U << 20U};
    testing::Replica fs;
    bool batching = false;
    std::string program;  // the author of the next operations; empty: they get no notes
    std::vector<AuthorNote> notes;
    std::vector<Changed> changed;
    std::vector<std::weak_ptr<const TreeView>> published;
    Lines warnings;
    std::unique_ptr<HistoryThread> thread;
};

TEST_F(FileHistory, EachSaveIsOneChangeHoweverItIsBatched) {
    batching = true;
    save("f", "a");
    save("f", "a");
    run(Append{fs.inode("f"), testing::bytes_of("+")});
    write("f", "over", 0);
    run(Truncate{fs.inode("f"), 4});
    publish();
    EXPECT_EQ(log(), (Lines{"changed /f over", "changed /f a+", "changed /f a"}));
}

TEST_F(FileHistory, ASlowSaveIsOneChangeWithItsNodeAndTime) {
    fs.node = NodeId{2};
    run(Truncate{fs.inode("f"), 0});
    EXPECT_EQ(log().size(), 1U);
    fs.time = 1030;
    write("f", "sec", 0);
    write("f", "ond", 3);
    EXPECT_EQ(log("/f"), (Lines{"changed /f second", "found /f first"}));
    restart();
    const auto all = versions("/f");
    ASSERT_EQ(all.size(), 2U);
    EXPECT_EQ(all[0].node, 2U);
    EXPECT_EQ(all[0].time, 1030U);
    EXPECT_EQ(all[0].number, fs.state.tree().version());
    EXPECT_EQ(all[0].previous, all[1].number);
}

TEST_F(FileHistory, APutIsWhatItStandsFor) {
    std::uint64_t files = 0;
    const auto put = [&](const std::string& path, const std::string& text, bool replaces) {
        run(Put{fs.place(path).first, fs.place(path).second, inode_for({.number = ++files}),
                replaces, testing::bytes_of(text)});
    };
    fs.mkdirs("ha");
    batching = true;
    put("f", "second", true);
    put("f", "third", true);
    put("g", "new", true);
    put("ha/manager_status", "idle", true);
    put("f.tmp.1", "fou", false);
    write("f.tmp.1", "rth", 3);
    publish();
    EXPECT_EQ(log(), (Lines{"created /f.tmp.1 fourth", "created /g new", "changed /f third",
                            "changed /f second"}));
    rename("f.tmp.1", "f");
    publish();
    EXPECT_EQ(log(), (Lines{"changed /f fourth", "created /g new", "changed /f third",
                            "changed /f second"}));
}

TEST_F(FileHistory, AReplaceIsAChangeOfTheTarget) {
    save("f.tmp.1", "second");
    EXPECT_EQ(log(), (Lines{"created /f.tmp.1 second"}));
    rename("f.tmp.1", "f");
    rename("f", "f~");
    save("f", "by an editor");
    remove("f~");
    remove("f");
    save("f", "by install");
    run(SetOwnerOnly{fs.inode("f"), true});
    save(".new.AbCdEf", "by rsync");
    rename(".new.AbCdEf", "new");
    EXPECT_EQ(log(), (Lines{"created /new by rsync", "changed /f by install",
                            "changed /f by an editor", "changed /f second"}));
}

TEST_F(FileHistory, RemovalsAndRenamesKeepTheContent) {
    run(MakeDirectory{kRootInode, "a"});
    save("a/g", "guest");
    remove("f");
    rename("a", "b");
    EXPECT_EQ(log(), (Lines{"moved-here /b/g guest", "moved-away /a/g", "removed /f",
                            "created /a/g guest"}));
    EXPECT_EQ(log("/f"), (Lines{"removed /f", "found /f first"}));
    EXPECT_EQ(log("/a"), (Lines{"moved-away /a/g", "created /a/g guest"}));
}

TEST_F(FileHistory, HaStatusFilesAreNotRecorded) {
    fs.mkdirs("nodes/a.tmp.b");
    fs.mkdirs("ha");
    restart();
    for (const std::string path : {"nodes/a.tmp.b/lrm_status", "ha/manager_status"}) {
        save(path + ".tmp.7", "{}");
        EXPECT_EQ(log(), Lines{});
        rename(path + ".tmp.7", path);
    }
    save("nodes/lrm_status", "x");
    save("ha/resources.cfg", "y");
    EXPECT_EQ(log(), (Lines{"created /ha/resources.cfg y", "created /nodes/lrm_status x"}));
}

TEST_F(FileHistory, PrivKeepsNoContent) {
    save("priv/key", "secret 1");
    save("priv/key", "secret 2");
    save("staged", "secret 3");
    rename("staged", "priv/key");
    save("misplaced", "secret 4");
    EXPECT_EQ(log().size(), 4U);
    rename("misplaced", "priv/misplaced");
    save("f", "second");
    EXPECT_EQ(log("/priv/key"),
              (Lines{"changed /priv/key", "changed /priv/key", "created /priv/key"}));
    EXPECT_NE(bytes_on_disk().find("first"), std::string::npos);
    EXPECT_EQ(bytes_on_disk().find("secret"), std::string::npos);
}

TEST_F(FileHistory, WhatWasMissedIsOneInexactChange) {
    const auto before = tree();
    fs.put("f", "again");
    fs.put("f", "later");
    compare_trees(*before, fs.state.tree(), changed);
    publish();
    EXPECT_EQ(log("/f"), (Lines{"changed /f later", "found /f first"}));
    EXPECT_FALSE(versions("/f").front().exact);
}

TEST_F(FileHistory, ABusyFileKeepsItsLastChangesAndLeavesTheOthersAlone) {
    save("f", "second");
    for (int i = 0; i < 400; ++i) {
        save("busy", std::to_string(i) + std::string(i < 300 ? 30000 : 0, 'x'));
        ASSERT_TRUE(i % 3 != 0 || versions("/f").size() == 2);
    }
    EXPECT_EQ(log("/f"), (Lines{"changed /f second", "found /f first"}));
    const auto busy = versions("/busy");
    EXPECT_LT(busy.size(), 120U);
    EXPECT_EQ(busy.at(0).previous, busy.at(1).number);
    EXPECT_EQ(log("/busy").at(1), "changed /busy 398");
    EXPECT_LT(bytes_on_disk().size(), 4U << 20U);
}

TEST_F(FileHistory, ALongListComesWhole) {
    for (int i = 0; i < 500; ++i) {
        run(Create{kRootInode, "n" + std::to_string(i)});
    }
    EXPECT_EQ(versions("").size(), 500U);
}

TEST_F(FileHistory, ALongQueueKeepsFewTreesAlive) {
    for (int i = 0; i < 300; ++i) {
        save("new.tmp", "text");
        rename("new.tmp", "n" + std::to_string(i));
    }
    EXPECT_LT(std::ranges::count_if(published, [](const auto& view) { return !view.expired(); }),
              9);
    EXPECT_EQ(versions("").size(), 300U);
}

TEST_F(FileHistory, AQueuedChangeKeepsThePathThatItsDirectoryHadThen) {
    run(MakeDirectory{kRootInode, "a"});
    save("a/g", "one");
    rename("a", "b");
    save("b/g", "two");
    remove("b/g");
    run(RemoveDirectory{kRootInode, "b"});
    save("f", "second");
    EXPECT_EQ(log(), (Lines{"changed /f second", "removed /b/g", "changed /b/g two",
                            "moved-here /b/g one", "moved-away /a/g", "created /a/g one"}));
}

TEST_F(FileHistory, ADamagedDatabaseIsSetAside) {
    thread.reset();
    std::ofstream(database()) << std::string(5000, 'x');
    restart();
    save("f", "second");
    EXPECT_EQ(log("/f"), (Lines{"changed /f second", "found /f first"}));
    EXPECT_EQ(std::filesystem::file_size(database() + ".damaged"), 5000U);
    ASSERT_EQ(warnings.size(), 1U);
}

TEST_F(FileHistory, AFullDiskLeavesAGapThatIsShown) {
    save("f", "second");
    EXPECT_EQ(log().size(), 1U);
    restart(~std::uint64_t{0});
    save("f", "third");
    EXPECT_EQ(log("/f"), (Lines{"found /f third", "changed /f", "found /f first"}));
    EXPECT_EQ(versions("/f").front().previous, 0U);
    ASSERT_EQ(warnings.size(), 1U);
}

TEST_F(FileHistory, AnAuthorMayComeBeforeOrAfterItsChange) {
    program = "late";
    save("f", "second");
    EXPECT_EQ(authors(), Lines{"/f "});
    program = "early";
    batching = true;
    save("g", "new");
    send_notes();
    EXPECT_EQ(authors(), Lines{"/f late"});
    publish();
    EXPECT_EQ(authors(), (Lines{"/g early", "/f late"}));
    restart();
    EXPECT_EQ(authors("/f"), (Lines{"/f late", "/f "}));
}

TEST_F(FileHistory, AChangeHasTheAuthorOfItsContent) {
    program = "rm";
    remove("f");
    send_notes();
    EXPECT_EQ(authors(), Lines{"/f rm"});
    program = "tar";
    save("f", "second");
    EXPECT_EQ(authors(), Lines{"/f "});
    program = "chmod";
    run(SetOwnerOnly{fs.inode("f"), true});
    send_notes();
    EXPECT_EQ(authors(), Lines{"/f tar"});
    fs.time += 5;
    run(SetOwnerOnly{fs.inode("f"), false});
    send_notes();
    EXPECT_EQ(authors(), (Lines{"/f chmod", "/f tar"}));
}

TEST_F(FileHistory, AnOperationWithoutEffectIsNobodysAuthor) {
    run(Create{kRootInode, "g"});
    program = "touch";
    run(Create{kRootInode, "f"});
    send_notes();
    EXPECT_EQ(authors(), Lines{"/g "});
}

TEST_F(FileHistory, MergedChangesHaveTheAuthorOfTheLast) {
    batching = true;
    for (int i = 0; i < 150; ++i) {
        program = std::to_string(i + 1);
        save("f", std::string(static_cast<std::size_t>(i + 1), 'x'));
    }
    publish();
    send_notes();
    const auto all = versions("");
    EXPECT_LT(all.size(), 150U);
    for (const control::FileVersion& each : all) {
        EXPECT_EQ(each.author.program, std::to_string(each.size));
    }
}

TEST_F(FileHistory, AMovedDirectoryGivesItsFilesAnAuthorUnlessThatIsInDoubt) {
    run(MakeDirectory{kRootInode, "a"});
    run(MakeDirectory{kRootInode, "other"});
    save("a/g", "guest");
    program = "first";
    rename("a", "b");
    batching = true;
    rename("b", "c");
    program = "second";
    rename("other", "another");
    publish();
    send_notes();
    EXPECT_EQ(authors(), (Lines{"/c/g ", "/b/g ", "/b/g first", "/a/g first", "/a/g "}));
}

TEST_F(FileHistory, AGuestIsFoundOnEveryNodeThatItWasOn) {
    for (const char* path : {"firewall", "nodes/a/lxc", "nodes/a-b/qemu-server", "nodes/a0/lxc"}) {
        fs.mkdirs(path);
    }
    restart();
    for (const char* path : {"nodes/a-", "nodes/a/lxc/100.conf", "nodes/a/lxc/1000.conf",
                             "nodes/a/100.conf", "firewall/100.fw", "firewall/1100.fw"}) {
        save(path, "x");
    }
    fs.time = 2000;
    rename("nodes/a/lxc/100.conf", "nodes/a0/lxc/100.conf");
    remove("nodes/a0/lxc/100.conf");
    save("nodes/a-b/qemu-server/100.conf", "x");
    EXPECT_EQ(authors("", {.guest = 100}),
              (Lines{"/nodes/a-b/qemu-server/100.conf ", "/nodes/a0/lxc/100.conf ",
                     "/nodes/a0/lxc/100.conf ", "/nodes/a/lxc/100.conf ", "/firewall/100.fw ",
                     "/nodes/a/lxc/100.conf "}));
    EXPECT_EQ(authors("/nodes/a", {.until = 1999, .guest = 100}), Lines{"/nodes/a/lxc/100.conf "});
}

// The clocks of the writers differ, so times do not ascend with the rows.
TEST_F(FileHistory, EveryWayToSearchGivesTheSameRows) {
    retention.bytes = 1U << 26U;
    fs.mkdirs("few");
    fs.mkdirs("many");
    restart();
    batching = true;
    for (std::uint64_t i = 0; i < 23000; ++i) {
        fs.time = 1000 + i * 7919 % 1000;
        program = i % 5000 == 0 ? "rare" : "";
        run(Create{fs.inode(i % 10 == 0 ? "few" : "many"), std::to_string(i)});
        if (i % 1000 == 999) {
            static_cast<void>(fs.state.take_batch());
            publish();
        }
    }
    send_notes();
    EXPECT_EQ(versions("/few").size(), 2300U);
    EXPECT_EQ(versions("/many", {.since = 1990}).size(), 9U * 23);
    EXPECT_EQ(versions("/few", {.since = 1010, .until = 1999}).size(), 99U * 23);
    EXPECT_EQ(versions("", {.since = 1, .by = "rare"}).size(), 5U);
    EXPECT_EQ(versions("/many", {.since = 1, .by = "rare"}).size(), 0U);
}

TEST_F(FileHistory, GapsAreWhatAListByTimeLacks) {
    const auto gaps = [this](std::uint64_t since) {
        Lines lines;
        for (const auto& each : versions("", {.since = since}, control::kHistoryGaps)) {
            lines.push_back(each.action + ' ' + each.path);
        }
        return lines;
    };
    fs.time = 2000;
    save("seen", "x");
    EXPECT_EQ(gaps(1500), Lines{});
    fs.put("unseen", "x");
    fs.put("priv/lock/ignored", "x");
    restart();
    EXPECT_EQ(gaps(1500), Lines{"found /unseen"});
    fs.time = 3000;
    save("unseen", "y");
    EXPECT_EQ(gaps(1500), Lines{"found /unseen"});
    EXPECT_EQ(gaps(2500), Lines{});
    const auto before = tree();
    fs.time = 1000;
    fs.put("fetched", "with an old mtime");
    compare_trees(*before, fs.state.tree(), changed);
    publish();
    EXPECT_EQ(gaps(2500), Lines{"created /fetched"});
}

TEST(HistoryRetention, AgeCountsFromTheReplacement) {
    const std::vector<Kept> versions{{1, 7, 10, 100, true}, {2, 7, 10, 900, true}, {3, 7, 10, 900}};
    EXPECT_EQ(select_expired(versions, {500, 1000}, 1000), (std::vector<std::uint64_t>{1}));
}

// Many busy files, and many that come and go under new names.
TEST(HistoryRetention, BriefVersionsDoNotPushOutTheRest) {
    std::vector<Kept> versions{{1, 1, 20000, 0, true}, {2, 1, 300, 0}, {3, 1, 100, 0}};
    for (std::uint64_t id = 4; id < 9000; id += 3) {
        versions.push_back({id, 2 + id % 40, 2000, 1});
        versions.push_back({id + 1, 1000 + id, 100, 1});
        versions.push_back({id + 2, 1000 + id, 100, 1, false, false});
    }
    const auto ids = select_expired(versions, {500, 200000}, 1);
    const std::set<std::uint64_t> expired(ids.begin(), ids.end());
    EXPECT_GT(*expired.begin(), 3U);
    std::uint64_t bytes = 0;
    for (const Kept& each : versions) {
        bytes += expired.contains(each.id) ? 0 : each.bytes;
    }
    EXPECT_LE(bytes, 200000U);
    EXPECT_GT(bytes, 150000U);
}

TEST(HistoryRetention, ThenTheOldestGo) {
    const std::vector<Kept> versions{
        {1, 1, 600, 5, true}, {2, 2, 600, 1, true}, {3, 2, 10, 1}, {4, 1, 10, 5}};
    EXPECT_EQ(select_expired(versions, {500, 1000}, 9), (std::vector<std::uint64_t>{2}));
}

}  // namespace
}  // namespace cfs::file_history
