#include "sim/model/untidy_faults.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/draw_group.h"
#include "sim/model/profile.h"
#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "sim/model/timers.h"

namespace sim {

namespace {

enum class Untidy : std::uint8_t { kNo, kLeftovers, kSurvivors };

Untidy untidiness_of(const Options& options) {
    if (!runs_config(options) || draws_sleep(options) || options.nodes < 2) {
        return Untidy::kNo;
    }
    const std::uint32_t percent = Draws(options.seed, Purpose::kConfig, 13).below(100);
    if (percent < 20) {
        return Untidy::kLeftovers;
    }
    return percent < 32 ? Untidy::kSurvivors : Untidy::kNo;
}

// What was right for fewer or more nodes, or was added during an outage.
void draw_leftovers(Draws& draws, std::uint32_t listed, Options& options) {
    QuorumOptions& quorum = options.quorum;
    const std::uint32_t fewer = draws.between(1, listed - 1);
    quorum.expected_votes = draws.pick(std::array{0U, 0U, 1U, 1U, fewer, fewer, listed + 1});
    if (draws.chance(250)) {
        quorum.tie_breaker = {votequorum::TieBreaker::Kind::kLowest};
    } else if (draws.chance(250)) {
        options.two_node = true;
        // wait_for_all would wait for a vote that no node has, and no file could ever be written.
        quorum.never_wait =
            draws.chance(500) || (options.files.on && quorum.expected_votes > listed);
    }
}

class UntidyFaults {
  public:
    UntidyFaults(const Options& options, Schedule& schedule)
        : options_(&options),
          schedule_(&schedule),
          draws_(options.seed, Purpose::kConfig, 15),
          size_(count_of(first_config(options).listed)),
          pace_(failover_time(options) + std::chrono::milliseconds{600}),
          edit_takes_(std::chrono::milliseconds{options.files.on ? 3000 : 500}) {}

    // Outages follow each other, and a command may come before each, or during it.
    void draw_outages() {
        for (Duration at = 2 * pace_; at < options_->heal_at; at += pace_ + up_to(2 * pace_)) {
            const Duration lasts = pace_ + up_to(2 * pace_);
            const NodeMask side = draw_group(draws_, size_);
            add(at, lasts, draws_.chance(700) ? FaultKind{cut(side)} : fault::Crash{side});
            if (draws_.chance(700)) {
                add_command(draws_.chance(600) ? at - up_to(pace_) : at + up_to(lasts));
            }
            at += lasts;
        }
    }

    // Half of the nodes go, and mostly the arbiter too. They return after the removal, in any
    // order.
    void draw_device_removal() {
        schedule_->clear();
        const NodeMask lower = all_nodes(size_ / 2);
        const NodeMask gone = draws_.chance(500) ? lower : all_nodes(size_) & ~lower;
        const NodeMask rest = all_nodes(size_) & ~gone;
        const NodeMask survivor = rest & ~(rest - 1);
        const Duration lost = pace_ + edit_takes_;
        const Duration removal = lost + pace_ + 2 * options_->quorum.arbiter_timeout();
        const Duration takes = pace_ + 3 * edit_takes_;
        const bool deletes = size_ == 2 && draws_.chance(300);
        const Duration back = removal + takes * (deletes ? 2 : 1);
        const bool runs_on = draws_.chance(250);
        add(lost, back - lost,
            runs_on ? FaultKind{cut(gone)} : fault::Crash{gone, DiskFate::kPowerCut});
        if (draws_.chance(runs_on ? 300 : 650)) {
            add(lost, back - lost, fault::ArbiterCrash{});
        }
        add(removal, takes, fault::SetDevice{survivor, fault::SetDevice::Device::kAbsent, runs_on});
        if (deletes && !runs_on) {
            add(removal + takes, takes, fault::RemoveNode{gone});
        }
        if (draws_.chance(400)) {
            add(back - pace_ / 4, up_to(pace_), fault::Crash{rest, DiskFate::kPowerCut});
        }
        if (draws_.chance(500)) {
            add(back - pace_ / 4, pace_ + up_to(2 * pace_), cut(gone));
        }
    }

  private:
    Duration up_to(Duration most) {
        constexpr std::chrono::milliseconds kUnit{1};
        return kUnit * draws_.below(static_cast<std::uint32_t>(most / kUnit));
    }
    void add(Duration at, Duration lasts, const FaultKind& kind) {
        if (at < options_->heal_at) {
            schedule_->push_back({at, lasts, kind});
        }
    }
    [[nodiscard]] fault::Cut cut(NodeMask side) const {
        return {{side, all_nodes(options_->nodes) & ~side}, true};
    }
    void add_command(Duration at) {
        const NodeMask node = mask_of(draws_.below(size_));
        const std::uint32_t what = draws_.below(100);
        if (what < 30) {
            add(at, {}, fault::CmapExpected{node, draws_.between(1, size_ - 1)});
        } else if (what < 55) {
            add(at, {}, fault::QuorumtoolVotes{node, draws_.between(2, size_)});
        } else if (what < 70) {
            add(at, {}, fault::Reload{draws_.chance(500) ? node : all_nodes(size_)});
        } else {
            add(at, pace_ + edit_takes_, fault::EditOptions{node});
        }
    }

    const Options* options_;
    Schedule* schedule_;
    Draws draws_;
    std::uint32_t size_;   // the first so many nodes are listed
    Duration pace_;        // enough for a ring to form
    Duration edit_takes_;  // until all hosts have reloaded
};

}  // namespace

void draw_untidy_options(Options& options) {
    const Untidy sort = untidiness_of(options);
    if (sort == Untidy::kNo) {
        return;
    }
    Draws draws(options.seed, Purpose::kConfig, 14);
    options.quorum = {};
    options.votes = {};
    options.two_node = options.wait_for_all = false;
    options.files.acknowledger_stays_down = false;
    std::uint32_t listed = 0;
    if (sort == Untidy::kSurvivors) {
        listed = options.nodes >= 4 && draws.chance(300) ? 4 : 2;
        options.quorum.device_votes = 1;
    } else {
        listed = draws.between(std::min(3U, options.nodes), options.nodes);
        draw_leftovers(draws, listed, options);
    }
    options.quorum.unlisted = all_nodes(options.nodes) & ~all_nodes(listed);
}

bool draw_untidy_faults(const Options& options, Schedule& schedule) {
    const Untidy sort = untidiness_of(options);
    if (sort == Untidy::kLeftovers) {
        UntidyFaults(options, schedule).draw_outages();
    } else if (sort == Untidy::kSurvivors) {
        UntidyFaults(options, schedule).draw_device_removal();
    }
    return sort != Untidy::kNo;
}

}  // namespace sim
