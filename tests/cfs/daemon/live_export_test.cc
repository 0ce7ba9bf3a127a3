// config.db follows the tree, and a node outside a cluster follows config.db.
#include "tests/cfs/daemon/taking_over.h"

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
        replica.mkdirs("first");
        live.poll(Instant{seconds(101)}, replica.state.tree(), false);
        replica.put("second", "x");
        live.poll(Instant{seconds(130)}, replica.state.tree(), false);
        EXPECT_TRUE(exported().contains("/first") && !exported().contains("/second"));
        live.poll(Instant{seconds(155)}, replica.state.tree(), false);
        EXPECT_TRUE(exported().contains("/second"));
    });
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

TEST_F(TakingOver, AMemberFollowsAReplacementButNoDeletion) {
    fs::create_directories(path("etc/corosync"));
    std::ofstream(line().corosync_conf()) << "x";
    const Listing files = run_and_stop("corosync.conf");
    fs::remove(path("config.db"));
    EXPECT_EQ(run_and_stop(), files);
    pmxcfs(kChange);
    EXPECT_EQ(takeover_refusal(line()), "");
    EXPECT_PRED2(mentions, take_over(line()).notices.at(1), path("backup/cfs.db.replaced."));
    EXPECT_NE(serve(), files);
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
