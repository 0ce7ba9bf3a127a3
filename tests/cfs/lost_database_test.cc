// A replica that starts with an empty database in place of a damaged one.
#include "cfs/core/replica/recovery.h"
#include "tests/cfs/site.h"

namespace cfs::testing {
namespace {

void restart_with(Site& site, std::uint32_t id, const Promise& promise) {
    site.kill(id);
    site.node(id).disk = std::make_unique<MemoryDisk>();
    Batch batch;
    batch.promise = promise;
    ASSERT_TRUE((*site.node(id).disk->open())->commit(batch));
    site.start(id);
}

void lose_database(Site& site, std::uint32_t id) {
    restart_with(site, id,
                 promise_after_damage(
                     mark_of(site.node(id).durable_promise, site.replica(id).state().position())));
}

TEST(LostDatabase, IsFetchedFromAMajority) {
    for (const std::uint32_t id : {1U, 3U}) {
        Site site;
        restart_with(site, id, promise_after_damage(std::nullopt));
        site.run(1s);
        EXPECT_TRUE(site.all_have("shared"));
        EXPECT_FALSE(lost_position(site.node(id).durable_promise));
    }
}

TEST(LostDatabase, CountsAgainOnceItHasReachedItsMark) {
    Site site;
    site.power_cut(3);
    site.run(1s);
    ASSERT_TRUE(site.writes(1, "new"));
    lose_database(site, 1);
    site.run(1s);
    EXPECT_TRUE(site.has(1, "new"));
    EXPECT_TRUE(site.writes(1, "later"));
}

TEST(LostDatabase, MakesNoMajorityWithAnOlderNode) {
    for (const bool overridden : {false, true}) {
        Site site;
        site.cut({{1, 2}, {3}});
        ASSERT_TRUE(site.writes(1, "new"));
        for (int i = 0; overridden && i < 4; ++i) {  // its position passes the mark
            site.restart(3);
            site.override_on(3);
            ASSERT_TRUE(site.writes(3, "apart" + std::to_string(i)));
        }
        site.set_voting(site.options.voting);
        site.kill(1);
        lose_database(site, 2);
        site.meet({2, 3});
        EXPECT_EQ(site.status(2).obstacle, Obstacle::kDamaged);
        EXPECT_FALSE(site.writes(3, "refused"));
        site.start(1);
        site.meet();
        // Under the override, node 3 has made more changes.
        EXPECT_TRUE(site.all_have(overridden ? "apart3" : "new"));
        EXPECT_EQ(std::ranges::count(site.saved_paths(1), "/new"), overridden ? 1 : 0);
    }
}

TEST(LostDatabase, OnAllCurrentNodesNeedsTheAdministrator) {
    Site site;
    site.cut({{1, 2}, {3}});
    ASSERT_TRUE(site.writes(1, "new"));
    lose_database(site, 1);
    lose_database(site, 2);
    site.meet();
    lose_database(site, 1);  // the replacement keeps the mark
    site.run(60s);
    EXPECT_EQ(site.status(1).obstacle, Obstacle::kDamaged);
    EXPECT_FALSE(site.writes(3, "refused"));
    for (const std::uint32_t id : {1U, 2U}) {
        restart_with(site, id, promise_after_accepting(site.node(id).durable_promise, 0));
    }
    site.run(2s);
    EXPECT_TRUE(site.all_have("shared"));
}

TEST(LostDatabase, FoundsNothingEvenUnderAnOverride) {
    Site site;
    for (const std::uint32_t id : {1U, 2U, 3U}) {
        lose_database(site, id);
    }
    site.run(20s);
    EXPECT_FALSE(site.writes(1, "refused"));
    site.isolate_third();
    EXPECT_EQ(site.status(3).obstacle, Obstacle::kDamaged);
}

TEST(LostDatabase, EitherOfTwoNodesGetsItsFilesBack) {
    Site site({1, 2});
    for (const std::uint32_t id : {1U, 2U}) {
        lose_database(site, id);
        site.run(2s);
        EXPECT_TRUE(site.all_have("shared"));
    }
}

}  // namespace
}  // namespace cfs::testing
