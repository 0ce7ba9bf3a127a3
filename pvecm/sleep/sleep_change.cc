#include "pvecm/sleep/sleep_change.h"

#include <chrono>
#include <map>
#include <ostream>
#include <thread>
#include <utility>

#include "pvecm/change/observe.h"
#include "pvecm/change/review.h"
#include "pvecm/change/staged_change.h"
#include "totem/core/text.h"

namespace pvecm {

namespace change = reconfig::change;

namespace {

std::chrono::seconds sleep_timeout(change::Obstacle::Kind kind, bool wrote) {
    using Kind = change::Obstacle::Kind;
    if (kind == Kind::kNoQuorum || kind == Kind::kOverride) {
        return std::chrono::seconds{wrote ? 30 : 3};
    }
    // A disk that takes seconds for a sync needs several of them for each file.
    return std::chrono::seconds{kind == Kind::kNotStored ? 60 : 30};
}

void edit_sleep_keys(SleepState& state, const change::Layout& next) {
    totem::config::ConfigEditor& editor = state.file.editor();
    for (const auto& [id, node] : next.nodes) {
        const change::Node& before = state.layout.nodes.at(id);
        const std::string path = totem::text("nodelist.node.{}.", state.positions.at(id));
        if (node.votes != before.votes) {
            editor.set(path + "quorum_votes", std::to_string(node.votes));
        }
        if (node.own_votes) {
            editor.set(path + "own_votes", std::to_string(*node.own_votes));
        } else {
            editor.remove_key(path + "own_votes");
        }
        if (node.asleep) {
            editor.set(path + "asleep", "yes");
        } else {
            editor.remove_key(path + "asleep");
        }
    }
}

// Null unless the cluster has sleepers or a keeper, and may change votes.
std::optional<SleepState> state_with_sleepers(Context& context) {
    auto state = SleepState::read(context);
    if (!state || !state->layout.uses_sleep() || !state->seen.quorate ||
        state->seen.lowered_to != 0) {
        return std::nullopt;
    }
    return std::move(*state);
}

}  // namespace

Result<SleepState> SleepState::read(Context& context) {
    auto file = ConfigChange::begin(context);
    auto seen = file ? observe(context, file->config()) : std::unexpected{file.error()};
    if (!seen) {
        return std::unexpected{seen.error()};
    }
    SleepState state{*file, layout_of(context, file->text()), {}, {}, std::move(*seen)};
    if (!state.layout.nodes.contains(state.seen.self)) {
        return std::unexpected{file->file_name() + " has no nodelist with this node in it"};
    }
    for (const auto& node : nodes_of(context, file->text())) {
        state.positions[node.id] = node.pos;
        state.names[node.id] = label_of(node);
    }
    return state;
}

std::string SleepState::votes_text(const change::Layout& votes) const {
    return totem::joined(votes.nodes, ", ", [this](const auto& each) {
        const auto& [id, node] = each;
        return totem::text("{} {}{}", names.at(id), node.votes, node.asleep ? " (asleep)" : "");
    });
}

Result<SleepChange::Step> SleepChange::await_step() {
    using Clock = std::chrono::steady_clock;
    std::map<change::Obstacle::Kind, Clock::duration> waited;
    for (;;) {
        const auto began = Clock::now();
        auto state = SleepState::read(context_);
        if (!state) {
            return std::unexpected{state.error()};
        }
        const change::SleepRequest request = request_(*state);
        const change::Action action = next_sleep_action(
            state->layout, state->file.config().totem.config_version, request, state->seen);
        const auto* wait = std::get_if<change::Wait>(&action);
        if (wait != nullptr && waited[wait->why.kind] < sleep_timeout(wait->why.kind, wrote_)) {
            std::this_thread::sleep_for(std::chrono::milliseconds{100});
            waited[wait->why.kind] += Clock::now() - began;
            continue;
        }
        if (const auto* refuse = std::get_if<change::Refuse>(&action);
            refuse != nullptr || wait != nullptr) {
            return std::unexpected{obstacle_text(
                context_, wait != nullptr ? wait->why : refuse->why, {}, state->names)};
        }
        const auto* write = std::get_if<change::Write>(&action);
        return Step{std::move(*state),
                    write != nullptr ? std::optional(write->layout) : std::nullopt};
    }
}

Result<void> SleepChange::run(std::ostream& progress, Review review) {
    const auto unfinished = [this](const std::string& error) {
        return error +
               (wrote_ ? "\nThe change is unfinished. Repeat the command to finish it" : "");
    };
    std::optional<StagedChange> lock;
    for (;;) {
        auto step = await_step();
        // An earlier attempt may have lost quorum before it could release its locks.
        ClusterLock::free_abandoned(change_lock(context_));
        ClusterLock::free_abandoned(config_lock(context_));
        if (!step) {
            return std::unexpected{unfinished(step.error())};
        }
        if (!step->write) {
            return {};
        }
        // Only a command that writes takes the lock. It must then read the file again.
        const bool held = lock.has_value();
        auto done = held ? lock->renew_lock() : lock.emplace(context_, "sleep").locked();
        if (!done) {
            return std::unexpected{unfinished(done.error())};
        }
        if (!held) {
            continue;
        }
        done = review ? std::exchange(review, {})(step->state) : done;
        if (!done) {
            return done;
        }
        edit_sleep_keys(step->state, *step->write);
        const auto written = step->state.file.commit();
        if (!written) {
            return std::unexpected{unfinished(written.error())};
        }
        wrote_ = true;
        progress << "version " << written->version << " has the votes "
                 << step->state.votes_text(*step->write) << '\n'
                 << std::flush;
    }
}

Result<void> check_not_last_awake(Context& context, totem::NodeId node) {
    const auto state = state_with_sleepers(context);
    if (!state || state->layout.awake() != change::Nodes{node} || state->layout.nodes.size() == 1) {
        return {};
    }
    return std::unexpected{
        state->names.at(node) + " is the last node that is awake. First start " +
        names_text(state->layout.sleepers(), state->names) +
        ", or run pvecm wake for a node that is running. pvecm delnode removes a sleeper for "
        "good"};
}

Result<void> make_room_for_votes(Context& context, std::uint32_t votes) {
    const change::SleepRequest request{.joining_votes = votes};
    const auto state = state_with_sleepers(context);
    if (!state || sleep_target(state->layout, request, state->seen).node_votes() <=
                      state->layout.node_votes()) {
        return {};
    }
    return SleepChange(context, request).run(context.err);
}

Result<void> hand_over_votes(Context& context, totem::NodeId node) {
    if (auto done = check_not_last_awake(context, node); !done) {
        return done;
    }
    const change::SleepRequest request{.sleeps = node};
    const auto state = state_with_sleepers(context);
    if (!state || same_votes(state->layout, sleep_target(state->layout, request, state->seen))) {
        return {};
    }
    // Where they cannot, the plan of the removal says what is missing.
    const bool refused = std::holds_alternative<change::Refuse>(
        next_sleep_action(state->layout, 0, request, state->seen));
    return refused ? Result<void>{} : SleepChange(context, request).run(context.out);
}

Result<void> fit_keeper_votes(Context& context, std::ostream& progress, totem::NodeId wakes) {
    const auto done = state_with_sleepers(context)
                          ? SleepChange(context, change::SleepRequest{.wakes = wakes}).run(progress)
                          : Result<void>{};
    return done ? done
                : std::unexpected{"the node list is changed, but not the keeper's votes: " +
                                  done.error().substr(0, done.error().find('\n')) +
                                  "\nTo change them: pvecm wake"};
}

}  // namespace pvecm
