#include "sim/model/config_faults.h"

#include <algorithm>
#include <array>
#include <chrono>

#include "sim/model/quorum_rules.h"
#include "sim/model/random.h"
#include "sim/model/timers.h"

namespace sim {

namespace {

// In these runs the last node has a majority alone.
bool has_heavy_node(const Options& options) {
    return options.nodes > 1 && Draws(options.seed, Purpose::kConfig, 7).chance(120);
}

class ConfigFaults {
  public:
    ConfigFaults(const Options& options, Schedule& schedule)
        : options_(&options),
          schedule_(&schedule),
          draws_(options.seed, Purpose::kConfig, 1),
          listed_(first_config(options).listed),
          pace_(failover_time(options) + std::chrono::milliseconds{600}),
          edit_takes_(std::chrono::milliseconds{options.files.on ? 3000 : 500}) {}

    void draw() {
        if (Draws(options_->seed, Purpose::kConfig, 6).chance(200)) {
            draw_plain_edits();
        } else if (Draws(options_->seed, Purpose::kConfig, 12).chance(200)) {
            draw_moving_votes();
        } else {
            draw_mixed_edits(has_heavy_node(*options_) ? add_edit_without_heavy_node()
                                                       : Duration{});
        }
        std::erase_if(*schedule_,
                      [&](const Fault& fault) { return fault.at >= options_->heal_at; });
    }

  private:
    Duration up_to(Duration most) {
        constexpr std::chrono::milliseconds kUnit{1};
        return kUnit * draws_.below(static_cast<std::uint32_t>(most / kUnit));
    }
    // `nodes` must not be empty.
    NodeMask one_of(NodeMask nodes) {
        for (std::uint32_t skip = draws_.below(count_of(nodes)); skip > 0; --skip) {
            nodes &= nodes - 1;
        }
        return nodes & ~(nodes - 1);
    }
    // Only one argument may draw, since the order of their evaluation differs between machines.
    void add(Duration at, Duration lasts, const FaultKind& kind) {
        schedule_->push_back({at, lasts, kind});
    }
    [[nodiscard]] fault::Cut cut(NodeMask side) const {
        return {{side, all_nodes(options_->nodes) & ~side}, true};
    }

    // It leaves the nodes of `spared` in the list. `listed_` follows what is planned, not what
    // comes of it.
    void add_planned_edit(Duration at, NodeMask spared) {
        const NodeMask absent = all_nodes(options_->nodes) & ~listed_;
        const NodeMask removable = listed_ & ~spared;
        const std::uint32_t what = draws_.below(100);
        FaultKind kind = fault::EditOptions{one_of(listed_)};
        if (options_->quorum.device_votes != 0 && what % 2 == 0) {
            using Device = fault::SetDevice::Device;
            device_ = device_ == Device::kPresent ? Device::kAbsent : Device::kPresent;
            kind = fault::SetDevice{one_of(listed_), device_};
        } else if (what < 40 && absent != 0) {
            const NodeMask node = one_of(absent);
            listed_ |= node;
            kind = fault::AddNode{node};
        } else if (what < 60 && count_of(listed_) > 2 && removable != 0) {
            const NodeMask node = one_of(removable);
            listed_ &= ~node;
            kind = fault::RemoveNode{node};
        } else if (what < 75) {
            kind = fault::SetVotes{one_of(listed_), draws_.between(1, 2)};
        }
        add(at, 2 * pace_ + edit_takes_, kind);
    }

    Duration add_edit_beside_unwell_node(Duration at) {
        const NodeMask node = one_of(listed_);
        const std::uint32_t edits = draws_.between(1, 2);
        const Duration lasts = pace_ + (edit_takes_ + up_to(pace_)) * edits;
        const std::array<FaultKind, 6> troubles{
            cut(node),
            fault::Crash{node},
            fault::Pause{node},
            fault::DiskFull{node},
            fault::DiskFull{node},
            options_->files.on ? FaultKind{fault::ClientCrash{node, 2}} : cut(node)};
        // Sometimes the trouble begins in the middle of the change.
        const Duration edit_at = at + pace_;
        const FaultKind trouble = draws_.pick(troubles);
        add(draws_.chance(300) ? edit_at + up_to(edit_takes_) : at, lasts, trouble);
        for (std::uint32_t edit = 0; edit < edits; ++edit) {
            add_planned_edit(edit_at + edit_takes_ * edit, draws_.chance(800) ? node : 0);
        }
        return at + lasts;
    }

    // It dies, sometimes after it has run alone, and returns when the others have changed the file.
    Duration add_edit_without_heavy_node() {
        using Edit = fault::EditByHand::Edit;
        const NodeMask heavy = mask_of(options_->nodes - 1);
        const NodeMask node = one_of(listed_ & ~heavy);
        const Duration dies = 3 * pace_;
        const Duration edit = dies + 2 * pace_;
        const Duration returns = edit + 2 * edit_takes_ + pace_;
        std::erase_if(*schedule_, [&](const Fault& fault) { return fault.at < returns + pace_; });
        if (draws_.chance(700)) {
            add(pace_, dies - pace_, cut(heavy));
        }
        add(dies, returns - dies, fault::Crash{heavy});
        add(edit - pace_ / 2, {}, fault::Expect{node, options_->nodes - 1});
        add(edit, edit_takes_,
            draws_.chance(700) ? FaultKind{fault::SetVotes{heavy, 1}}
                               : FaultKind{fault::EditByHand{node, Edit::kListing, heavy}});
        return returns;
    }

    void draw_mixed_edits(Duration after) {
        for (Duration at = after + pace_ + up_to(pace_); at < options_->heal_at;
             at += up_to(2 * pace_)) {
            at = draws_.chance(450) ? add_rival_edit(at) : add_edit_beside_unwell_node(at);
        }
    }

    // A rival edit excuses all commands of a run (K3), and a later edit or restart brings a node
    // the file that it has missed. So these runs have neither, and a member misses the last edit.
    void draw_plain_edits() {
        schedule_->clear();
        const Duration at = add_edit_beside_unwell_node(pace_ + up_to(pace_)) + pace_;
        add(at, 2 * edit_takes_, fault::DiskFull{one_of(listed_)});
        add(at + edit_takes_ / 4, edit_takes_, fault::EditOptions{one_of(listed_)});
    }

    // Edits of votes and nodes follow each other closely, while a node is off and the others are
    // slow to sync. So each needs the conditions of the planner, and the order of the reloads.
    void draw_moving_votes() {
        schedule_->clear();
        Votes votes = options_->votes;
        const NodeMask off = draws_.chance(600) ? one_of(listed_) : 0;
        const Duration lasts = 2 * pace_ + 8 * edit_takes_;
        add(2 * pace_, lasts, fault::Crash{off});
        if (options_->files.on && draws_.chance(400)) {
            const FaultKind trouble =
                draws_.chance(500) ? FaultKind{fault::ClientCrash{one_of(listed_), 2}}
                                   : fault::SlowDisk{listed_ & ~one_of(listed_), edit_takes_};
            add(3 * pace_ + up_to(4 * edit_takes_), 2 * edit_takes_, trouble);
        }
        for (int edit = 0; edit < 6; ++edit) {
            const Duration at = 3 * pace_ + edit_takes_ * edit;
            const NodeMask node = one_of(listed_);
            const std::uint32_t index = count_of(node - 1);
            if (draws_.chance(250)) {
                add_planned_edit(at, 0);
            } else {
                votes.give(index, votes.of(index) > 1 ? votes.of(index) - 1 : votes.of(index) + 1);
                add(at, lasts, fault::SetVotes{node, votes.of(index)});
            }
        }
        const NodeMask slow = draws_.chance(500) ? listed_ : listed_ & ~one_of(listed_);
        const Duration from = 3 * pace_ + up_to(3 * edit_takes_);
        add(from, 3 * edit_takes_, fault::UnsyncedConfig{slow});
        if (draws_.chance(400)) {
            add(from + 3 * edit_takes_ - std::chrono::milliseconds{1}, up_to(pace_),
                fault::Crash{slow, DiskFate::kPowerCut});
        }
    }

    // A reload with other votes ends the override, so each edit has its own.
    Duration add_rival_edit(Duration at) {
        using Edit = fault::EditByHand::Edit;
        const NodeMask node = one_of(listed_);
        const std::uint32_t edits = draws_.chance(750) ? 1 : 2;
        const Duration lasts = pace_ + (edit_takes_ + pace_ / 2) * edits + up_to(pace_);
        add(at, lasts, cut(node));
        for (std::uint32_t edit = 0; edit < edits; ++edit) {
            const Duration asked = at + pace_ + (edit_takes_ + pace_ / 2) * edit;
            const std::uint32_t votes = std::max(1U, options_->votes.of_all(node));
            add(asked, {}, fault::Expect{node, votes + options_->quorum.device_votes});
            add(asked + pace_ / 4, {},
                fault::EditByHand{
                    node,
                    draws_.pick(std::array{Edit::kOptions, Edit::kOptions, Edit::kVote,
                                           Edit::kListing, Edit::kListing}),
                    one_of(all_nodes(options_->nodes))});
        }
        if (draws_.chance(500)) {
            add_planned_edit(at + pace_ + up_to(pace_), node);
        }
        if (draws_.chance(400)) {
            const fault::Crash crash{one_of(listed_)};
            const Duration down = up_to(pace_);
            add(at + lasts - pace_ / 2 + up_to(pace_), down, crash);
        }
        return at + lasts;
    }

    const Options* options_;
    Schedule* schedule_;
    Draws draws_;
    NodeMask listed_;
    fault::SetDevice::Device device_ = fault::SetDevice::Device::kPresent;
    Duration pace_;        // enough for a ring to form
    Duration edit_takes_;  // until all hosts have reloaded
};

}  // namespace

// Options that lower the expected votes by themselves are left to the quorum profiles.
void draw_config_options(Options& options) {
    Draws draws(options.seed, Purpose::kConfig);
    QuorumOptions& quorum = options.quorum;
    if (options.nodes > 3 && draws.chance(600)) {
        quorum = {};
        quorum.unlisted = all_nodes(options.nodes) & ~all_nodes(draws.between(3, options.nodes));
        options.votes = {};
        options.two_node = false;
        options.wait_for_all = false;
    }
    if (has_heavy_node(options)) {
        quorum = {};
        options.votes = {};
        options.votes.give(options.nodes - 1, options.nodes);
        options.two_node = false;
        options.wait_for_all = false;
    }
    quorum.last_man_standing = {};
    quorum.downscale_to = 0;
    quorum.tracks_votes = false;
    quorum.device_votes = std::min(quorum.device_votes, 1U);
    options.core = all_nodes(options.nodes);
    options.sends_config = draws.chance(850);
}

void draw_config_faults(const Options& options, Schedule& schedule) {
    ConfigFaults(options, schedule).draw();
}

}  // namespace sim
