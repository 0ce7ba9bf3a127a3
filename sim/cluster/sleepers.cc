#include "sim/cluster/sleepers.h"

#include <algorithm>
#include <array>
#include <string>
#include <variant>

#include "sim/model/random.h"
#include "sim/model/timers.h"
#include "sim/node/config_text.h"
#include "sim/trace/promise_record.h"
#include "totem/core/text.h"

namespace sim {

namespace change = reconfig::change;

void Sleepers::begin(Instant now, const Fault& fault) {
    if (const auto* interrupt = fault.as<fault::Interrupt>()) {
        interrupts_.push_back(*interrupt);
    }
    for (std::uint32_t index = 0; fault.is<fault::Sleep>() && index < nodes_->size(); ++index) {
        if ((fault.nodes() & mask_of(index)) == 0) {
            continue;
        }
        if (world_.options.files.on && !std::ranges::contains(nights_, index, &Night::node)) {
            nights_.push_back({fault, index, now + fault.lasts});
        } else {
            world_.recorder.tell_checkers(CommandRefused{{now, index, 0}, &fault});
        }
    }
}

void Sleepers::heal() {
    interrupts_.clear();
    for (Night& night : nights_) {
        night.until = {};
    }
}

void Sleepers::wake(std::uint32_t index) {
    waking_ |= mask_of(index);
    woken_ &= ~mask_of(index);
}

void Sleepers::follow_power(Instant now) {
    const auto is_over = [now](const Night& night) {
        return now >= night.until && (night.off || !night.begun);
    };
    for (const Night& night : nights_) {
        if (night.off && is_over(night)) {
            node(night.node).switch_on(now);
        } else if (is_over(night)) {
            world_.recorder.tell_checkers(CommandRefused{{now, night.node, 0}, &night.fault});
        }
    }
    std::erase_if(nights_, is_over);
    for (std::uint32_t index = 0; index < nodes_->size(); ++index) {
        if (std::exchange(boots_[index], node(index).power_cuts()) != node(index).power_cuts()) {
            wake(index);
        }
    }
}

// `sleep` runs on the sleeper or on another node, whichever can write.
std::vector<Sleepers::Command> Sleepers::commands() const {
    const auto count = static_cast<std::uint32_t>(nodes_->size());
    std::vector<Command> all;
    for (std::uint32_t index = 0; index < count; ++index) {
        if ((waking_ & mask_of(index)) != 0 && editor_->can_write(index)) {
            all.push_back({index, node(index).life(), {}});
        }
    }
    for (const Night& night : nights_) {
        std::uint32_t on = below(draw(world_.options.seed, Purpose::kConfig, 8, night.node), count);
        for (std::uint32_t tries = 1; tries < count && !editor_->can_write(on); ++tries) {
            on = (on + 1) % count;
        }
        if (!night.off && editor_->can_write(on)) {
            all.push_back({on, node(on).life(), night.node});
        }
    }
    return all;
}

// Taking the lock is a write, after which the node has every earlier change.
bool Sleepers::may_lock(Instant now, std::uint32_t index) const {
    const auto version = [this](std::uint32_t of) {
        return config_in(editor_->shared_text(of), world_.options).version;
    };
    bool latest = true;
    for (std::uint32_t other = 0; other < nodes_->size(); ++other) {
        latest = latest && (!editor_->can_write(other) || version(other) <= version(index));
    }
    return !holder_ && now >= lock_free_at_ && latest;
}

void Sleepers::on_tick(Instant now) {
    if (nights_.empty() && last_write_ == Instant{}) {
        return;  // no node has slept in this run
    }
    follow_power(now);
    if (holder_) {
        const Command holder = *holder_;
        const SimNode& on = node(holder.on);
        const bool died = !on.alive() || on.life() != holder.life;
        if (!died && (on.paused() || on.files()->config()->writing())) {
            return;
        }
        if (editor_->can_write(holder.on) && !died) {
            run(now, holder);
            return;
        }
        // The lock is left behind. It expires only after the holder's last write has been decided.
        holder_.reset();
        lock_free_at_ = now + 2 * failover_time(world_.options);
    }
    for (const Command& command : commands()) {
        if (!holder_ && editor_->can_write(command.on)) {
            run(now, command);
        }
    }
}

void Sleepers::run(Instant now, const Command& command) {
    const NodeMask self = mask_of(command.on);
    const ClusterConfig file = config_in(editor_->shared_text(command.on), world_.options);
    if (file.listed == 0) {
        holder_.reset();  // it has errors, so pvecm refuses
        return;
    }
    change::SleepRequest request;
    if (command.sleeper) {
        request.sleeps = id_of(*command.sleeper);
    } else {
        woken_ |= self & ~file.asleep;
        request.wakes = (woken_ & self) != 0 ? totem::kNoNode : id_of(command.on);
    }
    const change::Action action = next_sleep_action(layout_of(world_.options, file), file.version,
                                                    request, editor_->observe(command.on));
    if (const auto* step = std::get_if<change::Write>(&action)) {
        if (holder_ || may_lock(now, command.on)) {
            write(now, command, file, step->layout);
        }
    } else if (!std::holds_alternative<change::Wait>(action)) {
        holder_.reset();
    }
    if (std::holds_alternative<change::Done>(action) && command.sleeper) {
        judge(
            now, *command.sleeper,
            wrong_sleep_result(editor_->truth(command.on, file, file), mask_of(*command.sleeper)));
        switch_off(now, *command.sleeper);
    } else if (std::holds_alternative<change::Done>(action)) {
        waking_ &= ~self;
    }
}

void Sleepers::write(Instant now, const Command& command, const ClusterConfig& from,
                     const change::Layout& to) {
    ClusterConfig next = from;
    next.asleep = next.keepers = 0;
    for (const auto& [id, entry] : to.nodes) {
        const std::uint32_t index = totem::raw(id) - 1;
        next.votes.give(index, entry.votes);
        next.own_votes.give(index, entry.own_votes.value_or(1));
        next.keepers |= entry.own_votes ? mask_of(index) : 0;
        next.asleep |= entry.asleep ? mask_of(index) : 0;
    }
    judge(now, command.on, wrong_sleep_step(editor_->truth(command.on, from, next)));
    editor_->write(now, command.on, next);
    holder_ = command;
    last_write_ = now;
    for (Night& night : nights_) {
        night.begun = night.begun || night.node == command.sleeper;
    }
    world_.recorder.log(now, totem::text("That is step {} of sleeping and waking", ++steps_));
    for (const fault::Interrupt& each : interrupts_) {
        const NodeMask others = all_nodes(world_.options.nodes) & ~each.nodes;
        const std::array<FaultKind, 4> effects{
            fault::Crash{each.nodes, DiskFate::kPowerCut}, fault::Cut{{each.nodes, others}, true},
            fault::Crash{each.nodes}, fault::ClientCrash{each.nodes, kCfsd}};
        if (each.step == steps_) {
            sprung_.push_back({now.time_since_epoch() + each.after, each.down,
                               effects.at(static_cast<std::size_t>(each.effect))});
        }
    }
}

void Sleepers::switch_off(Instant now, std::uint32_t index) {
    world_.recorder.log(now, totem::text("Node {} is asleep, and goes off", index + 1));
    if (chance(draw(world_.options.seed, Purpose::kConfig, 9, index), 600)) {
        node(index).leave(now);
        node(index).crash_client(now, kCfsd, DiskFate::kKept, node(index));
    }
    node(index).switch_off(now);
    for (Night& night : nights_) {
        night.off = night.off || night.node == index;
    }
}

void Sleepers::judge(Instant now, std::uint32_t index, const char* wrong) const {
    if (world_.recorder.findings().applies("K6") && wrong != nullptr) {
        world_.recorder.report({"sleep", "K6", wrong, {now, index, node(index).life()}});
    }
}

}  // namespace sim
