// The list of problems, lost redundancy, and the watch over writes.
#include "health/health.h"

#include <set>

#include <gtest/gtest.h>

#include "health/margins.h"
#include "health/ping_loss.h"
#include "health/redundancy.h"
#include "tests/health/clusters.h"

namespace health::health_test {
namespace {

using namespace std::chrono_literals;
using Result = Outlook::Result;

Result without(const Facts& facts, std::uint32_t node) {
    return outlook_without(facts, NodeId{node}).result;
}

TEST(Health, AWholeClusterHasNoWarningHoweverSmall) {
    for (const Facts& facts : {cluster_of(1), cluster_of(2), cluster_of(2, 1), cluster_of(4)}) {
        EXPECT_EQ(assess(facts).level(), 0) << problems_of(facts) << warnings_of(facts);
    }
}

TEST(Health, ABrokenInvariantIsCriticalAndBlocksNoStart) {
    Facts facts = cluster_of(3);
    facts.present.events = decode(encode(Event(Invariant{}, {facts.self})));
    facts.replicas[0].alerts = {report_of({.cause = Cause::kBrokenInvariant})};
    EXPECT_EQ(problems_of(facts),
              "broken_invariant/totemd 1!: 1 systemctl restart totemd; "
              "broken_invariant 1!: 1 systemctl restart cfsd");
    EXPECT_EQ(assess(facts).blocker(), nullptr);
}

TEST(Health, AProblemIsCriticalOnlyOnItsOwnNode) {
    Facts facts = cluster_of(3);
    facts.replicas[2] = {NodeId{3}, Presence::kDown};
    EXPECT_EQ(problems_of(facts),
              "cfsd_down 3: 3 systemctl reset-failed cfsd; systemctl start cfsd");
    EXPECT_EQ(warnings_of(facts), "low_redundancy/writes 3");
    EXPECT_EQ(assess(facts).blocker(), nullptr);
    facts.replicas = {{NodeId{1}, Presence::kDown}};
    EXPECT_EQ(problems_of(facts),
              "cfsd_down 1!: 1 systemctl reset-failed cfsd; systemctl start cfsd");
    EXPECT_EQ(without(facts, 2), Result::kUnknown);
}

TEST(Health, EveryReadOnlyReasonIsAProblemEvenAnUnknownOne) {
    for (const char* reason :
         {"starting", "no-quorum", "foreign", "stalled", "founding", "voting", "unlisted", "newer",
          "older", "store-failed", "stopped", "of-the-future"}) {
        Facts facts = cluster_of(3);
        facts.replicas[0].reason = reason;
        EXPECT_TRUE(problems_of(facts).starts_with("read_only/" + std::string(reason) + " 1!"));
    }
}

TEST(Health, APmxcfsWithQuorumIsCriticalButBlocksNoStart) {
    Facts facts = cluster_of(3);
    facts.replicas[2].presence = Presence::kDown;
    facts.replicas[0].pmxcfs.denied = {NodeId{3}};
    EXPECT_EQ(problems_of(facts), "pmxcfs/denied 3: 3 quorate-move to-cfsd --local");
    facts.replicas[1].pmxcfs.quorate = {NodeId{3}};
    EXPECT_EQ(problems_of(facts), "pmxcfs/quorate 3!: 3 quorate-move to-cfsd --local");
    EXPECT_EQ(assess(facts).blocker(), nullptr);
}

TEST(Health, AnOverrideIsOfferedOnlyIfEachMissingNodeMayBeOff) {
    Facts facts = without_last(without_last(cluster_of(3)));
    facts.replicas[0].reason = "no-quorum";
    EXPECT_EQ(problems_of(facts), "no_quorum/missing 1!: 1 pvecm expected 1; silent 23");
    facts.present.events = decode("stale_config 1 0 1 peer=2 via=1 what=apart\n");
    EXPECT_EQ(problems_of(facts), "no_quorum 1!; rival_config/apart 2; silent 3");
    facts.present.events = decode("stale_config 1 0 1 peer=1 via=2 what=removed\n");
    EXPECT_EQ(problems_of(facts), "removed 1!: 1 pvecm leave");
    facts.present.events = decode("stale_config 1 0 1 peer=1 via=2 what=removed text=majority\n");
    EXPECT_EQ(problems_of(facts), "removed/majority 1!: 1 pvecm leave");
}

TEST(Health, NoOverrideIsOfferedWhileQuorumReturnsByItself) {
    Facts facts = without_last(cluster_of(3));
    facts.replicas.clear();
    facts.votes.quorate = false;
    EXPECT_EQ(problems_of(facts), "no_quorum/forming 1!; silent 3");
    facts.votes.waiting_for_all = true;
    EXPECT_EQ(problems_of(facts), "no_quorum/missing 1!: 1 pvecm expected 2; silent 3");
    facts = without_last(without_last(cluster_of(4)));  // it had won the tie
    facts.replicas.clear();
    facts.votes.suspended = true;
    EXPECT_EQ(problems_of(facts), "no_quorum/suspended 1!; silent 34");
}

TEST(Health, ASilentMemberIsNotTakenForHungDaemons) {
    Facts facts = cluster_of(3);
    facts.replicas[1].presence = facts.replicas[2].presence = Presence::kNoAnswer;
    facts.present.events = decode("peer 1 0 1 peer=3 heard=2900 echoed=2900 fresh=1500\n");
    EXPECT_EQ(problems_of(facts), "silent 3");
}

TEST(Health, ATransferOverASlowLineIsNotTakenForHungDaemons) {
    Facts facts = cluster_of(3);
    facts.replicas[0].members = {NodeId{1}, NodeId{2}, NodeId{3}};
    facts.replicas[0].synced = {NodeId{1}, NodeId{2}};
    facts.replicas[1].presence = facts.replicas[2].presence = Presence::kNoAnswer;
    EXPECT_EQ(problems_of(facts),
              "unchecked/cfsd 2; catching_up/silent 3: 3 systemctl restart cfsd");
}

TEST(Health, ATransferIsNotBlamedWhenAnotherMembersAnswerHasPassedIt) {
    Facts facts = cluster_of(3);
    facts.replicas[0].reason = "behind";
    facts.replicas[1].presence = Presence::kNoAnswer;
    EXPECT_EQ(problems_of(facts), "catching_up 1!; cfsd_hung 2: 2 systemctl restart cfsd");
}

TEST(Health, ANodeBehindACongestedLineDoesNotBlameTheOthers) {
    Facts facts = cluster_of(3);
    facts.replicas[1].presence = facts.replicas[2].presence = Presence::kNoAnswer;
    EXPECT_EQ(problems_of(facts),
              "cfsd_hung 23: 2 systemctl restart cfsd: 3 systemctl restart cfsd");
    facts.present.events = decode("path 1 0 1 peer=2 loss_in=13\npath 1 0 1 peer=3 loss_in=23\n");
    EXPECT_EQ(problems_of(facts), "loss 23; unchecked/line 23");
}

TEST(Health, OtherReleasesAreNamedAndStillCountAsReplicas) {
    Facts facts = cluster_of(3);
    facts.release = facts.replicas[0].release = "new";
    EXPECT_EQ(problems_of(facts), "mixed_releases/cfsd 23");
    EXPECT_EQ(without(facts, 2), Result::kSafe);
}

TEST(Catalogue, EveryRowIsUniqueAndHasOnlyKnownFields) {
    const auto unknown_fields = [](std::string_view pattern, std::string_view known) {
        EXPECT_EQ(std::ranges::count(pattern, '['), std::ranges::count(pattern, ']')) << pattern;
        EXPECT_EQ(std::ranges::count(pattern, '['), std::ranges::count(pattern, '|')) << pattern;
        std::string unknown;
        static_cast<void>(fill(pattern, true, [&](char field) {
            unknown.append(!known.contains(field) ? 1 : 0, field);
            return std::string();
        }));
        return unknown;
    };
    std::set<std::string> names;
    for (const Problem& each : catalogue()) {
        const Problem row = problem_of(each.cause, each.variant);
        const std::string name = std::string(row.name).append("/").append(row.variant);
        EXPECT_TRUE(names.insert(name).second) << name;
        EXPECT_EQ(unknown_fields(row.text, "nNoedt") + unknown_fields(row.advice, "noedt") +
                      unknown_fields(row.condition, "noedt") + unknown_fields(row.command, "p") +
                      unknown_fields(row.reading, "nvlxVL"),
                  "")
            << name;
    }
}

TEST(Catalogue, AReportCarriesItsRowAndQuotesAnyText) {
    const Report report = report_of({.cause = Cause::kOrphanedGuests, .detail = "/[a|b] 5%d %"});
    EXPECT_EQ(report.severity, "warning");
    const Finding finding = finding_of(NodeId{2}, report);
    EXPECT_EQ(finding.cause, Cause::kOrphanedGuests);
    EXPECT_EQ(fill(problem_of(finding).text, true, [](char) { return "?"; }),
              "Guests belong to a node that was removed or renamed: /[a|b] 5%d %.");
}

TEST(Health, ReportsOfOtherReleasesAreListedUnderTheirOwnNames) {
    Facts facts = cluster_of(3);
    facts.replicas[0].alerts = {{"broken", "critical", "a", "", "", "mend"}};
    facts.replicas[1].alerts = facts.replicas[2].alerts = {{"worn", "warning", "b"}};
    EXPECT_EQ(problems_of(facts), "broken 1!: 1 mend");
    EXPECT_EQ(warnings_of(facts), "worn 23");
}

TEST(Health, NoOverrideIsOfferedWhileThisNodeFailsItsOwnChecks) {
    Facts facts = without_last(without_last(cluster_of(3)));
    facts.replicas.clear();
    facts.host.daemons = {{.program = "totemd", .objection = "no key"}};
    EXPECT_EQ(problems_of(facts), "no_quorum/own 1!; silent 23");
    facts.host = {.running = {{"port", "2"}}, .joined = {{"port", "1"}}};
    EXPECT_EQ(problems_of(facts), "no_quorum/own 1!; settings_changed 1; silent 23");
}

TEST(Health, AFailedStartHidesAnEarlierStopButNotItsOwn) {
    Facts facts{.self = NodeId{1}};
    facts.records = {facts.self, decode("stopped 1 1 1000 what=duplicate_id\n")};
    facts.host.daemons = {{.program = "totemd", .fatal_error = "error", .failed_at = 1500}};
    EXPECT_TRUE(problems_of(facts).ends_with("duplicate_id/stopped 1")) << problems_of(facts);
    facts.host.daemons[0].failed_at = 60'000;
    EXPECT_EQ(problems_of(facts),
              "totemd_down/failed 1!: 1 systemctl reset-failed totemd; systemctl start totemd");
}

TEST(Health, TheNumberOfFilesFillsTheTreeToo) {
    Facts facts = cluster_of(3);
    facts.host.mount = {.bytes_max = 100'000'000, .files = 900, .files_max = 1000};
    EXPECT_EQ(problems_of(facts) + warnings_of(facts), "files_full/nearly 1");
    facts.host.mount.files = 1000;
    EXPECT_EQ(problems_of(facts), "files_full 1!");
}

TEST(Health, AStalledWriteIsPastOnceItsNodeHasRestarted) {
    const std::string stall = "disk 3 1 1000 what=ring_id text=waiting\n";
    Facts facts = cluster_of(3);
    facts.records = {facts.self, decode(stall)};
    EXPECT_EQ(problems_of(facts), "slow_disk 3");
    facts.records.events = decode(stall + "started 3 2 2000\n");
    EXPECT_EQ(problems_of(facts), "past slow_disk 3");
    facts.records.events = decode(
        "disk 1 1 1000 what=ring_id text=waiting\ndisk 2 1 1000 what=records text=waiting\n");
    EXPECT_EQ(problems_of(facts), "past slow_disk 12");
}

TEST(PingLoss, CountsLostPingsButNeitherLateAnswersNorAWholeOutage) {
    PingLoss loss;
    for (std::uint64_t pings = 10; pings <= 200; pings += 5) {
        loss.on_sample({pings, pings - pings % 2, true});
    }
    EXPECT_EQ(loss.percent(), 0U);
    loss.on_sample({300, 200, false});
    loss.on_sample({305, 205, true});
    EXPECT_EQ(loss.percent(), 4U);
    for (std::uint64_t i = 0; i <= 20; ++i) {  // after the counters were cleared
        loss.on_sample({4 * i, 3 * i, true});
    }
    EXPECT_EQ(loss.percent(), 25U);
}

TEST(Redundancy, AWarningComparesWithEverythingUp) {
    EXPECT_EQ(warnings_of(without_last(cluster_of(3))), "low_redundancy/quorum 3");
    EXPECT_EQ(warnings_of(without_last(cluster_of(5))), "low_redundancy/fewer 5");
    Facts facts = cluster_of(4);
    facts.nodes[3].votes = 0;
    facts.votes = {true, true, 4, 2, 3, 3};
    EXPECT_EQ(warnings_of(without_last(facts)), "");
}

TEST(Redundancy, ARebootNeedsQuorumAndReplicas) {
    EXPECT_EQ(without(cluster_of(1), 1), Result::kLosesQuorum);
    EXPECT_EQ(without(cluster_of(2), 2), Result::kLosesQuorum);
    EXPECT_EQ(without(cluster_of(2, 1), 1), Result::kSafe);
    EXPECT_EQ(without(without_last(cluster_of(3)), 2), Result::kLosesQuorum);
    EXPECT_EQ(without(without_last(cluster_of(3)), 3), Result::kAway);
    EXPECT_EQ(without(without_last(cluster_of(3, 2)), 2), Result::kLosesWrites);
    Facts facts = cluster_of(3);
    facts.replicas[2].reason = "behind";
    EXPECT_EQ(without(facts, 2), Result::kLosesWrites);
    EXPECT_EQ(without(facts, 3), Result::kSafe);
    facts.replicas.clear();
    EXPECT_EQ(without(facts, 2), Result::kSafe);
}

std::string after(const WriteWatch& watch, Duration time) {
    Facts facts = cluster_of(3);
    facts.replicas[0].writes = watch.report(Instant{time});
    return problems_of(facts);
}

TEST(Writes, AFailureIsPastOnceAWriteSucceedsUnlessTheyKeepFailing) {
    WriteWatch watch;
    watch.on_answer(Instant{}, 0, false);
    watch.on_failure(Instant{1s});
    EXPECT_EQ(after(watch, 2s), "writes_fail 1!");
    EXPECT_EQ(after(watch, 12s), "past writes_fail 1");
    watch.on_answer(Instant{2s}, 1, false);
    EXPECT_EQ(after(watch, 2s), "past writes_fail 1");
    watch.on_failure(Instant{3s});
    watch.on_answer(Instant{4s}, 2, false);
    EXPECT_EQ(after(watch, 5s), "writes_fail 1!");
    EXPECT_EQ(after(watch, 3s + WriteWatch::kMemory), "");
}

TEST(Writes, ThoseBeforeTheFilesAreFirstWritableAreNoProblem) {
    WriteWatch watch;
    watch.on_failure(Instant{1s});
    EXPECT_EQ(after(watch, 1s), "");
    watch.on_submit(Instant{1s}, 1);
    watch.on_answer(Instant{2s}, 1, true);
    watch.on_submit(Instant{2s}, 2);
    watch.on_answer(Instant{9s}, 0, false);
    watch.on_answer(Instant{9s}, 2, false);
    EXPECT_EQ(after(watch, 9s), "");
}

TEST(Writes, OneThatWaitsIsSlowBeforeItEnds) {
    WriteWatch watch;
    watch.on_submit(Instant{1s}, 1);
    EXPECT_EQ(after(watch, 2s), "");
    EXPECT_EQ(after(watch, 30s), "writes_slow 1");
    watch.on_answer(Instant{30s}, 1, false);
    EXPECT_EQ(after(watch, 45s), "past writes_slow 1");
}

TEST(Writes, AGapLastsFromTheFirstAttemptInVainToTheNextSuccess) {
    WriteWatch watch;
    const auto fail = [&watch](Duration from, Duration to) {
        for (; from <= to; from += 10s) {
            watch.on_failure(Instant{from});
        }
    };
    fail(0s, 90s);  // before the first quorum
    watch.on_answer(Instant{95s}, 0, false);
    EXPECT_EQ(watch.report(Instant{95s}).gap, 0);
    fail(100s, 100s);  // and nothing is tried for a minute
    watch.on_answer(Instant{160s}, 0, false);
    EXPECT_EQ(watch.report(Instant{160s}).gap, 0);
    fail(200s, 230s);
    watch.on_submit(Instant{240s}, 1);
    EXPECT_EQ(watch.report(Instant{243s}).gap, 43'000);
    watch.on_answer(Instant{245s}, 1, false);
    Facts facts = cluster_of(3);
    facts.replicas[2].writes = watch.report(Instant{800s});
    EXPECT_EQ(facts.replicas[2].writes.gap, 45'000);
    EXPECT_EQ(warnings_of(facts), "past long_gap/writes 3");
    EXPECT_EQ(watch.report(Instant{845s}).gap, 0);
}

// A ring with a detection time of 3 s, which is sampled twice a second.
class MeasuredRing : public testing::Test {
  protected:
    // Without a rotation, no token comes.
    void run(Duration time, std::optional<Duration> rotation, Duration round_trip = 1ms) {
        std::vector<totem::link::PathStatus> paths(2);
        paths[0].peer = paths[1].peer = NodeId{3};
        paths[0].round_trip = round_trip;
        paths[1].round_trip = 900ms;
        sample_.rings += rotation && !sample_.operational ? 1U : 0U;
        sample_.operational = sample_.quorate = rotation.has_value();
        for (const Instant end = sample_.now + time; sample_.now < end;) {
            sample_.now += 500ms;
            for (; rotation && sample_.last_token + *rotation <= sample_.now; ++sample_.tokens) {
                sample_.last_token += *rotation;
            }
            margins_.on_tick(sample_, paths);
        }
    }

    [[nodiscard]] Facts facts() const {
        Facts facts = cluster_of(3);
        facts.present.events = margins_.events();
        for (Event& event : facts.present.events) {
            event.stamp().node = facts.self;
        }
        return facts;
    }

  private:
    Margins margins_;
    Margins::Sample sample_{.hold = 560ms, .detection = 3s};
};

TEST_F(MeasuredRing, TheFirstQuorumAnIdleTokenAndASlowSpareNetworkAreNoWarning) {
    run(120s, std::nullopt);
    run(60s, 565ms);
    EXPECT_EQ(assess(facts()).level(), 0) << problems_of(facts()) << warnings_of(facts());
}

TEST_F(MeasuredRing, AFullLinkIsAWarningForTenMinutes) {
    run(10s, 1100ms, 380ms);
    EXPECT_EQ(warnings_of(facts()), "slow_round_trip 3");
    EXPECT_EQ(without(facts(), 2), Result::kUnsteady);
    EXPECT_EQ(without(facts(), 3), Result::kSafe);
    run(590s, 10ms);
    EXPECT_EQ(warnings_of(facts()), "past slow_round_trip 3");
    EXPECT_EQ(without(facts(), 2), Result::kSafe);
    run(11s, 10ms);
    EXPECT_EQ(warnings_of(facts()), "");
}

TEST_F(MeasuredRing, ALateTokenAndALongGapAreWarnings) {
    run(5s, 10ms);
    run(25s, std::nullopt);
    run(5s, 10ms);
    EXPECT_EQ(warnings_of(facts()), "");
    run(35s, std::nullopt);
    run(15s, 10ms);
    run(5s, 2200ms);
    EXPECT_EQ(warnings_of(facts()), "past long_gap 1; slow_rotation 1");
}

// Node 1 sees `left` go every 20 s, and is asked at 100 s.
Facts after_drops(int count, const std::string& members, const std::string& left,
                  const std::string& how) {
    Facts facts = cluster_of(3);
    facts.records.self = facts.self;
    const std::string text = "lost 1 1 1 peer=3 what=" + how +
                             "\nmembership 1 1 1 members=" + members + " left=" + left + '\n';
    for (std::int64_t drop = 1; drop <= count; ++drop) {
        for (Event event : decode(text)) {
            event.stamp().id = std::ssize(facts.records.events);
            event.stamp().time = 10'000 + drop * 20'000;
            facts.records.events.push_back(event);
        }
    }
    facts.present.events = decode("withdrawn 1 0 100000 peer=1 what=none\n");
    return facts;
}

TEST(Redundancy, ANodeThatKeepsDroppingOutIsNotReliedOn) {
    EXPECT_EQ(warnings_of(after_drops(1, "1,2", "3", "silent")), "");
    EXPECT_EQ(warnings_of(after_drops(2, "1,2", "3", "silent")), "past unsteady 3");
    EXPECT_EQ(warnings_of(after_drops(4, "1,2", "3", "left")), "");
    EXPECT_EQ(warnings_of(after_drops(4, "1", "2,3", "silent")), "unsteady 1");
    const Facts facts = after_drops(4, "1,2", "3", "silent");
    EXPECT_EQ(warnings_of(facts), "unsteady 3");
    EXPECT_EQ(without(facts, 2), Result::kUnsteady);
    EXPECT_EQ(without(facts, 3), Result::kSafe);
}

TEST(Redundancy, ANodeThatLosesFramesOnEveryNetworkIsNotReliedOn) {
    Facts facts = cluster_of(3);
    const std::string lossy = "path 1 0 1 peer=3 what=up loss_in=15\n";
    facts.present.events = decode(lossy);
    EXPECT_EQ(outlook_without(facts, NodeId{2}).lacking, Nodes{NodeId{3}});
    facts.present.events = decode(lossy + "path 1 0 1 peer=3 what=up network=1\n");
    EXPECT_EQ(without(facts, 2), Result::kSafe);
    facts.present.events = decode(lossy + "path 1 0 1 peer=2 what=up loss_out=15\n");
    EXPECT_EQ(outlook_without(facts, NodeId{2}).lacking, Nodes{NodeId{1}});
    EXPECT_EQ(without(facts, 1), Result::kSafe);
}

TEST(Health, AnMtuThatComesAndGoesIsLoss) {
    const std::string small = "path 1 0 1 peer=2 mtu_in=1468\n";
    Facts facts = cluster_of(3);
    facts.present.events = decode(small);
    facts.records = {facts.self, decode("path 1 0 1 peer=2\n" + small)};
    EXPECT_EQ(problems_of(facts), "mtu 2");
    facts.records.events = decode(small + "path 1 0 1 peer=2\n" + small);
    EXPECT_EQ(problems_of(facts), "loss/large 2");
}

TEST(Health, ALostAddressIsNoMatterOfCables) {
    Facts facts = cluster_of(3);
    facts.present.events = decode(
        "interface 1 0 1 what=down text=10.0.0.1 network=0\n"
        "path 1 0 1 peer=2 in=interface_down network=0\n");
    EXPECT_EQ(problems_of(facts), "interface_down/address 1");
}

TEST(Health, AnInterfaceThatIsDownExplainsWhyFramesPassOneWay) {
    const std::string path = "path 1 0 1 peer=2 out=dead network=1\n";
    Facts facts = cluster_of(3);
    facts.present.events = decode("interface 1 0 1 what=down network=1\n" + path);
    EXPECT_EQ(problems_of(facts), "interface_down 1");
    facts.present.events = decode("interface 1 0 1 what=down network=0\n" + path);
    EXPECT_EQ(problems_of(facts), "interface_down 1; one_way 1");
}

TEST(Health, EvidenceOfAnOwnFaultRulesOutAnOverride) {
    Facts facts = without_last(without_last(cluster_of(3)));
    facts.replicas.clear();
    facts.present.events = decode("interface 1 0 1 what=down\ninterface 1 0 1 what=up network=1\n");
    EXPECT_EQ(problems_of(facts), "no_quorum/own 1!; interface_down 1; silent 23");
    facts.present.events.clear();
    facts.host.routes = {
        {NodeId{2}, 0, "", "none"}, {NodeId{3}, 0, "", "none"}, {NodeId{2}, 1}, {NodeId{3}, 1}};
    EXPECT_EQ(problems_of(facts), "no_quorum/own 1!; no_route 1; silent 23");
    facts.host.routes.resize(2);
    EXPECT_EQ(problems_of(facts), "no_quorum/own 1!; no_route 1");
}

}  // namespace
}  // namespace health::health_test
