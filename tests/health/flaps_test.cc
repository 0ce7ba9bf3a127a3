// A line that flaps is one trouble, and no sound node is blamed for it.
#include "health/flaps.h"

#include <gtest/gtest.h>

#include "health/notifier.h"
#include "tests/health/clusters.h"

namespace health::flaps_test {
namespace {

using health_test::listed;

Nodes ids(std::initializer_list<std::uint32_t> numbers) {
    Nodes nodes;
    for (const std::uint32_t number : numbers) {
        nodes.push_back(NodeId{number});
    }
    return nodes;
}

// What node 1 records of its two networks to the nodes behind a line.
class Line {
  public:
    Line(std::uint32_t count, Nodes far)
        : facts(health_test::cluster_of(count)), far_(std::move(far)) {
        facts.records.self = facts.self;
    }

    void outage(Millis seconds, LossReason reason = LossReason::kSilent, int networks = 2) {
        for (const NodeId peer : far_) {
            record(Lost{{.peer = peer}, reason});
        }
        pass(seconds);
        for (const NodeId peer : far_) {
            for (int network = 0; network < networks; ++network) {
                record(Path{.peer = peer, .state = PathState::kUp, .network = network});
            }
        }
        record(Membership{.joined = far_});
    }
    void pass(Millis seconds, bool silent = false) {
        now_ += seconds * 1000;
        const Stamp stamp{facts.self, 0, now_};
        facts.present.events.clear();
        for (const NodeId peer : far_) {
            const Millis age = silent ? seconds * 1000 : 0;
            facts.present.events.emplace_back(
                Peer{{.peer = peer, .heard = age, .echoed = age, .fresh = 1500}, Withdrawal::kNone},
                stamp);
            for (const int network : {0, 1}) {
                facts.present.events.emplace_back(
                    Path{.peer = peer, .state = PathState::kUp, .network = network}, stamp);
            }
        }
    }
    void record(Event event) {
        event.stamp() = {facts.self, std::ssize(facts.records.events), now_};
        facts.records.events.push_back(std::move(event));
    }
    [[nodiscard]] std::string folded(std::vector<Finding> found = {}) const {
        fold_flapping(facts, found);
        return listed(found);
    }

    Facts facts;

  private:
    Nodes far_;
    Millis now_ = 1'000'000;
};

Line flapping(std::uint32_t count, const Nodes& far) {
    Line line(count, far);
    line.outage(6);
    line.outage(6);
    return line;
}

TEST(Flaps, TheSmallerSideIsNamedUntilItHasBeenSteadyForAMinute) {
    EXPECT_EQ(flapping(3, ids({2, 3})).folded({{Cause::kUnresponsive, ids({2, 3})}}),
              "flapping/line 1!");
    EXPECT_EQ(flapping(5, ids({3, 4, 5})).folded(), "flapping/line 12!");
    EXPECT_EQ(flapping(2, ids({2})).folded(), "flapping/halves 12!");
    Line line = flapping(3, ids({3}));
    line.pass(59);
    EXPECT_EQ(line.folded(), "flapping/line 3");
    line.pass(1);
    EXPECT_EQ(line.folded(), "");
}

TEST(Flaps, OtherTroublesStayNews) {
    Line line = flapping(3, ids({3}));
    line.facts.votes.present = 1;
    EXPECT_EQ(line.folded({{Cause::kNotReceiving, ids({3})},
                           {Cause::kOneWay, ids({1}), ids({3})},
                           {Cause::kWritesSlow, ids({1, 2})},
                           {Cause::kSilent, ids({2})},
                           {Cause::kNoQuorum, ids({1}), ids({3})},
                           {Cause::kDiskSpace, ids({3})}}),
              "flapping/line 3; silent 2; no_quorum 1; disk_space 3");
}

TEST(Flaps, RestartsOneNetworkAndADeathAfterAnOutageAreNoFlapping) {
    Line restarted(3, ids({3}));
    Line spare(3, ids({3}));
    for (int i = 0; i < 3; ++i) {
        restarted.outage(6, LossReason::kLeft);
        spare.outage(6, LossReason::kSilent, 1);
    }
    EXPECT_EQ(restarted.folded() + spare.folded(), "");
    Line dead(3, ids({3}));
    dead.outage(6);
    EXPECT_EQ(dead.folded(), "");
    dead.pass(15, true);
    EXPECT_EQ(dead.folded({{Cause::kSilent, ids({3})}}), "silent 3");
}

TEST(Flaps, OutagesThatTheRingHasBridgedDoNotCount) {
    Line line = flapping(3, ids({3}));
    std::erase_if(line.facts.records.events, [](const Event& event) { return !event.is<Path>(); });
    EXPECT_EQ(line.folded(), "");
}

TEST(Flaps, ANodeThatCannotJoinDoesNotBlameAllOthers) {
    using health_test::without_last;
    const Facts alone = without_last(without_last(health_test::cluster_of(3)));
    const Health health{{{Cause::kNoQuorum, ids({1})}, {Cause::kUnresponsive, ids({2, 3})}}, {}};
    EXPECT_EQ(listed(Excuses(Instant{}).news(Instant{} + Excuses::kStart, alone, health)),
              "no_quorum 1");
}

TEST(Flaps, ASoundNodeIsNotBlamedWhileTheRingForms) {
    Line line(3, ids({3}));
    line.facts = health_test::without_last(line.facts);
    line.facts.replicas[1].presence = Presence::kNoAnswer;
    for (int i = 0; i < 3; ++i) {
        line.outage(20);
        line.pass(7);
        line.record(Membership{.members = ids({1, 2}), .joined = ids({2}), .left = ids({2})});
    }
    EXPECT_EQ(health_test::problems_of(line.facts), "unresponsive 3; unchecked/forming 2");
    EXPECT_EQ(health_test::warnings_of(line.facts), "low_redundancy/quorum 3");
    line.pass(24);
    EXPECT_NE(health_test::problems_of(line.facts).find("cfsd_hung 2"), std::string::npos);
}

}  // namespace
}  // namespace health::flaps_test
