// rapidcheck draws whole runs: a cluster, and episodes of partitions, crashes, outages of a quorum
// device and strikes. Every checker must pass, and writers get what the manual promises. A run that
// fails shrinks to the faults that matter, and is printed as a seed file.
#include <algorithm>
#include <array>
#include <chrono>
#include <ostream>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include "sim/model/moments.h"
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
struct LossyLine {
    NodeMask side = 0;
    std::uint32_t per_mille = 0;
};
struct Stop {
    enum class Of : std::uint8_t { kTotemd, kPower, kCfsd, kTotemdPaused, kHostPaused };
    NodeMask nodes = 0;
    Of what{};
};
struct DeviceOutage {
    enum class Of : std::uint8_t { kArbiter, kLine, kClient };
    NodeMask nodes = 0;
    Of what{};
};
using Break = std::variant<Isolation, Split, BrokenLink, LossyLine, Stop, DeviceOutage>;

// It waits for its moment from the beginning of its episode, or from the end.
struct Strike {
    Break what;
    Trigger trigger;
    bool from_end = false;
    int lasts_ms = 0;
};

struct Episode {
    std::vector<Break> breaks;
    std::vector<Strike> strikes;
    int lasts_ms = 0;
    int early_ms = 0;  // it begins so long before the cluster must have recovered from the last
};

struct Cluster {
    std::uint32_t nodes = 3;
    bool device = false;
    bool files = true;  // without them, the seed draws any windows, votes and latency
};

// rapidcheck looks for this name.
[[maybe_unused]] void showValue(const Episode& episode,  // NOLINT(*-identifier-naming)
                                std::ostream& out) {
    out << episode.breaks.size() << " breaks for " << episode.lasts_ms << " ms, and "
        << episode.strikes.size() << " strikes";
}

// rapidcheck's ranges grow with the size of a test; these are whole from the first one on.
template <typename T>
rc::Gen<T> any_of(T least, T end) {
    return rc::gen::resize(rc::kNominalSize, rc::gen::inRange(least, end));
}

template <typename T>
rc::Gen<std::vector<T>> up_to(int most, const rc::Gen<T>& each) {
    return rc::gen::resize(most, rc::gen::container<std::vector<T>>(each));
}

rc::Gen<Break> partitions(std::uint32_t nodes) {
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

// A Kind has a set of nodes, mostly of one, and a number below `end`.
template <typename Kind, typename Number>
rc::Gen<Break> on_nodes(std::uint32_t nodes, unsigned end) {
    const auto one = rc::gen::map(any_of(0U, nodes), [](unsigned node) { return 1U << node; });
    return rc::gen::apply(
        [](unsigned some, unsigned number) {
            return Break{Kind{some, static_cast<Number>(number)}};
        },
        rc::gen::oneOf(one, any_of(1U, 1U << nodes)), any_of(0U, end));
}

rc::Gen<Break> breaks(const Cluster& cluster) {
    const auto cut = partitions(cluster.nodes);
    const auto stop = on_nodes<Stop, Stop::Of>(cluster.nodes, 5);
    return rc::gen::oneOf(
        cut, cut, stop, stop, on_nodes<LossyLine, unsigned>(cluster.nodes, 700),
        cluster.device ? on_nodes<DeviceOutage, DeviceOutage::Of>(cluster.nodes, 3) : cut);
}

rc::Gen<Strike> strikes(const Cluster& cluster) {
    const auto moments = static_cast<int>(std::ranges::count(kMomentNames, ',')) + 1;
    const auto trigger = rc::gen::apply(
        [](int which, unsigned nodes, int delay) {
            return Trigger{static_cast<Moment>(which), nodes, std::chrono::seconds{3},
                           std::chrono::microseconds{delay * delay}};
        },
        rc::gen::noShrink(any_of(0, moments)), any_of(1U, 1U << cluster.nodes), any_of(0, 100));
    return rc::gen::apply(
        [](const Break& what, const Trigger& when, int from_end, int lasts) {
            return Strike{what, when, from_end == 1, lasts};
        },
        breaks(cluster), trigger, any_of(0, 2), any_of(1, 3000));
}

rc::Gen<std::vector<Episode>> schedules(const Cluster& cluster) {
    // Writers are promised most where faults come alone, so half of the episodes have only cuts.
    const auto episode = [](const rc::Gen<Break>& kind, const rc::Gen<std::vector<Strike>>& aimed) {
        return rc::gen::apply(
            [](std::vector<Break> more, const Break& first, const std::vector<Strike>& then,
               int lasts, int early) {
                more.push_back(first);
                return Episode{more, then, lasts, std::max(early - 6000, 0)};
            },
            up_to(2, kind), kind, aimed, any_of(1, 5000), any_of(0, 9000));
    };
    return up_to(4, rc::gen::oneOf(episode(partitions(cluster.nodes), up_to(0, strikes(cluster))),
                                   episode(breaks(cluster), up_to(3, strikes(cluster)))));
}

struct FaultOf {
    NodeMask everybody;

    FaultKind operator()(const Isolation& each) const {
        const fault::Paths out{mask_of(each.node), everybody & ~mask_of(each.node)};
        return fault::Cut{each.sends ? fault::Paths{out.to, out.from} : out,
                          !each.sends && !each.receives};
    }
    FaultKind operator()(const Split& each) const {
        return fault::Cut{{each.side, everybody & ~each.side}, true};
    }
    FaultKind operator()(const BrokenLink& each) const {
        return fault::Cut{{mask_of(each.from), mask_of(each.to)}, each.both_ways};
    }
    FaultKind operator()(const LossyLine& each) const {
        return fault::Loss{{each.side, everybody}, each.per_mille};
    }
    FaultKind operator()(const Stop& each) const {
        const std::array<FaultKind, 5> kinds{
            fault::Crash{each.nodes}, fault::Crash{each.nodes, DiskFate::kPowerCut},
            fault::ClientCrash{each.nodes, kCfsd}, fault::Pause{each.nodes},
            fault::HostPause{each.nodes}};
        return kinds.at(static_cast<std::size_t>(each.what));
    }
    FaultKind operator()(const DeviceOutage& each) const {
        const std::array<FaultKind, 3> kinds{fault::ArbiterCrash{}, fault::DeviceCut{each.nodes},
                                             fault::DeviceCrash{each.nodes}};
        return kinds.at(static_cast<std::size_t>(each.what));
    }
};

Scenario scenario_of(std::uint64_t seed, const Cluster& cluster, const std::vector<Episode>& all,
                     std::chrono::seconds length) {
    Request request;
    request.profile = cluster.files ? "one-fault-files" : "calm";
    request.timers = Timers::kShort;  // for which the times of the episodes are drawn
    request.nodes = cluster.nodes;
    request.seconds = static_cast<std::uint32_t>(length.count());
    Scenario scenario = draw_scenario(request, seed);
    scenario.options.two_node = false;
    scenario.options.quorum.device_votes = cluster.device ? 1 : 0;
    scenario.schedule.clear();
    const FaultOf fault_of{all_nodes(cluster.nodes)};
    Duration at = std::chrono::ceil<milliseconds>(recovery_bound(scenario.options));
    for (const Episode& episode : all) {
        const Duration begin = std::max<Duration>(at - milliseconds{episode.early_ms}, {});
        const milliseconds lasts{episode.lasts_ms};
        Schedule faults;
        for (const Break& each : episode.breaks) {
            faults.push_back({begin, lasts, std::visit(fault_of, each)});
        }
        const Duration recovery = promise_for(scenario.options, faults).end.lasts;
        at = std::chrono::ceil<milliseconds>(at + lasts + recovery);
        for (const Strike& each : episode.strikes) {
            faults.push_back({each.from_end ? begin + lasts : begin,
                              milliseconds{each.lasts_ms},
                              std::visit(fault_of, each.what),
                              {each.trigger}});
        }
        scenario.schedule.insert(scenario.schedule.end(), faults.begin(), faults.end());
    }
    return scenario;
}

// The profile with files checks the ring soon after the heal, so the last fault must have had its
// time to recover by then.
Scenario scenario_of(std::uint64_t seed, const Cluster& cluster, const std::vector<Episode>& all) {
    const std::chrono::seconds length{15 + 8 * all.size()};
    const Scenario draft = scenario_of(seed, cluster, all, length);
    Duration missing{};
    for (const Fault& fault : draft.schedule) {
        const Duration over = fault.at + fault.lasts + recovery_bound(draft.options);
        missing = std::max(missing, over - draft.options.heal_at);
    }
    return scenario_of(seed, cluster, all,
                       length + std::chrono::ceil<std::chrono::seconds>(missing));
}

TEST(PartitionSchedules, KeepThePromises) {
    EXPECT_TRUE(rc::check("promises hold", [] {
        const auto seed = *rc::gen::noShrink(any_of<std::uint64_t>(1, 1'000'000));
        const auto cluster = *rc::gen::noShrink(
            rc::gen::element(Cluster{2, true}, Cluster{3}, Cluster{3}, Cluster{4}, Cluster{4, true},
                             Cluster{5}, Cluster{.nodes = 4, .files = false}));
        const Scenario scenario = scenario_of(seed, cluster, *schedules(cluster));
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

// Takes the return of a node for a violation.
class NoNodeRestarts : public Checker {
  public:
    explicit NoNodeRestarts(Findings& findings) : Checker("planted", findings) {}
    using Checker::on;
    void on(const Started& event) override {
        if (event.where.life > 1) {
            violate(event.where, "P1", "a node came back");
        }
    }
};

template <typename Planted>
Schedule smallest_against(const Cluster& cluster) {
    Schedule smallest;
    const bool holds = rc::check("the planted property holds", [&] {
        const Scenario scenario = scenario_of(1, cluster, *schedules(cluster));
        World world(scenario.options, scenario.schedule);
        world.recorder().add_checker<Planted>();
        const bool fails = world.run().violation.has_value();
        smallest = fails ? scenario.schedule : smallest;  // rapidcheck ends with the smallest
        return !fails;
    });
    EXPECT_FALSE(holds);
    return smallest;
}

TEST(PartitionSchedules, ShrinkToOneShortFault) {
    const Schedule smallest = smallest_against<NoWriteIsHeld>({});
    ASSERT_EQ(smallest.size(), 1U);
    EXPECT_LT(smallest.front().lasts, milliseconds{1200})
        << "it need only outlast the detection time";
}

// Each episode keeps its first break, so one more may remain.
TEST(PartitionSchedules, ShrinkToOneCrash) {
    const Schedule smallest = smallest_against<NoNodeRestarts>({.files = false});
    EXPECT_LE(smallest.size(), 2U);
    EXPECT_EQ(std::ranges::count(smallest, "crash", &Fault::name), 1);
}

}  // namespace
}  // namespace sim::partitions
