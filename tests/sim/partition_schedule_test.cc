// Whatever partitions follow each other, writers get what the manual promises. A schedule that
// breaks a promise shrinks to the partitions that matter, and is printed as a seed file.
#include <chrono>
#include <ostream>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include "sim/model/promise.h"
#include "sim/scenario/campaign.h"
#include "sim/scenario/scenario.h"

namespace sim::partitions {
namespace {

using std::chrono::milliseconds;

// One node can neither send nor receive, or only one of both.
struct Isolation {
    std::uint32_t node = 0;
    bool sends = false;
    bool receives = false;
};
// These nodes reach each other, and none of the rest.
struct Split {
    NodeMask side = 0;
};
struct BrokenLink {
    std::uint32_t from = 0;
    std::uint32_t to = 0;
    bool both_ways = false;
};
using Break = std::variant<Isolation, Split, BrokenLink>;

struct Partition {
    std::vector<Break> breaks;
    int lasts_ms = 0;
    int early_ms = 0;  // it begins so long before the cluster must have recovered from the last
};

// rapidcheck looks for this name.
[[maybe_unused]] void showValue(const Partition& partition,  // NOLINT(*-identifier-naming)
                                std::ostream& out) {
    out << partition.breaks.size() << " breaks for " << partition.lasts_ms << " ms";
}

// rapidcheck's ranges grow with the size of a test; these are whole from the first one on.
template <typename T>
rc::Gen<T> any_of(T least, T end) {
    return rc::gen::resize(rc::kNominalSize, rc::gen::inRange(least, end));
}

rc::Gen<Break> breaks(std::uint32_t nodes) {
    const auto node = any_of(0U, nodes);
    return rc::gen::oneOf(rc::gen::apply(
                              [](std::uint32_t at, int way) {
                                  return Break{Isolation{at, way == 1, way == 2}};
                              },
                              node, any_of(0, 3)),
                          rc::gen::map(any_of(1U, (1U << nodes) - 1),
                                       [](unsigned side) { return Break{Split{side}}; }),
                          rc::gen::apply(
                              [nodes](std::uint32_t from, std::uint32_t next, int way) {
                                  return Break{BrokenLink{from, (from + next) % nodes, way == 0}};
                              },
                              node, any_of(1U, nodes), any_of(0, 2)));
}

rc::Gen<std::vector<Partition>> schedules(std::uint32_t nodes) {
    const auto some = rc::gen::resize(2, rc::gen::container<std::vector<Break>>(breaks(nodes)));
    const auto partition = rc::gen::apply(
        [](std::vector<Break> more, const Break& first, int lasts, int early) {
            more.push_back(first);
            return Partition{more, lasts, std::max(early - 6000, 0)};
        },
        some, breaks(nodes), any_of(1, 5000), any_of(0, 9000));
    return rc::gen::resize(4, rc::gen::container<std::vector<Partition>>(partition));
}

struct CutOf {
    NodeMask everybody;

    fault::Cut operator()(const Isolation& each) const {
        const fault::Paths out{mask_of(each.node), everybody & ~mask_of(each.node)};
        return {each.sends ? fault::Paths{out.to, out.from} : out, !each.sends && !each.receives};
    }
    fault::Cut operator()(const Split& each) const {
        return {{each.side, everybody & ~each.side}, true};
    }
    fault::Cut operator()(const BrokenLink& each) const {
        return {{mask_of(each.from), mask_of(each.to)}, each.both_ways};
    }
};

Scenario scenario_of(std::uint64_t seed, std::uint32_t nodes, const std::vector<Partition>& all) {
    Request request;
    request.profile = "one-fault-files";
    request.timers = Timers::kShort;  // for which the times of the partitions are drawn
    request.nodes = nodes;
    request.seconds = 15 + 8 * static_cast<std::uint32_t>(all.size());
    Scenario scenario = draw_scenario(request, seed);
    scenario.schedule.clear();
    Duration at = std::chrono::ceil<milliseconds>(recovery_bound(scenario.options));
    for (const Partition& partition : all) {
        Schedule cuts;
        for (const Break& each : partition.breaks) {
            cuts.push_back({at - milliseconds{partition.early_ms}, milliseconds{partition.lasts_ms},
                            std::visit(CutOf{all_nodes(nodes)}, each)});
        }
        const Duration recovery = promise_for(scenario.options, cuts).end.lasts;
        at = std::chrono::ceil<milliseconds>(at + cuts.front().lasts + recovery);
        scenario.schedule.insert(scenario.schedule.end(), cuts.begin(), cuts.end());
    }
    return scenario;
}

TEST(PartitionSchedules, KeepThePromises) {
    EXPECT_TRUE(rc::check("promises hold", [] {
        const auto seed = *rc::gen::noShrink(any_of<std::uint64_t>(1, 1'000'000));
        const auto nodes = *rc::gen::noShrink(rc::gen::element(3U, 3U, 4U, 5U));
        const Scenario scenario = scenario_of(seed, nodes, *schedules(nodes));
        if (const auto violation = run_scenario(scenario, false).violation) {
            RC_FAIL(violation->property + " " + violation->evidence + "\n" +
                    format_scenario(scenario));
        }
    }));
}

// Demands more than is promised: that a node which is cut off can write too.
class NoWriteIsHeld : public Checker {
  public:
    explicit NoWriteIsHeld(Findings& findings) : Checker("planted", findings) {}
    using Checker::on;
    void on(const FileStatus& event) override {
        if (event.status->obstacle == cfs::Obstacle::kNoQuorum && event.status->holding) {
            violate(event.where, "P1", "writes wait for quorum");
        }
    }
};

TEST(PartitionSchedules, ShrinkToOnePartition) {
    std::vector<Partition> smallest;
    EXPECT_FALSE(rc::check("no write is held", [&smallest] {
        const std::vector<Partition> partitions = *schedules(3);
        const Scenario scenario = scenario_of(1, 3, partitions);
        World world(scenario.options, scenario.schedule);
        world.recorder().add_checker<NoWriteIsHeld>();
        if (world.run().violation) {
            smallest = partitions;  // rapidcheck ends with the smallest that fails
            RC_FAIL("planted");
        }
    }));
    ASSERT_EQ(smallest.size(), 1U);
    EXPECT_EQ(smallest.front().breaks.size(), 1U);
    EXPECT_LT(smallest.front().lasts_ms, 1200) << "it need only outlast the detection time";
}

}  // namespace
}  // namespace sim::partitions
