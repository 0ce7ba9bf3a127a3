// Causes that look like others: a boot order, a port, a failover, heavy loss and slow disks.
#include <gtest/gtest.h>

#include "health/changes.h"
#include "health/checks.h"
#include "tests/health/clusters.h"

namespace health::health_test {
namespace {

using namespace std::chrono_literals;

TEST(Causes, AnOrderingCycleIsNamedBeforeAndAfterTheBoot) {
    Facts facts = cluster_of(3);
    facts.host.cycle = {{"cfsd.service", "corosync.service"}, {"/etc/a.conf"}};
    facts.host.daemons = {{.program = "totemd"}, {.program = "cfsd"}};
    EXPECT_EQ(warnings_of(facts), "would_not_return/cycle 1");
    EXPECT_EQ(reboot_obstacles(facts).at(0).detail,
              "cfsd.service after corosync.service after cfsd.service, by /etc/a.conf");
    EXPECT_FALSE(why_not_started(facts, Cause::kRingDown)) << "it has run, and was stopped";
    for (DaemonFacts& daemon : facts.host.daemons) {
        daemon.never_started = true;
    }
    for (const Cause cause : {Cause::kRingDown, Cause::kFilesDown}) {
        EXPECT_EQ(why_not_started(facts, cause).value_or(Finding{}).variant, "cycle");
    }
}

TEST(Causes, ANodeThatWasNeverHeardMayHaveAnotherPort) {
    Facts facts = without_last(cluster_of(3));
    facts.host.running = {{"port of network 0", "5405"}, {"mcastaddr of network 0", "239.1.1.1"}};
    EXPECT_EQ(assess(facts).problems.at(0).notes,
              std::vector<std::string>{
                  "If totemd runs there, compare mcastport and mcastaddr in corosync.conf on both "
                  "nodes. This node uses 239.1.1.1 as the mcastaddr of network 0, 5405 as the port "
                  "of network 0."});
    facts.present.events = decode("peer 1 0 90000 peer=3 heard=50000 fresh=1500\n");
    EXPECT_TRUE(assess(facts).problems.at(0).notes.empty());
}

TEST(Causes, AWriteThatHasOnlyWaitedForANewRingWasNotSlow) {
    Facts facts = cluster_of(3);
    facts.records = {facts.self, decode("membership 1 1 60000 text=1.3 duration=4000\n")};
    facts.present.events = decode("peer 1 0 90000 peer=3 heard=0 echoed=0 fresh=1500\n");
    const auto after_write = [&facts](Millis from, Millis to) {
        facts.replicas[1].writes = {.slow = to - from, .slow_ago = 90'000 - to};
        return problems_of(facts);
    };
    EXPECT_EQ(after_write(56'500, 60'300), "");
    EXPECT_EQ(after_write(56'500, 63'000), "past writes_slow 2");
    EXPECT_EQ(after_write(50'000, 60'300), "past writes_slow 2");
    EXPECT_EQ(after_write(40'000, 43'000), "past writes_slow 2");
    EXPECT_EQ(after_write(70'000, 73'000), "past writes_slow 2");
}

TEST(Causes, HeavyLossIsNoOneWayFault) {
    Facts facts = cluster_of(3);
    const auto seen = [&facts](const std::string& present, const std::string& past) {
        facts.present.events = decode(present + '\n');
        facts.records = {facts.self, decode(past + '\n')};
        return problems_of(facts);
    };
    const std::string dead = "path 1 0 90000 peer=3 network=1 in=dead out=none";
    const std::string lossy = " peer=1 network=1 out=lossy loss_out=45";
    EXPECT_EQ(seen(dead, ""), "one_way 3");
    EXPECT_EQ(seen(dead + " loss_out=44", ""), "loss 3");
    EXPECT_EQ(seen(dead, "path 3 1 80000" + lossy), "loss 3");
    EXPECT_EQ(seen(dead, "path 3 1 50000" + lossy), "one_way 3");
    EXPECT_EQ(seen(dead, "path 2 1 80000" + lossy), "one_way 3");
    EXPECT_EQ(seen(dead, "path 3 1 80000 peer=1 network=0 out=lossy loss_out=45"), "one_way 3");
    const std::string relay = "peer 1 0 90000 peer=3 via=2 heard=100 echoed=9000 fresh=1500";
    EXPECT_EQ(seen(relay, ""), "one_way 1");
    EXPECT_EQ(seen(relay, "path 3 1 80000" + lossy), "loss 1");
}

struct StalledDisks : testing::Test {
    StalledDisks() {
        watch.on_answer(Instant{}, 0, false);
        watch.on_submit(Instant{1s}, 1);
    }
    std::string warnings_at(Duration time) {
        Facts facts = cluster_of(3);
        facts.replicas[0].writes = watch.report(Instant{time});
        return warnings_of(facts);
    }
    WriteWatch watch;
};

TEST_F(StalledDisks, AreNoDangerToHa) {
    watch.on_slow_disks(Instant{2s}, true);
    watch.on_submit(Instant{10s}, 2);
    watch.mark_as_renewal(2);
    watch.on_answer(Instant{10s}, 2, false);
    EXPECT_EQ(warnings_at(40s), "long_gap/disks 1");
    watch.on_answer(Instant{45s}, 1, false);
    watch.on_slow_disks(Instant{55s}, false);
    EXPECT_EQ(warnings_at(100s), "past long_gap/disks 1");
}

TEST_F(StalledDisks, UnlessItsRenewalWaitsOrFailsToo) {
    watch.on_slow_disks(Instant{2s}, true);
    watch.on_submit(Instant{10s}, 2);
    watch.mark_as_renewal(2);
    EXPECT_EQ(warnings_at(39s), "long_gap/disks 1");
    EXPECT_EQ(warnings_at(41s), "long_gap/writes 1");
    watch.on_answer(Instant{42s}, 2, true);
    EXPECT_EQ(warnings_at(43s), "long_gap/writes 1");
}

TEST_F(StalledDisks, ATimeoutOfAnotherWriteDoesNotCountForTheNextRenewal) {
    watch.on_slow_disks(Instant{2s}, true);
    watch.on_answer(Instant{40s}, 1, true);
    watch.on_submit(Instant{41s}, 2);
    watch.mark_as_renewal(2);
    watch.on_answer(Instant{41s}, 2, false);
    EXPECT_EQ(warnings_at(42s), "long_gap/disks 1");
}

TEST_F(StalledDisks, HideNoGapBeforeThem) {
    watch.on_slow_disks(Instant{35s}, true);
    watch.on_answer(Instant{50s}, 1, false);
    EXPECT_EQ(warnings_at(50s), "past long_gap/writes 1");
}

}  // namespace
}  // namespace health::health_test
