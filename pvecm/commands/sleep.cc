// `pvecm sleep [NODE]` and `pvecm wake [NODE]`. totemctl runs them too.
#include <chrono>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <thread>

#include "pvecm/commands/all.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/membership/node_list.h"
#include "pvecm/sleep/preview.h"
#include "pvecm/sleep/proxmox_notes.h"
#include "totem/core/decimal.h"
#include "totem/process/wait_until.h"
#include "totemctl/health/files_text.h"

namespace pvecm {

namespace {

using reconfig::change::Layout;
using reconfig::change::SleepRequest;
using totem::NodeId;

// While this file exists, `wake -boot` leaves the node's mark alone. A boot removes it, and
// so does quorate-suspend.service at a resume.
std::string wake_done_path(const Context& context) { return context.lock_path + ".wake-done"; }

// `wake -boot` is in this process group until it is done.
constexpr std::string_view kWakingGroup = "quorate_waking";

// Another node's `wake -boot` would take the new mark for one from before its boot, and remove it.
Result<void> await_end_of_boot(Context& context, const SleepState& state, NodeId node) {
    const std::string& name = state.names.at(node);
    Result<void> done;
    const auto ended = [&] {
        const auto waking = context.cluster.nodes_in_group(kWakingGroup);
        done = waking ? Result<void>{} : std::unexpected{waking.error().text};
        return !waking || !waking->contains(node);
    };
    if (node == state.seen.self || ended()) {
        return done;
    }
    context.err << "waiting until " << name << " has woken up after its boot\n";
    return totem::process::wait_until(ended, std::chrono::seconds{30})
               ? done
               : std::unexpected{
                     name +
                     " is still waking up, so nothing was changed. 'journalctl -u quorate-wake' "
                     "there says why"};
}

Result<NodeId> listed_node(const SleepState& state, const std::string& word) {
    const auto* node = membership::find_node(state.file.config(), word);
    for (const auto& [id, position] : state.positions) {
        if (node != nullptr ? node->pos == position
                            : totem::without_leading_zeros(word) == std::to_string(raw(id))) {
            return id;
        }
    }
    return std::unexpected{'\'' + totemctl::health::printable_path(word) +
                           "' is no node of this cluster, which has " +
                           names_text(state.layout.ids(), state.names)};
}

Result<NodeId> given_node(const SleepState& state, const Values& values) {
    if (values.rest().size() > 1) {
        return std::unexpected<std::string>{"name one node at a time"};
    }
    return values.rest().empty() ? state.seen.self : listed_node(state, values.rest().front());
}

Result<SleepRequest> request_to_sleep(const SleepState& state, const Values& values) {
    const auto node = given_node(state, values);
    if (!node || values.find("keeper") == nullptr) {
        return node ? Result<SleepRequest>{SleepRequest{.sleeps = *node}}
                    : std::unexpected{node.error()};
    }
    const auto keeper = listed_node(state, values.text("keeper"));
    if (!keeper) {
        return std::unexpected{"-keeper " + keeper.error()};
    }
    if (*keeper == *node || state.layout.nodes.at(*keeper).asleep) {
        return std::unexpected{"-keeper " + state.names.at(*keeper) +
                               ": the keeper must be a node that stays awake"};
    }
    return SleepRequest{.sleeps = *node, .keeper = *keeper};
}

// Returns the layout that it has shown. The keeper in it is the one that gets the votes.
Layout show_plan(Context& context, const SleepState& state, SleepRequest& request) {
    Layout target = sleep_target(state.layout, request, state.seen);
    for (const auto& [id, node] : target.nodes) {
        request.keeper = node.own_votes ? id : request.keeper;
    }
    context.out << sleep_preview(context, state, target, request.sleeps) << std::flush;
    return target;
}

// Another node may run `sleep` at the same time, so a plan holds only under the cluster's lock.
// A user is asked before that, since the answer may take long. With -yes, it is shown under it.
Result<void> carry_out(Context& context, const Values& values, SleepRequest request) {
    SleepChange change(context, [&request](const SleepState&) { return request; });
    const auto first = change.await_step();
    if (!first) {
        return std::unexpected{first.error()};
    }
    const std::string name = first->state.names.at(request.sleeps);
    std::optional<Layout> agreed;
    if (first->write && !values.flag("yes")) {
        agreed = show_plan(context, first->state, request);
        if (auto done = dialog::confirm(context, {"Put " + name + " to sleep?"}); !done) {
            return done;
        }
    }
    if (request.sleeps == first->state.seen.self && !std::ofstream(wake_done_path(context))) {
        return std::unexpected{"cannot write '" + wake_done_path(context) + '\''};
    }
    return change.run(context.out, [&](const SleepState& state) -> Result<void> {
        if (const auto valid = request_to_sleep(state, values); !valid) {
            return std::unexpected{valid.error()};
        }
        if (values.flag("yes")) {
            show_plan(context, state, request);
        } else if (agreed != sleep_target(state.layout, request, state.seen)) {
            return std::unexpected{
                "another command has changed the cluster meanwhile, so this one changed "
                "nothing. Repeat it to see the new votes"};
        }
        context.out << "Leave " << name << " on until this ends. If it is interrupted, repeat it.\n"
                    << std::flush;
        return {};
    });
}

Result<void> put_to_sleep(Context& context, const Values& values) {
    const auto state = SleepState::read(context);
    const auto request = state ? request_to_sleep(*state, values) : std::unexpected{state.error()};
    auto done = request ? check_can_sleep(context, *state) : std::unexpected{request.error()};
    done = done ? await_end_of_boot(context, *state, request->sleeps) : done;
    done = done ? carry_out(context, values, *request) : done;
    if (!done) {
        return done;
    }
    if (const auto now = SleepState::read(context)) {
        context.out << paragraphs_text(name_lookup_notes(context, *now));
    }
    context.out << state->names.at(request->sleeps)
                << " is asleep, and may be switched off. It wakes when it boots or resumes.\n";
    return {};
}

Result<void> wake_up(Context& context, const Values& values) {
    const auto state = SleepState::read(context);
    const auto node = state ? given_node(*state, values) : std::unexpected{state.error()};
    if (auto done = node ? SleepChange(context, SleepRequest{.wakes = *node}).run(context.out)
                         : std::unexpected{node.error()};
        !done) {
        return done;
    }
    context.out << state->names.at(*node) << " is awake.\n";
    return {};
}

// Also on a node that is not marked, since a crash may have interrupted a change of the votes.
Result<void> wake_after_boot(Context& context) {
    const auto view = context.cluster.look();
    if (const auto done =
            view ? context.cluster.stay_in_group(kWakingGroup) : std::unexpected{view.error()};
        !done) {
        return std::unexpected{done.error().text};
    }
    if (!view->quorate) {
        return std::unexpected{"this node has no quorum. '" + context.tool +
                               " explain' says which node to start"};
    }
    const bool in_use = std::ranges::any_of(
        view->listed, [](const ListedNode& node) { return node.asleep || node.own_votes; });
    const auto state = SleepState::read(context);
    if (!state) {
        // As under Pacemaker, a cluster without sleep may lack /etc/pve.
        return in_use ? std::unexpected{state.error()} : Result<void>{};
    }
    if (!state->layout.uses_sleep()) {
        return state->seen.writable ? Result<void>{}
                                    : std::unexpected{"the files have not caught up"};
    }
    const auto request = [path = wake_done_path(context)](const SleepState& now) {
        if (now.seen.writable && !now.layout.nodes.at(now.seen.self).asleep) {
            std::ofstream{path}.flush();
        }
        std::error_code ignored;
        return std::filesystem::exists(path, ignored) ? SleepRequest{}
                                                      : SleepRequest{.wakes = now.seen.self};
    };
    return SleepChange(context, request).run(context.out);
}

int run_sleep(Context& context, const Values& values) {
    return membership::exit_status(context, put_to_sleep(context, values));
}

int run_wake(Context& context, const Values& values) {
    if (!values.flag("boot")) {
        return membership::exit_status(context, wake_up(context, values));
    }
    if (!values.rest().empty()) {
        return membership::exit_status(
            context, std::unexpected{"-boot wakes this node, and takes no other"});
    }
    for (Result<void> shown; context.config.exists();
         std::this_thread::sleep_for(std::chrono::seconds{1})) {
        const auto done = wake_after_boot(context);
        if (done) {
            break;
        }
        if (std::exchange(shown, done) != done) {
            context.err << "waiting: " << done.error().substr(0, done.error().find('\n')) << '\n';
        }
    }
    return kDone;
}

}  // namespace

Command sleep_command() {
    return {
        "sleep",
        "Let a node, by default this one, be switched off while the others keep quorum. If they "
        "would lack a majority, one of them, the keeper, gets extra votes. This switches "
        "nothing off. The node wakes by itself when it boots or resumes.",
        {.options = {{"keeper", Format::kAddress, "The node that gets the extra votes."},
                     {"yes", Format::kFlag, "Do not ask for confirmation."}},
         .rest = "node"},
        run_sleep};
}

Command wake_command() {
    return {
        "wake",
        "End the sleep of a running node, by default this one, and take back the keeper's extra "
        "votes. A node that boots or resumes does this by itself.",
        {.options = {{"boot", Format::kFlag,
                      "Keep trying until it is done, as quorate-wake.service does."}},
         .rest = "node"},
        run_wake};
}

}  // namespace pvecm
