// `pvecm qdevice remove` and `pvecm qdevice repair`.
#include <algorithm>
#include <ostream>
#include <ranges>

#include "pvecm/change/device_repair.h"
#include "pvecm/change/device_section.h"
#include "pvecm/change/node_sessions.h"
#include "pvecm/change/observe.h"
#include "pvecm/change/qdevice_tools.h"
#include "pvecm/change/report.h"
#include "pvecm/change/running_config.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/commands/all.h"
#include "reconfig/change/device_removal.h"
#include "totem/config/device.h"
#include "totem/core/quoting.h"
#include "totem/process/wait_until.h"

namespace pvecm {

namespace {

bool has_device_section(const ConfigChange& file) {
    return device_kind(file.config()) != totem::config::DeviceKind::kNone;
}

Result<void> confirm_others_are_off(Context& context, const Values& values,
                                    const std::string& offline) {
    if (values.flag("yes") ||
        dialog::agrees(
            context,
            {"Missing: " + offline +
                 ". A node that is only cut off keeps the QDevice and its "
                 "votes, so both sides may act "
                 "independently.\nIs each missing node switched off, or has it run 'pvecm leave'?",
             dialog::Unattended::kRefusesUnlessPiped})) {
        return {};
    }
    return std::unexpected{
        "nothing was changed. If " + offline +
        " is switched off, or has run 'pvecm leave', run: pvecm qdevice remove -yes"};
}

// This node comes last, since its own state shows whether the command has finished.
Result<void> on_others_first(NodeSessions& sessions, const Message& request) {
    auto& hosts = sessions.hosts();
    for (auto& host : std::views::reverse(hosts)) {
        if (const Reply done = host.call("qdevice", request); !done) {
            return std::unexpected{done.error() + "\nRepeat the command to finish it"};
        }
    }
    return {};
}

Result<void> drop_device_on_hosts(Context& context, NodeSessions& sessions,
                                  const ConfigChange& draft, const WrittenConfig& file) {
    if (auto done = on_others_first(sessions, {{"step", "unlist"}, {"data", file.text}}); !done) {
        return done;
    }
    if (const auto done = context.cluster.reload(); !done) {
        return std::unexpected{done.error().text};
    }
    // A member's late reload would end the override that may follow.
    const auto layout = layout_of(context, file.text);
    const auto loaded = [&] {
        const auto seen = observe(context, draft.config());
        const auto view = context.cluster.look();
        return seen && view && not_running(layout.ids(), file.version, *seen).empty() &&
               view->sums.highest_expected <= std::max(layout.expected(), layout.node_votes());
    };
    return totem::process::wait_until(loaded, std::chrono::seconds{30})
               ? Result<void>{}
               : std::unexpected{
                     "the QDevice's votes are still expected; pvecm explain says why. "
                     "Then repeat the command"};
}

// cfsd may bring the members' file into /etc/pve before pvecm does.
bool cfsd_took_hosts_file(Context& context) {
    const auto taken = [&] {
        const auto file = ConfigChange::begin(context);
        return file && !has_device_section(*file) && file->text() == config_in_use(context).file;
    };
    return totem::process::wait_until(taken, std::chrono::seconds{5});
}

// A sleeper would miss the change, and could then get the device's vote by its old file. Without
// that vote, removing the device is the only way back to quorum.
Result<void> check_device_may_go(const totem::config::ClusterConfig& config, bool device_votes) {
    const auto sleeper =
        std::ranges::find_if(config.nodes, [](const auto& node) { return node.asleep; });
    if (sleeper == config.nodes.end() || config.quorum.device.model.empty() || !device_votes) {
        return {};
    }
    const std::string name =
        sleeper->name.empty() ? std::to_string(sleeper->nodeid) : sleeper->name;
    return std::unexpected{
        "the QDevice is needed while " + name + " is asleep. Start both nodes, run 'pvecm wake " +
        totem::shell_word(name) +
        "', and repeat the command. If a node is gone for good, first remove it with 'pvecm "
        "delnode'"};
}

struct ReachedNodes {
    NodeSessions online;
    std::string offline;  // their names
};

Result<void> stop_device_and_run(NodeSessions& sessions, StagedChange& change) {
    auto done = on_others_first(sessions, {{"step", "remove"}});
    done = done ? change.run() : done;
    return done ? done
                : std::unexpected{done.error() +
                                  "\nKeep all nodes running until the QDevice is removed"};
}

// Unless they are stopped first, the daemons vote until no node counts on them.
Result<void> unlist_device(Context& context, const Values& values, ReachedNodes& nodes,
                           ConfigChange& draft, StagedChange& change) {
    remove_device_section(draft);
    const auto target = draft.preview();
    const auto seen = target ? observe(context, draft.config()) : std::unexpected{target.error()};
    if (!seen) {
        return std::unexpected{seen.error()};
    }
    auto done = check_device_may_go(draft.config(), seen->device_voting);
    if (!done) {
        return done;
    }
    const auto layout = layout_of(context, target->text);
    const std::uint64_t version = draft.config().totem.config_version;
    const bool unlisted = !has_device_section(draft);
    const bool stranded = unlisted && is_stranded(layout, version, *seen);
    StagedChange::Options options{
        .request = {
            .from = layout_of(context, stranded ? config_in_use(context).text : draft.text()),
            .version = version,
            .to = layout,
            .written = unlisted && !stranded}};
    const auto removal = plan_device_removal(options.request, *seen);
    if (!nodes.offline.empty() && removal.needs_others_off) {
        done = confirm_others_are_off(context, values, nodes.offline);
        options.request.off = reconfig::change::without(layout.ids(), seen->online(layout.ids()));
    }
    if (done && removal.starts_on_hosts) {
        done = drop_device_on_hosts(context, nodes.online, draft, *target);
    }
    if (!done) {
        return done;
    }
    if (!options.request.written) {
        options.base = config_in_use(context).text;
    }
    const bool on_hosts = options.base && layout_of(context, *options.base).device_votes == 0;
    done = change.plan(draft, std::move(options));
    if (done) {
        done =
            removal.stops_device_first ? stop_device_and_run(nodes.online, change) : change.run();
    }
    return done || (on_hosts && cfsd_took_hosts_file(context)) ? Result<void>{} : done;
}

// Takes the offline nodes out of `cluster`, and returns their names.
std::string leave_out_offline(ClusterNodes& cluster) {
    NodeNames names;
    for (const auto& node : cluster.nodes) {
        names[node.id] = label_of(node);
    }
    std::erase_if(cluster.nodes, [&](const auto& node) {
        return std::ranges::contains(cluster.offline, node.id);
    });
    return names_text(cluster.offline, names);
}

// The nodes need no login to a witness, and no daemon of a paused device runs there.
void leave_out_closed_witnesses(Context& context, ClusterNodes& cluster) {
    const ClusterNodes all = cluster;
    std::erase_if(cluster.nodes, [&](const auto& node) {
        return node.witness && all.config.quorum.device.model.empty() &&
               !log_in_to_member(context, all, node, {.key_only = true});
    });
}

Result<void> take_down_device(Context& context, const Values& values) {
    const bool interrupted = StagedChange::was_interrupted(context, "qdevice remove");
    StagedChange change{context, "qdevice remove"};
    auto cluster = ClusterNodes::read(context);
    // Not begin(): after drop_device_on_hosts(), the cluster's file is older than this node's.
    const auto shared = read_text(context.shared_config_path);
    if (!cluster || !shared) {
        return std::unexpected{cluster ? check_mounted(context).error_or(shared.error())
                                       : cluster.error()};
    }
    auto draft = ConfigChange::replace(context, *shared, context.shared_config_path);
    if (!draft) {
        return std::unexpected{draft.error()};
    }
    if (!has_device_section(*draft) && !interrupted && !has_device_store()) {
        return std::unexpected{"No QDevice configured!"};
    }
    const std::string offline = leave_out_offline(*cluster);
    leave_out_closed_witnesses(context, *cluster);
    auto sessions = NodeSessions::open(context, *cluster);
    if (!sessions) {
        return std::unexpected{sessions.error()};
    }
    ReachedNodes nodes{std::move(*sessions), offline};
    auto done = unlist_device(context, values, nodes, *draft, change);
    done = done ? on_others_first(nodes.online, {{"step", "remove"}}) : done;
    if (!done) {
        return done;
    }
    change.finish();
    if (!offline.empty()) {
        context.err << offline << " still has the QDevice's daemon and certificates. When it is a "
                    << "member again, run there: pvecm qdevice remove\n";
    }
    return {};
}

int run_qdevice_repair(Context& context, const Values& /*values*/) {
    const auto done = repair_device(context, context.out);
    return done ? kDone : refuse_change(context, done.error());
}

int run_qdevice_remove(Context& context, const Values& values) {
    const auto done = take_down_device(context, values);
    context.out << (done ? "Removed Qdevice.\n" : "");
    return done ? kDone : refuse_change(context, done.error());
}

}  // namespace

Command qdevice_repair_command() {
    return {"qdevice repair",
            "Fit the quorum device to the node list, and start it on members that lack it.",
            {},
            run_qdevice_repair};
}

Command qdevice_remove_command() {
    return {"qdevice remove",
            "Remove the quorum device.",
            {.options = {{"yes", Format::kFlag,
                          "Do not ask for confirmation. With this option, you confirm that all "
                          "missing nodes are switched off, or have run pvecm leave."}}},
            run_qdevice_remove};
}

}  // namespace pvecm
