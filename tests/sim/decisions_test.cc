// The checks that compare a decision with the true state of the simulated hosts.
#include <chrono>
#include <memory>

#include <gtest/gtest.h>

#include "sim/cluster/plan_check.h"
#include "sim/world/confirmation_check.h"
#include "sim/world/true_problems.h"

namespace sim::decisions_test {
namespace {

namespace change = reconfig::change;

TEST(Decisions, AFileIsConfirmedOnlyOnEnoughDisks) {
    for (const std::uint32_t disks : {1U, 2U}) {
        Findings findings;
        std::string running = "old";
        ConfirmationCheck check(
            findings, 3, [&](std::uint32_t node) { return node < disks ? running : "old"; },
            [&](std::uint32_t /*node*/) { return running; });
        for (const std::uint32_t version : {1U, 2U}) {
            check.on(ConfigLoaded{{}, {version, 0b111, {}}});
            check.on(QuorumInput{{}, QuorumInput::Kind::kConfirmed, version});
            running = "new";
        }
        EXPECT_EQ(findings.first().has_value(), disks == 1);
    }
}

TEST(Decisions, ThePlannerKeepsQuorumAndRefusesNothingHarmless) {
    PlanTruth truth{
        .from = {1, 0b111, {}}, .to = {2, 0b011, {}}, .members = 0b011, .stored = 0b011};
    EXPECT_FALSE(wrong_decision(change::Write{}, truth));
    EXPECT_TRUE(wrong_decision(change::Refuse{}, truth));
    truth.stored = 0b001;
    EXPECT_TRUE(wrong_decision(change::Write{}, truth));
    truth.members = truth.stored = 0b101;
    EXPECT_TRUE(wrong_decision(change::Write{}, truth));
    EXPECT_FALSE(wrong_decision(change::Refuse{}, truth));
    truth.to.listed = 0b1111;
    EXPECT_FALSE(wrong_decision(change::Done{}, truth));
    truth.outdated = 0b100;
    EXPECT_TRUE(wrong_decision(change::Done{}, truth));
}

TEST(Decisions, AListOfProblemsHasTheTrueEntries) {
    using health::Cause;
    const Options options = draw_options(1, 1, std::chrono::seconds{10}, "calm", Layer::kStack);
    EventQueue queue;
    Recorder recorder(Seq{0}, 1);
    Wire wire(options, queue);
    SimNodes off;
    off.push_back(std::make_unique<SimNode>(Surroundings{options, queue, wire, recorder}, 0));
    health::Health list;
    const auto verdict = [&] { return wrong_entry(list, 0, off, options).value_or(""); };
    EXPECT_EQ(verdict(), "its list lacks totemd_down of (1)");
    list.problems.push_back({Cause::kRingDown, {id_of(0)}});
    EXPECT_EQ(verdict(), "its list has totemd_down with the wrong severity");
    list.problems.back().severity = health::Severity::kCritical;
    EXPECT_EQ(verdict(), "");
    list.problems.push_back({Cause::kRingHung, {id_of(1)}});
    EXPECT_EQ(verdict(), "its list falsely has totemd_hung of (2)");
}

}  // namespace
}  // namespace sim::decisions_test
