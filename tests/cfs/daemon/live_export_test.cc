// config.db follows the tree, and a stopped node follows config.db.
#include "cfs/backup/pmxcfs_writer.h"
#include "cfs/backup/tree_stream.h"
#include "cfs/daemon/opened_store.h"
#include "tests/cfs/daemon/taking_over.h"
#include "totem/process/read_file.h"

namespace cfs::takeover_test {
namespace {

TEST_F(TakingOver, AKilledRefreshIsKnownAndLosesNoOriginal) {
    std::optional<TreeView> tree;
    const auto prepare = [&] {
        serve([&](testing::Replica& replica) {
            replica.put("new", "x");
            tree.emplace(replica.state.snapshot());
        });
    };
    kill_everywhere(
        prepare, [&] { live_export(*tree).poll({}, *tree, true); },
        [&] {
            EXPECT_EQ(run_and_stop(), listing_of(*tree));
            EXPECT_EQ(exported(), listing_of(*tree));
            EXPECT_EQ(bytes_of_config_db().size(), 1U);
            EXPECT_TRUE(is_backed_up(original()));
        });
}

TEST_F(TakingOver, LocksAndStatusFilesCauseNoRefreshAndOthersOneWithinAMinute) {
    serve([&](testing::Replica& replica) {
        using std::chrono::seconds;
        replica.mkdirs("priv");
        replica.mkdirs("ha");
        replica.truncate("storage.cfg", 1000000);
        LiveExport live = live_export(replica.state.tree());
        live.poll({}, replica.state.tree(), false);
        const Listing before = listing_of(replica.state.tree());
        replica.mkdirs("priv/lock/ha_manager_lock");
        replica.put("ha/manager_status", "x");
        replica.put("nodes/a/lrm_status.tmp.7", "x");
        live.poll(Instant{seconds(100)}, replica.state.tree(), false);
        EXPECT_TRUE(exported() == before);
        for (int i = 0; i < 12; ++i) {  // these spend half of the budget's savings
            replica.mkdirs("first" + std::to_string(i));
            live.poll(Instant{seconds(101)}, replica.state.tree(), false);
        }
        replica.put("second", "x");
        live.poll(Instant{seconds(102)}, replica.state.tree(), false);
        EXPECT_TRUE(exported().contains("/first0") && !exported().contains("/second"));
        live.poll(Instant{seconds(155)}, replica.state.tree(), false);
        EXPECT_TRUE(exported().contains("/second"));
    });
}

TEST_F(TakingOver, EachOfAFewChangesIsExportedAtOnce) {
    serve([&](testing::Replica& replica) {
        for (int guest = 101; guest <= 400; ++guest) {
            replica.put("nodes/a/lxc/" + std::to_string(guest) + ".conf", std::string(500, 'x'));
        }
        LiveExport live = live_export(replica.state.tree());
        for (int second = 0; second < 30; ++second) {
            replica.put("storage.cfg", std::to_string(second));
            live.poll(Instant{std::chrono::seconds(second)}, replica.state.tree(), false);
            ASSERT_TRUE(exported() == listing_of(replica.state.tree())) << second;
        }
    });
}

TEST_F(TakingOver, ASmallTreeThatAlwaysChangesIsNotExportedAtEachPoll) {
    serve([&](testing::Replica& replica) {
        LiveExport live = live_export(replica.state.tree());
        std::string stamp;
        int late_exports = 0;
        for (int second = 0; second < 400; ++second) {
            replica.put("storage.cfg", std::to_string(second));
            live.poll(Instant{std::chrono::seconds(second)}, replica.state.tree(), false);
            const std::string now = TakeoverFiles(line()).stamp();
            late_exports += std::exchange(stamp, now) != now && second >= 300 ? 1 : 0;
        }
        EXPECT_EQ(late_exports, 25);
    });
}

TEST_F(TakingOver, OnlyCommandsInTheQueueOfHaCauseARefresh) {
    serve([&](testing::Replica& replica) {
        replica.mkdirs("ha");
        replica.put("ha/crm_commands", "");
        LiveExport live = live_export(replica.state.tree());
        Instant now{};
        const auto refreshes = [&](const std::string& name, const std::string& text) {
            const std::string before = TakeoverFiles(line()).stamp();
            replica.unlink(name);
            replica.put(name, text);
            live.poll(now += std::chrono::minutes(1), replica.state.tree(), false);
            return TakeoverFiles(line()).stamp() != before;
        };
        live.poll(now, replica.state.tree(), false);
        EXPECT_FALSE(refreshes("ha/crm_commands", ""));
        EXPECT_FALSE(refreshes("ha/crm_commands.tmp.7", ""));
        EXPECT_TRUE(refreshes("ha/crm_commands", "migrate vm:100 b\n"));
        EXPECT_TRUE(refreshes("ha/crm_commands", "")) << "a restore must not repeat the command";
        EXPECT_TRUE(refreshes("ha/crm_commands.old", ""));
    });
}

// Release 0.11.0 writes and expects this record, so a deletion works across an upgrade and back.
TEST_F(TakingOver, TheRecordOfAStopCountsTheEmptyQueueOfHa) {
    serve([&](testing::Replica& replica) {
        replica.mkdirs("ha");
        const TreeView without = replica.state.snapshot();
        replica.put("ha/crm_commands", "");
        const TreeView& tree = replica.state.tree();
        live_export(tree).poll({}, tree, true);
        EXPECT_EQ(fingerprint_of(tree), fingerprint_of(without));
        EXPECT_NE(TakeoverFiles(line()).recorded_stop(), stored_fingerprint_of(without));
    });
    fs::remove(path("config.db"));
    EXPECT_EQ(serve().size(), 1U);
}

TEST_F(TakingOver, ExportsCostTheDiskAtMost100MBAnHour) {
    serve([&](testing::Replica& replica) {
        for (int i = 0; i < 7; ++i) {
            replica.put("large" + std::to_string(i), "x");
            replica.truncate("large" + std::to_string(i), 1000000);
        }
        LiveExport live = live_export(replica.state.tree());
        std::string stamp;
        std::uintmax_t written = 0;
        for (int second = 0; second < 3600; second += 10) {
            replica.put("guest", std::to_string(second));
            live.poll(Instant{std::chrono::seconds(second)}, replica.state.tree(), false);
            const std::string now = TakeoverFiles(line()).stamp();
            written += std::exchange(stamp, now) != now ? fs::file_size(path("config.db")) : 0;
        }
        EXPECT_LE(written, 100'000'000U);
        EXPECT_GE(written, 50'000'000U);
        live.poll(Instant{std::chrono::seconds(3600)}, replica.state.tree(), true);
        EXPECT_TRUE(exported() == listing_of(replica.state.tree()));
    });
}

TEST_F(TakingOver, OnlyTheExportOfTheLastCleanStopResetsANode) {
    run_and_stop();
    const Listing files = run_and_stop("new", false);
    fs::remove(path("config.db"));
    EXPECT_EQ(run_and_stop(), files);
    // An earlier release leaves the record of the stop in place.
    fs::rename(path("pmxcfs-takeover.stopped"), path("kept"));
    const Listing later = serve([](testing::Replica& replica) { replica.put("later", "x"); });
    fs::rename(path("kept"), path("pmxcfs-takeover.stopped"));
    fs::remove(path("config.db"));
    EXPECT_EQ(run_and_stop(), later);
    fs::remove(path("config.db"));
    EXPECT_EQ(serve().size(), 1U);
}

TEST_F(TakingOver, AMemberFollowsAReplacement) {
    fs::create_directories(path("etc/corosync"));
    std::ofstream(line().corosync_conf()) << "x";
    const Listing files = run_and_stop("corosync.conf");
    pmxcfs(kChange);
    EXPECT_EQ(takeover_refusal(line()), "");
    EXPECT_PRED2(mentions, take_over(line()).notices.at(1), path("backup/cfs.db.replaced."));
    EXPECT_NE(serve(), files);
}

TEST_F(TakingOver, AMemberFollowsADeletionButNoExportThatWasMissingAtItsStop) {
    fs::create_directories(path("etc/corosync"));
    fs::create_directory(path("run"));
    std::ofstream(line().corosync_conf()) << "x";
    const Listing files = run_and_stop("corosync.conf");
    serve([&](testing::Replica& replica) {
        fs::remove(path("config.db"));
        live_export(replica.state.tree()).end();
    });
    EXPECT_EQ(run_and_stop(), files);
    serve([&](testing::Replica& /*crashes*/) { fs::remove(path("config.db")); });
    EXPECT_EQ(run_and_stop(), files);
    fs::remove(path("config.db"));
    const Takeover start = take_over(line());
    EXPECT_TRUE(start.was_member && fs::exists(start.emptied_into));
    EXPECT_EQ(serve().size(), 1U);
}

// cfsd stops while the disk stalls: a change is only in the backlog, and config.db lacks it.
class StalledStop : public TakingOver {
  protected:
    void SetUp() override {
        TakingOver::SetUp();
        fs::create_directory(path("run"));
        run_and_stop();
        serve([&](testing::Replica& replica) {
            LiveExport live = live_export(replica.state.tree());
            live.poll({}, replica.state.tree(), false);
            copy("config.db", "nightly");
            live.end();
        });
        auto store = SqliteStore::open({path("cfs.db"), path("backup")});
        testing::Replica replica;
        replica.state = load_whole(**store).value().state;
        replica.life = Life{99};
        replica.put("late", "x");
        std::vector<std::byte> bytes = backlog_header();
        append_segment(bytes, StoreFingerprint::of((*store)->load().value()),
                       replica.state.take_batch());
        ASSERT_TRUE(BacklogFile(line().backlog_path()).write({bytes}));
    }
    // As `cp -p`, which keeps the target's inode, and gives it the source's mtime.
    void copy(const std::string& from, const std::string& to) const {
        fs::copy_file(path(from), path(to), fs::copy_options::overwrite_existing);
        fs::last_write_time(path(to), fs::last_write_time(path(from)));
    }
    // As `cp`. The kernel's clock for files advances in ticks, so this sets the time.
    void put_back() const {
        copy("nightly", "config.db");
        fs::last_write_time(path("config.db"),
                            fs::last_write_time(path("nightly")) + std::chrono::seconds(1));
    }
    void change_ctime() const {
        const auto ctime = [&] {
            struct stat info {};
            ::stat(path("config.db").c_str(), &info);
            return std::pair(info.st_ctim.tv_sec, info.st_ctim.tv_nsec);
        };
        const auto before = ctime();
        const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
        while (ctime() == before && std::chrono::steady_clock::now() < deadline) {
            fs::permissions(path("config.db"), fs::perms::owner_read | fs::perms::owner_write);
        }
    }
    // The rename of an export of `tree` lands after the stop has written its note.
    void export_late(const TreeView& tree) const {
        const TakeoverFiles files(line());
        DatabaseDraft draft(files.config_db());
        ASSERT_TRUE(draft.write(tree, DatabaseDraft::Purpose::kExport));
        TakeoverRecord record = files.read_record().value_or(TakeoverRecord{});
        record.exported = hex_of(draft.digest());
        ASSERT_TRUE(files.write_record(record));
        ASSERT_TRUE(files.record_unfinished_stop());
        ASSERT_TRUE(draft.publish(true));
    }
    [[nodiscard]] bool backup_has_the_backlog() const {
        return std::any_of(fs::directory_iterator(path("backup")), {}, [&](const auto& file) {
            if (!file.path().filename().string().starts_with("cfs.db.replaced.")) {
                return false;
            }
            auto store = SqliteStore::open({file.path(), path("other")});
            return store && load_whole(**store).value().state.tree().resolve("late") != nullptr;
        });
    }
    void expect_no_import() const {
        EXPECT_TRUE(take_over(line()).notices.empty());
        EXPECT_TRUE(fs::exists(line().backlog_path()));
    }
    void expect_one_warning_and_no_import() const {
        const Takeover start = take_over(line());
        EXPECT_TRUE(start.notices.empty());
        EXPECT_TRUE(fs::exists(line().backlog_path()));
        ASSERT_EQ(start.warnings.size(), 1U);
        EXPECT_PRED2(mentions, start.warnings.front(), "cfsd --import-pmxcfs");
        EXPECT_TRUE(take_over(line()).warnings.empty());
    }
};

TEST_F(StalledStop, ACopyOfTheLastExportIsImported) {
    put_back();
    const Takeover start = take_over(line());
    EXPECT_PRED2(mentions, start.notices.at(0), "imported " + path("config.db"));
    EXPECT_PRED2(mentions, start.warnings.at(0), path("backup/cfs.db.replaced."));
    EXPECT_TRUE(backup_has_the_backlog());
    EXPECT_FALSE(fs::exists(line().backlog_path()));
    EXPECT_TRUE(take_over(line()).notices.empty());
}

TEST_F(StalledStop, ItIsImportedAfterARebootToo) {
    std::ostringstream errors;
    ASSERT_EQ(run_store_backlog(line(), errors), 0) << errors.str();
    fs::remove_all(path("run"));
    put_back();
    EXPECT_PRED2(mentions, take_over(line()).notices.at(0), "imported");
    EXPECT_TRUE(backup_has_the_backlog());
}

TEST_F(StalledStop, AnImportOnRequestBacksTheBacklogUp) {
    EXPECT_PRED2(mentions, option("import"), "0 imported");
    EXPECT_TRUE(backup_has_the_backlog());
}

TEST_F(StalledStop, ADeletionResetsANodeOutsideACluster) {
    fs::remove(path("config.db"));
    EXPECT_EQ(serve().size(), 1U);
    EXPECT_TRUE(backup_has_the_backlog());
}

TEST_F(StalledStop, AnUntouchedExportIsNotImported) { expect_no_import(); }

TEST_F(StalledStop, ACommandThatDoesNotWriteImportsNothing) {
    change_ctime();
    fs::create_hard_link(path("config.db"), path("link"));
    fs::rename(path("config.db"), path("away"));
    fs::rename(path("away"), path("config.db"));
    expect_one_warning_and_no_import();
}

TEST_F(StalledStop, AnEqualCopyWithTheSameInodeAndTimeOnlyWarns) {
    copy("nightly", "config.db");
    change_ctime();
    expect_one_warning_and_no_import();
}

TEST_F(StalledStop, OtherFilesWithTheSameInodeSizeAndTimeAreImported) {
    pmxcfs(kChange);
    fs::last_write_time(path("config.db"), fs::last_write_time(path("nightly")));
    change_ctime();
    ASSERT_EQ(fs::file_size(path("config.db")), fs::file_size(path("nightly")));
    EXPECT_PRED2(mentions, take_over(line()).notices.at(0), "imported");
}

TEST_F(StalledStop, ACopyOfTheWholeDirectoryIsNotImported) {
    put_back();
    copy("pmxcfs-takeover", "record");
    fs::rename(path("record"), path("pmxcfs-takeover"));
    expect_no_import();
}

TEST_F(StalledStop, AnExportThatLandsAfterTheStopIsNotImported) {
    testing::Replica replica;
    replica.put("other", "x");
    export_late(replica.state.tree());
    expect_no_import();
}

// The first export after a start usually has the same files as the last one before it.
TEST_F(StalledStop, AnEqualExportThatLandsAfterTheStopIsNotImported) {
    export_late(read_pmxcfs_database(path("config.db")).value().state.tree());
    expect_no_import();
}

TEST(StopNote, TheStoredFormatIsRead) {
    const std::string noted =
        totem::process::read_file(QUORATE_SOURCE_DIR "/tests/data/unfinished1/cfsd.unfinished")
            .value();
    const std::string record = "131,214,1798596000,5000 1798596000,6000\n";
    const auto with = [&](const std::string& config_db) {
        return compare_stop_notes(noted, record + config_db + '\n');
    };
    EXPECT_EQ(with("140,8192,1798595999,70 1798595999,80"), AfterStop::kNothing);
    EXPECT_EQ(with("140,8192,1798595999,70 1798597000,80"), AfterStop::kTouched);
    EXPECT_EQ(with("141,8192,1798595999,70 1798597000,80"), AfterStop::kWritten);
    EXPECT_EQ(with("140,4096,1798595999,70 1798597000,80"), AfterStop::kWritten);
    EXPECT_EQ(with("140,8192,1798595999,7 1798597000,80"), AfterStop::kWritten);
    EXPECT_EQ(compare_stop_notes(record, noted), AfterStop::kNothing);
}

TEST_F(TakingOver, AnEmptyOrDamagedExportIsMadeAgain) {
    run_and_stop();
    for (const std::uintmax_t size : {0U, 50U, 5000U}) {
        fs::resize_file(path("config.db"), size);
        EXPECT_EQ(run_and_stop(), original());
        EXPECT_EQ(exported(), original());
    }
}

TEST_F(TakingOver, TheExportOutlivesALostDatabase) {
    const Listing files = run_and_stop("new");
    fs::remove(path("cfs.db"));
    run_and_stop();
    EXPECT_EQ(exported(), files);
    run_and_stop("other");
    EXPECT_TRUE(is_backed_up(files));
}

TEST_F(TakingOver, StoredRecordsKeepTheirMeaning) {
    serve();
    std::ofstream(path("pmxcfs-takeover"))  // as release 0.2.0 wrote it
        << "# What cfsd has seen of config.db, so that it imports it only once. See cfsd(8).\n"
           "event=imported\n"
           "digest=23ce24ed3b7c375c1e63b9329cdea44aeb6f6c3e804ef613a555997de8390d27\n"
           "stamp=10961508,8192,1798388552.166719076;0,0,0.0;\n"
           "exported=\n";
    EXPECT_EQ(run_and_stop(), original());
    EXPECT_TRUE(is_backed_up(original()));
    EXPECT_EQ(TakeoverFiles(line()).recorded_stop(),
              "9b248194cd938784c8a70efd16b7629cf8d12ae29766eee7d319093569db4d31");
}

}  // namespace
}  // namespace cfs::takeover_test
