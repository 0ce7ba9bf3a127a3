// Faults that wait for a moment, the administrator's changes of links and timers, and which
// checkers a run gets.
#include <algorithm>
#include <chrono>
#include <fstream>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "sim/model/moments.h"
#include "sim/scenario/campaign.h"
#include "sim/trace/promise_record.h"
#include "tests/sim/scratch_file.h"

namespace sim::strikes_test {
namespace {

using namespace std::chrono_literals;

totem::Result<Scenario> load(const std::string& text) {
    const std::string path = scratch_file("strikes_test.toml");
    std::ofstream(path) << text;
    return load_scenario(path);
}

// Three sound nodes that all run totemd, with so many seconds for faults.
Options cluster(const std::string& profile, int networks = 1, int seconds = 30) {
    return load("nodes = 3\nseconds = " + std::to_string(seconds) +
                "\ntimers = 'shipped'\nlink_layer = [1, 2, 3]\n"
                "fast_exclusion_ms = 3000\nprofile = '" +
                profile + "'\nnetworks = " + std::to_string(networks) + "\n[quorum]\n")
        ->options;
}

struct Seen {
    Schedule begun;
    std::vector<Duration> recoveries;  // of node 2, once the first ring has formed
    Tally tally;
};

class Watcher : public Checker {
  public:
    Watcher(Findings& findings, Seen& seen) : Checker("watcher", findings), seen_(&seen) {}

    using Checker::on;
    void on(const FaultChanged& event) override {
        if (event.begins) {
            seen_->begun.push_back(*event.fault);
            seen_->begun.back().at = event.where.at.time_since_epoch();
        }
    }
    void on(const StateChanged& event) override {
        const Duration at = event.where.at.time_since_epoch();
        if (event.where.node == 1 && event.to == totem::State::kRecovery && at > 4s && at < 30s) {
            seen_->recoveries.push_back(at);
        }
    }

  private:
    Seen* seen_;
};

Seen play(const Options& options, const Schedule& schedule) {
    Seen seen;
    World world(options, schedule);
    world.recorder().add_checker<Watcher>(seen);
    const Outcome outcome = world.run();
    EXPECT_EQ(outcome.violation.value_or(Violation{}).evidence, "");
    seen.tally = outcome.tally;
    return seen;
}

Fault new_ring(Duration at) { return {at, {}, fault::ForceGather{0b001}}; }

TEST(Strikes, BeginOnceAfterTheirLastMoment) {
    const Trigger soon{moment("recovery"), 0b010, {}, 300us};
    const Trigger late{moment("recovery"), 0b010, {}, 3s};
    const Trigger impatient{moment("recovery"), 0b010, 500ms};
    Seen seen = play(cluster("calm"), {new_ring(6s),
                                       new_ring(8s),
                                       new_ring(10s),
                                       {5s, {}, fault::Burst{1, 1}, {soon}},
                                       {5s, {}, fault::Burst{1, 1}, {late, soon}},
                                       {5s, {}, fault::Burst{1, 1}, {impatient}}});
    std::erase_if(seen.begun, [](const Fault& fault) { return !fault.is<fault::Burst>(); });
    ASSERT_EQ(seen.recoveries.size(), 3U);
    ASSERT_EQ(seen.begun.size(), 2U);
    EXPECT_EQ(seen.begun[0].at, seen.recoveries[0] + 300us);
    EXPECT_EQ(seen.begun[1].at, seen.recoveries[2] + 300us);
}

TEST(Strikes, FindEachUsualMomentAroundAPowerCut) {
    Trigger trigger{.nodes = 0b111};
    const auto names = trigger.fields(0).front().choices();
    Schedule schedule{{6s, 8s, fault::Crash{0b100, DiskFate::kPowerCut}}};
    for (std::uint32_t place = 0; place < names.size(); ++place) {
        trigger.moment = static_cast<Moment>(place);
        schedule.push_back({5s, {}, fault::Burst{0, place}, {trigger}});
    }
    std::set<std::string_view> missed(names.begin(), names.end());
    for (const Fault& fault : play(cluster("one-fault-files"), schedule).begun) {
        if (const auto* const mark = fault.as<fault::Burst>()) {
            missed.erase(names.at(mark->messages));
        }
    }
    for (const char* rare :
         {"pause-noticed", "client-started", "contact-changed", "quorum-input", "device-vote",
          "reloaded", "config-written", "config-asked", "config-fetched", "config-stored",
          "config-confirmed", "store-failed", "backlog-written", "side-chosen"}) {
        missed.erase(rare);
    }
    EXPECT_EQ(missed, std::set<std::string_view>{});
}

TEST(Strikes, AreReadFromASeedFile) {
    const std::string head =
        "nodes = 3\nprofile = 'calm'\n[[fault]]\nkind = 'crash'\nnodes = [1]\n";
    const auto read =
        load(head + "on = 'stored'\nthen = 'gather'\nthen_nodes = [2]\nthen_delay = '1ms'");
    ASSERT_TRUE(read) << read.error();
    EXPECT_EQ(explain(read->schedule.at(0)),
              "after stored on [1, 2, 3], and 1ms after gather on [2], totemd crashes on [1]");
    EXPECT_EQ(load(format_scenario(*read))->schedule, read->schedule);
    EXPECT_NE(load(head + "on = 'noon'").error().find("must be started, stopped"),
              std::string::npos);
    EXPECT_NE(load(head + "then = 'gather'").error().find("fault.on is missing"),
              std::string::npos);
}

TEST(Strikes, ShrinkToTheTriggerThatMatters) {
    const Fault large{1s,
                      {},
                      fault::ArbiterCrash{},
                      {{moment("stored"), 0b111, 2s, 1ms}, {moment("gather"), 0b111, 2s, 1ms}}};
    const Fault small = simplified(large, [](const Fault& fault) {
        return std::ranges::any_of(fault.triggers, [](const Trigger& each) {
            return each.moment == moment("gather") && (each.nodes & 0b010U) != 0;
        });
    });
    EXPECT_EQ(describe(small), describe({1s, {}, large.kind, {{moment("gather"), 0b010}}}));
}

TEST(Strikes, AreDrawnOfTheKindsThatTheProfileHas) {
    Request request;
    request.profile = "pause";
    std::set<std::string_view> kinds;
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
        Schedule second = draw_scenario(request, seed).schedule;
        std::erase_if(second, [](const Fault& fault) { return fault.triggers.size() != 2; });
        for (const Fault& fault : second) {
            kinds.insert(fault.name());
        }
    }
    EXPECT_EQ(kinds, std::set<std::string_view>{"host-pause"});
}

TEST(RingReloads, MoveALinkAndPreferAnotherWithinOneRing) {
    const Seen seen = play(cluster("calm", 2), {{5s, 7s, fault::MoveLink{0b001, 0}},
                                                {20s, 5s, fault::PreferNetwork{0b011, 1}}});
    EXPECT_TRUE(seen.recoveries.empty());
    EXPECT_EQ(std::ranges::count(seen.begun, "cut", &Fault::name), 1);
    EXPECT_TRUE(seen.tally.contains("N4"));
}

TEST(RingReloads, LowerTheTimeToExcludeANode) {
    const Seen seen = play(cluster("calm"),
                           {{5s, 20s, fault::SetToken{0b111, 50}}, {15s, 8s, fault::Crash{0b100}}});
    ASSERT_FALSE(seen.recoveries.empty());
    EXPECT_GT(seen.recoveries.front(), 16s);
    EXPECT_LT(seen.recoveries.front(), 17s);
}

TEST(Premises, ACheckerRunsInAnyProfileUntilAFaultThatItsPromiseLeavesOut) {
    const Fault crash{20s, 8s, fault::Crash{0b100}};
    const Fault loss{5s, 1s, fault::Loss{{0b100, 0b011}, 100}};
    EXPECT_TRUE(play(cluster("calm"), {crash}).tally.contains("L10"));
    EXPECT_FALSE(play(cluster("calm"), {loss, crash}).tally.contains("L10"));
    EXPECT_GT(play(cluster("files", 1, 60), {loss, crash}).tally["L22"].checked, 0U);
    EXPECT_EQ(play(cluster("files"), {loss, crash}).tally["L22"].checked, 0U)
        << "no gap can reach 45 s";
}

}  // namespace
}  // namespace sim::strikes_test
