#include "pvecm/sleep/preview.h"

#include "pvecm/screen.h"
#include "pvecm/sleep/proxmox_notes.h"
#include "totem/core/text.h"

namespace pvecm {

namespace change = reconfig::change;

namespace {

// With these, the votes of the node list alone do not decide quorum.
std::string option_refusals(const totem::config::QuorumConfig& file, const MapKeys& running) {
    struct Option {
        std::string name;
        bool in_file = false;
        bool needs_restart = true;
    };
    const std::vector<Option> options{
        {"two_node", file.two_node, false},
        {"expected_votes", file.expected_votes.value_or(0) != 0, false},
        {"wait_for_all", file.wait_for_all.value_or(false)},
        {"auto_tie_breaker", file.auto_tie_breaker},
        {"last_man_standing", file.last_man_standing},
        {"allow_downscale", file.allow_downscale},
        {"expected_votes_tracking", file.expected_votes_tracking}};
    std::string lines;
    for (const Option& option : options) {
        const auto key = running.find("quorum." + option.name);
        if (option.in_file) {
            lines += "\n- Remove " + option.name + " from the section quorum of corosync.conf" +
                     (option.needs_restart ? ", and then restart totemd on each node." : ".");
        } else if (option.needs_restart && key != running.end() && key->second != "0") {
            lines +=
                "\n- Restart totemd on each node, since it still runs with " + option.name + '.';
        }
    }
    return lines;
}

bool all_members_know_sleep(Context& context) {
    const auto keys = context.cluster.keys("runtime.sleep_supported");
    return keys && !keys->empty() && keys->begin()->second == "1";
}

std::string price_text(const Context& context, const SleepState& state,
                       const change::Layout& target) {
    if (target.device_votes != 0) {
        return names_text(target.awake(), state.names) +
               " keeps quorum through the quorum device. A sleeper that boots alone can get the "
               "device's vote too, and then serve old files. So start the other node first.";
    }
    for (const auto& [id, node] : target.nodes) {
        if (node.own_votes) {
            return "The keeper is " + state.names.at(id) +
                   ". Sleepers that boot without it have no quorum until it is back, or until you "
                   "run '" +
                   (context.tool == "pvecm" ? "pvecm expected" : "corosync-quorumtool -e") + "'.";
        }
    }
    return totem::text(
        "No keeper is needed: the nodes that stay awake have {} of {} votes. The cluster survives "
        "fewer failures.",
        target.votes_of(target.awake()), target.node_votes());
}

}  // namespace

Result<void> check_can_sleep(Context& context, const SleepState& state) {
    const auto running = context.cluster.keys("quorum.");
    if (!running) {
        return std::unexpected{running.error().text};
    }
    std::string lines = option_refusals(state.file.config().quorum, *running);
    if (state.layout.device_votes != 0 && state.layout.nodes.size() > 2) {
        lines +=
            "\n- Remove the quorum device, which only two nodes may keep: pvecm qdevice remove";
    }
    if (!state.seen.sealed) {
        lines += "\n- Turn on secauth, since a node that returns must fetch the new corosync.conf.";
    }
    if (!all_members_know_sleep(context)) {
        lines +=
            "\n- Install this release on all nodes: a member runs corosync or an older totemd.";
    }
    return lines.empty() ? Result<void>{}
                         : std::unexpected{"no node of this cluster can sleep yet:" + lines};
}

std::string sleep_preview(const Context& context, const SleepState& state,
                          const change::Layout& target, totem::NodeId sleeper) {
    return paragraphs_text({"Votes now:  " + state.votes_text(state.layout),
                            "Votes then: " + state.votes_text(target),
                            price_text(context, state, target)}) +
           paragraphs_text(shutdown_notes(context, state.names.at(sleeper)));
}

std::string paragraphs_text(const std::vector<std::string>& paragraphs) {
    std::string text;
    for (const std::string& paragraph : paragraphs) {
        for (const std::string& line : wrapped(paragraph, 79, 0)) {
            text += line + '\n';
        }
    }
    return text;
}

}  // namespace pvecm
