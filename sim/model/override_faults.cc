#include "sim/model/override_faults.h"

#include <chrono>

#include "sim/model/draw_group.h"
#include "sim/model/random.h"
#include "sim/model/timers.h"

namespace sim {

namespace {

using std::chrono::milliseconds;

// Each function that adds an episode returns the time at which that ends.
class Episodes {
  public:
    Episodes(const Options& options, Schedule& schedule)
        : options_(&options),
          schedule_(&schedule),
          draws_(options.seed, Purpose::kFiles, 3),
          everybody_(all_nodes(options.nodes)),
          forming_(failover_time(options) + milliseconds{500}) {}

    void draw() {
        // Some clusters are parted before they have been founded.
        Duration at = draws_.chance(50) ? Duration{} : between(1500, 5000);
        if (options_->nodes >= 3 && Draws(options_->seed, Purpose::kFiles, 4).chance(100)) {
            at = add_long_absence(std::min<Duration>(at, milliseconds{2000})) + between(2000, 5000);
        }
        while (at + forming_ < options_->heal_at) {
            const std::uint32_t which = draws_.below(100);
            if (which < 50) {
                at = add_split(at);
            } else {
                at = which < 80 ? add_outage(at) : add_emptied_disk(at);
            }
            at += draws_.chance(300) ? between(0, 500) : between(2000, 5000);
        }
    }

  private:
    struct Span {
        Duration from{};
        Duration until{};
    };

    // Two or three sides run at the same time.
    Duration add_split(Duration at) {
        const Span apart{at, at + forming_ + between(1000, 4000)};
        const NodeMask first = draw_group(draws_, options_->nodes);
        const NodeMask second = draws_.chance(300) ? one_of(everybody_ & ~first) : 0;
        for (const NodeMask side : {first, second, everybody_ & ~first & ~second}) {
            if (side == 0) {
                continue;
            }
            // A third side may stay away while the other two meet.
            const Duration longer = side == second ? between(0, 2500) : Duration{};
            if (side == first || side == second) {
                add(fault::Cut{{side, everybody_ & ~side}, true},
                    {apart.from, apart.until + longer});
            }
            run_alone(side, apart, apart.until + longer);
        }
        return apart.until;
    }

    // The sides run one after the other, and then together.
    Duration add_outage(Duration at) {
        const NodeMask first = draw_group(draws_, options_->nodes);
        const Duration change = at + forming_ + between(1000, 3000);
        const Duration end = change + between(500, 4000);
        add_power_cut(everybody_ & ~first, {at, change});
        add_power_cut(first, {change, end});
        run_alone(first, {at, change}, end);
        run_alone(everybody_ & ~first, {change, end}, end);
        return end;
    }

    // Some nodes miss writes; then they start with a node that had these and has lost its disk.
    Duration add_emptied_disk(Duration at) {
        const NodeMask stale = draw_group(draws_, options_->nodes);
        const NodeMask emptied = one_of(everybody_ & ~stale);
        const Duration change = at + forming_ + between(500, 2000);
        const Span emptying{change, change + between(1, 500)};
        const Duration end = emptying.until + between(500, 4000);
        add_power_cut(stale, {at, emptying.until});
        add_restart(emptied, DiskFate::kLost, emptying);
        add_power_cut(everybody_ & ~stale & ~emptied, {change, end});
        if (draws_.chance(150)) {
            run_alone(stale | emptied, {emptying.until, end}, end);
        }
        return end;
    }

    // A minority misses writes, and then more operations than the history keeps. Mostly some of
    // the others then lose their disks, and form a majority with it until the rest returns.
    Duration add_long_absence(Duration at) {
        const NodeMask stale = some_of(everybody_, (options_->nodes - 1) / 2);
        const NodeMask present = everybody_ & ~stale;
        const Duration quiet = at + forming_ + between(500, 1500);
        const Duration back = quiet + between(2000, 3000);
        add_power_cut(stale, {at, back});
        add(fault::Idle{present}, {quiet - milliseconds{300}, back});
        add(fault::Churn{one_of(present)}, {quiet, quiet});
        if (draws_.chance(250)) {
            return back;
        }
        const NodeMask lost = some_of(present, 2 - options_->nodes % 2);
        const NodeMask side = stale | lost;
        add_restart(lost, draws_.chance(600) ? DiskFate::kLost : DiskFate::kRestored,
                    {back - milliseconds{100}, back});
        const Duration overridden = back + forming_;
        add(fault::Expect{one_of(side), options_->votes.of_all(side)}, {overridden, overridden});
        // A restart of the nodes ends the override, and their further epochs are regular.
        const Duration restart = overridden + between(500, 1000);
        add_power_cut(side, {restart, restart + between(1, 200)});
        const Duration end = restart + forming_ + between(500, 2000);
        add_power_cut(everybody_ & ~side, {back - milliseconds{200}, end});
        return end;
    }

    // What happens on one side while it is alone; the sides meet again at `meeting`.
    void run_alone(NodeMask side, Span alone, Duration meeting) {
        if (draws_.chance(400)) {
            add(fault::Idle{side},
                {std::max(Duration{}, alone.from - milliseconds{300}), meeting + 2 * forming_});
        }
        const std::uint32_t votes = options_->votes.of_all(side & ~options_->quorum.unlisted);
        if (!draws_.chance(2 * votes > options_->votes_of_all() ? 100 : 800)) {
            return;
        }
        const Duration at = alone.from + forming_ + between(0, 500);
        const std::uint32_t expected = draws_.chance(500) ? 1 : std::max(votes, 1U);
        add(fault::Expect{one_of(side), expected}, {at, at});
        // Each restart of a cfsd opens a further epoch; that of a node ends its override.
        for (Duration next = at + between(200, 1000); next < alone.until && draws_.chance(400);
             next += between(400, 1000)) {
            const Span down{next, next + between(1, 200)};
            if (draws_.chance(750)) {
                add_restart(one_of(side), DiskFate::kKept, down);
            } else {
                add_power_cut(one_of(side), down);
            }
        }
    }

    void add_restart(NodeMask nodes, DiskFate fate, Span down) {
        add(fault::ClientCrash{nodes, kCfsd, fate}, down);
    }
    void add_power_cut(NodeMask nodes, Span down) {
        add(fault::Crash{nodes, DiskFate::kPowerCut}, down);
    }
    void add(const FaultKind& kind, Span span) {
        const Fault fault{span.from, span.until - span.from, kind};
        if (fault.nodes() != 0 && fault.at < options_->heal_at) {
            schedule_->push_back(fault);
        }
    }

    [[nodiscard]] Duration between(std::uint32_t least_ms, std::uint32_t most_ms) {
        return milliseconds{draws_.between(least_ms, most_ms)};
    }
    [[nodiscard]] NodeMask one_of(NodeMask nodes) {
        for (auto skip = draws_.below(count_of(nodes)); skip > 0; --skip) {
            nodes &= nodes - 1;
        }
        return nodes & ~(nodes - 1);
    }
    [[nodiscard]] NodeMask some_of(NodeMask nodes, std::uint32_t count) {
        NodeMask some = 0;
        while (count_of(some) < count) {
            some |= one_of(nodes & ~some);
        }
        return some;
    }

    const Options* options_;
    Schedule* schedule_;
    Draws draws_;
    NodeMask everybody_;
    Duration forming_;  // how long the nodes that are left take to form their ring
};

}  // namespace

void draw_override_faults(const Options& options, Schedule& schedule) {
    if (options.nodes > 1) {
        Episodes(options, schedule).draw();
    }
}

}  // namespace sim
