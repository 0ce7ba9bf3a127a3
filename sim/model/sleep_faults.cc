#include "sim/model/sleep_faults.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/draw_group.h"
#include "sim/model/profile.h"
#include "sim/model/random.h"
#include "sim/model/timers.h"

namespace sim {

namespace {

class SleepFaults {
  public:
    SleepFaults(const Options& options, Schedule& schedule)
        : options_(&options),
          schedule_(&schedule),
          draws_(options.seed, Purpose::kConfig, 11),
          all_(all_nodes(options.nodes)),
          awake_(all_),
          pace_(failover_time(options) + Millis{600}),
          steps_((3 * options.nodes + 1) / 2),
          takes_(kStepTakes * steps_) {}

    void draw() {
        const std::uint32_t story = draws_.below(100);
        if (story < 35) {
            draw_plain_night();
        } else if (story < 75) {
            draw_restored_image();
        } else {
            draw_dead_keeper();
        }
        if (draws_.chance(300)) {
            const fault::SlowDisk slow{group(), up_to(Millis{3000})};
            const Duration lasts = up_to(morning_);
            add(up_to(morning_), lasts, slow);
        }
        for (const Duration from : {pace_, morning_}) {
            if (draws_.chance(story < 35 ? 500 : 150)) {
                add_unsynced_files(from + up_to(takes_ / 2));
            }
        }
        for (auto count = story < 35 ? draws_.between(1, 3) : draws_.below(2); count != 0;
             --count) {
            add_interrupt();
        }
    }

  private:
    using Millis = std::chrono::milliseconds;
    // A file is installed a second after its write, and loaded a second later.
    static constexpr Millis kStepTakes{2100};
    // Frames from before a boot have arrived by then.
    static constexpr Millis kBootTakes{300};

    Duration up_to(Duration most) {
        return Millis{draws_.below(static_cast<std::uint32_t>(most / Millis{1}))};
    }
    NodeMask group() { return draw_group(draws_, options_->nodes); }
    void add(Duration at, Duration lasts, const FaultKind& kind) {
        schedule_->push_back({at, lasts, kind});
    }

    // They go to sleep within `evening`, and boot within `boots` from `morning_`.
    void add_night(Duration evening, Duration boots) {
        const std::uint32_t nodes = options_->nodes;
        const std::uint32_t first = draws_.below(nodes);
        const std::uint32_t sleepers = draws_.chance(800) ? nodes - 1 : draws_.below(nodes);
        for (std::uint32_t count = 0; count < std::max(sleepers, 1U); ++count) {
            const NodeMask node = mask_of((first + count) % nodes);
            const Duration at = pace_ + Millis{count} + up_to(evening);
            const Duration boots_at = std::max(morning_ + up_to(boots), at);
            add(at, boots_at - at, fault::Sleep{node});
            awake_ &= ~node;
            if (draws_.chance(150)) {
                add_late_port(node, boots_at);
            }
        }
        first_sleeper_ = mask_of(first);
        keeper_ = mask_of((first + nodes - 1) % nodes);
    }

    // Some ports forward only after a keeper has stopped waiting.
    void add_late_port(NodeMask node, Duration boots_at) {
        const Duration late =
            draws_.chance(850) ? up_to(Millis{8000}) : Millis{26'000} + up_to(Millis{10'000});
        add(boots_at - kBootTakes, kBootTakes + late, fault::Cut{{node, all_ & ~node}, true});
    }

    // A second start of totemd does not wait for the port.
    void add_keeper_boot(Duration at) {
        if (draws_.chance(800)) {
            add_late_port(keeper_, at);
        }
        if (draws_.chance(150)) {
            add(at + up_to(Millis{2000}), {}, fault::Crash{keeper_});
        }
    }

    // In half of them the sleepers boot apart from the awake nodes.
    void draw_plain_night() {
        morning_ = std::min(pace_ + takes_ * 2, options_->heal_at * 6 / 10);
        add_night(morning_ / 4, draws_.chance(500) ? pace_ : options_->heal_at / 4);
        const Duration at = morning_ - up_to(pace_);
        const Duration lasts = 2 * pace_ + up_to(options_->heal_at / 4);
        if (const std::uint32_t what = draws_.below(4); what == 0) {
            add(at, lasts, fault::Cut{{awake_, all_ & ~awake_}, true});
        } else if (what == 1) {
            add(at, lasts, fault::Crash{awake_, DiskFate::kPowerCut});
            add_keeper_boot(at + lasts);
        }
    }

    // Mostly the keeper is imaged at night, and restored when the others have woken.
    void draw_restored_image() {
        using Part = fault::Restore::Part;
        morning_ = pace_ + takes_ + up_to(pace_);
        add_night(kStepTakes, pace_);
        keeper_ = draws_.chance(800) ? keeper_ : mask_of(draws_.below(options_->nodes));
        const Duration restored =
            morning_ + (draws_.chance(600) ? takes_ + up_to(pace_) : up_to(takes_ + pace_) - pace_);
        const Duration imaged = draws_.chance(700) ? morning_ - up_to(kStepTakes) : up_to(restored);
        const Duration down = kBootTakes + up_to(2 * pace_);
        const Part part = draws_.pick(
            std::array{Part::kWholeDisk, Part::kWholeDisk, Part::kEtcCorosync, Part::kOntoNewDisk});
        add(std::min(imaged, restored), restored + down - std::min(imaged, restored),
            fault::Restore{keeper_, part});
        add(restored, down + Millis{1}, fault::Crash{keeper_, DiskFate::kPowerCut});
        add_keeper_boot(restored + down);
    }

    // The sleepers are overridden, and mostly give all nodes their own votes back.
    void draw_dead_keeper() {
        morning_ = pace_ + takes_ + up_to(pace_);
        add_night(kStepTakes, pace_ / 2);
        const fault::Expect expect{
            first_sleeper_,
            std::max(1U, options_->votes.of_all(all_ & ~awake_)) + options_->quorum.device_votes};
        const Duration dies = morning_ - up_to(kStepTakes);
        const Duration edit = morning_ + 2 * pace_;
        const Duration returns = edit + up_to(2 * kStepTakes + 2 * pace_);
        add(dies, returns - dies, fault::Crash{awake_, DiskFate::kPowerCut});
        add(edit - pace_ / 2, {}, expect);
        if (draws_.chance(750)) {
            add(edit, {}, fault::EditByHand{first_sleeper_, fault::EditByHand::Edit::kOwnVotes});
        }
        // The new votes have ended the override, and one node of two has no majority by them.
        if (options_->nodes == 2 && draws_.chance(800)) {
            add(edit + kStepTakes + Millis{200}, {}, expect);
        }
        add_keeper_boot(returns);
    }

    void add_unsynced_files(Duration at) {
        const NodeMask nodes = draws_.chance(400) ? all_ : group() | keeper_;
        const Duration lasts = 2 * kStepTakes + up_to(2 * kStepTakes);
        add(at, lasts, fault::UnsyncedConfig{nodes});
        if (draws_.chance(400)) {
            add(at + lasts - Millis{1}, up_to(pace_), fault::Crash{nodes, DiskFate::kPowerCut});
        }
    }

    void add_interrupt() {
        const auto effect = static_cast<fault::Interrupt::Effect>(draws_.below(4));
        NodeMask nodes = draws_.chance(600) ? mask_of(draws_.below(options_->nodes)) : group();
        nodes = effect == fault::Interrupt::Effect::kPowerCut && draws_.chance(300) ? all_ : nodes;
        const Duration after = up_to(Millis{draws_.chance(200) ? 20 : 2600});
        add({}, {},
            fault::Interrupt{nodes, draws_.between(1, 2 * steps_), after, effect,
                             Millis{1} + up_to(3 * pace_)});
    }

    const Options* options_;
    Schedule* schedule_;
    Draws draws_;
    NodeMask all_;
    NodeMask awake_;
    NodeMask keeper_ = 0;  // if all others sleep
    NodeMask first_sleeper_ = 0;
    Duration pace_;        // enough for a ring to form
    std::uint32_t steps_;  // about so many files put all nodes but one to sleep, or wake them
    Duration takes_;       // for those
    Duration morning_{};
};

}  // namespace

// pvecm refuses the options of quorum, and a device beside more than two nodes.
void draw_sleep_options(Options& options) {
    options.two_node = false;
    options.wait_for_all = false;
    options.core = all_nodes(options.nodes);
    options.load.every *= 4;  // these runs are about votes
    options.files.think *= 3;
    if (options.nodes == 2 && Draws(options.seed, Purpose::kConfig, 10).chance(200)) {
        options.votes = {};
        options.quorum.device_votes = 1;
    }
}

void draw_sleep_faults(const Options& options, Schedule& schedule) {
    if (draws_sleep(options) && options.nodes > 1) {
        SleepFaults(options, schedule).draw();
        std::ranges::stable_sort(schedule, {}, &Fault::at);
    }
}

}  // namespace sim
