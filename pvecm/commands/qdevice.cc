// `pvecm qdevice setup ADDRESS` and `pvecm qdevice remove`: a quorum device with TLS, made of
// corosync-qdevice on every node and corosync-qnetd on another machine.
#include <algorithm>
#include <ostream>

#include "pvecm/change/node_sessions.h"
#include "pvecm/change/observe.h"
#include "pvecm/change/qdevice_tools.h"
#include "pvecm/change/qnetd_archive.h"
#include "pvecm/change/report.h"
#include "pvecm/change/running_config.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/commands/all.h"
#include "reconfig/change/device_removal.h"
#include "totem/config/quorum_check.h"
#include "totem/core/quoting.h"
#include "totem/process/wait_until.h"

namespace pvecm {

namespace {

constexpr auto kDeviceStepTimeout = kDeviceToolTimeout + RemoteHost::kReplyTimeout;

void inform(Context& context, const std::string& text) {
    context.out << "\nINFO: " << text << '\n' << std::flush;
}

// Functions here that return a text return their error, or nothing.
std::string on_all_nodes(NodeSessions& sessions, const std::string& step,
                         const std::string& data = {}) {
    const auto replies =
        sessions.call_all("qdevice", {{"step", step}, {"data", data}}, kDeviceStepTimeout);
    return replies ? std::string{} : replies.error();
}

Reply device_step(RemoteHost& node, const std::string& step, const std::string& data) {
    return node.call("qdevice", {{"step", step}, {"data", data}}, kDeviceStepTimeout);
}

// An explicit expected_votes includes the device's votes.
void replace_device_votes(ConfigChange& change, std::uint32_t votes) {
    const auto& quorum = change.config().quorum;
    const std::uint32_t old =
        quorum.device.model.empty() ? 0 : effective_device_votes(change.config());
    if (quorum.expected_votes && *quorum.expected_votes > old) {
        change.editor().set("quorum.expected_votes",
                            std::to_string(*quorum.expected_votes - old + votes));
    }
    change.editor().remove_section("quorum.device");
}

void add_device(ConfigChange& change, const std::string& host) {
    const auto nodes = static_cast<std::uint32_t>(change.config().nodes.size());
    const bool even = nodes % 2 == 0;
    replace_device_votes(change, even ? 1 : nodes - 1);
    totem::config::ConfigEditor& editor = change.editor();
    editor.remove_key("quorum.two_node");
    editor.set("quorum.device.model", "net");
    if (even) {
        editor.set("quorum.device.votes", "1");
    }
    editor.set("quorum.device.net.algorithm", even ? "ffsplit" : "lms");
    editor.set("quorum.device.net.host", host);
    editor.set("quorum.device.net.tls", "on");
}

struct Authority {
    std::string host;
    std::optional<QnetdArchive> archive;  // without one, the host is reached over ssh
    std::string certificate{};
};

std::string read_authority(Context& context, Authority& authority) {
    if (!authority.archive) {
        inform(context, "initializing qnetd server");
    }
    const auto certificate =
        authority.archive ? authority.archive->authority() : qnetd_authority(authority.host);
    authority.certificate = certificate ? *certificate : "";
    return certificate ? "" : certificate.error();
}

// It begins by stopping the nodes' daemons, and deleting their certificates.
std::string make_certificates(Context& context, NodeSessions& sessions,
                              const std::string& cluster_name, const Authority& authority) {
    const std::optional<QnetdArchive>& archive = authority.archive;
    inform(context, "copying CA cert and initializing on all nodes");
    std::string error = on_all_nodes(sessions, "remove");
    error = error.empty() ? on_all_nodes(sessions, "init", authority.certificate) : error;
    if (!error.empty()) {
        return error;
    }
    RemoteHost& self = sessions.hosts().front();
    inform(context, "generating cert request");
    const Reply request = device_step(self, "request", cluster_name);
    if (!request) {
        return request.error();
    }
    if (!archive) {
        inform(context, "copying exported cert request to qnetd server");
    }
    inform(context, "sign and export cluster cert");
    const auto certificate = archive
                                 ? archive->sign(request->text("data"))
                                 : qnetd_sign(authority.host, cluster_name, request->text("data"));
    if (!certificate) {
        return certificate.error();
    }
    inform(context, "copy exported CRT");
    inform(context, "import certificate");
    const Reply bundle = device_step(self, "export", *certificate);
    if (!bundle) {
        return bundle.error();
    }
    inform(context, "copy and import pk12 cert to all nodes");
    for (RemoteHost& node : std::span{sessions.hosts()}.subspan(1)) {
        if (const Reply done = device_step(node, "import", bundle->text("data")); !done) {
            return done.error();
        }
    }
    return {};
}

std::string why_device_waits(Context& context) {
    const auto file = ConfigChange::begin(context);
    const auto seen = file ? observe(context, file->config()) : totem::Unexpected{file.error()};
    if (!seen) {
        return seen.error();
    }
    const std::uint64_t version = file->config().totem.config_version;
    return majority_without_device(layout_of(context, file->text()), version, *seen).empty()
               ? std::string{}
               : "most nodes have left, and may have quorum without the QDevice. Bring them back";
}

std::string start_devices(Context& context, NodeSessions& sessions) {
    for (RemoteHost& node : sessions.hosts()) {
        inform(context,
               "start and enable corosync qdevice daemon on node '" + node.name() + "'...");
        if (const Reply done = node.call("qdevice", {{"step", "start"}}); !done) {
            return done.error();
        }
    }
    const auto votes = [&] {
        const auto view = context.cluster.look();
        return view && std::ranges::all_of(view->members, [](const Member& member) {
                   return (member.flags & totemctl::kDeviceCastsVote) != 0;
               });
    };
    return totem::process::wait_until(votes, std::chrono::seconds{30})
               ? std::string{}
               : "The QDevice is configured, but does not vote for every node. Check that TCP port "
                 "5403 is open; corosync-qdevice-tool -s has details";
}

std::string forced_setup(const Values& values) {
    std::string text = "pvecm qdevice setup " + totem::shell_word(values.text("address"));
    for (const std::string option : {"archive", "network"}) {
        if (const std::string* value = values.find(option)) {
            text += " -" + option + ' ' + totem::shell_word(*value);
        }
    }
    return text + " -force";
}

// After a reboot, nothing tells the remains of an interrupted setup from a device that is in use.
std::string how_to_replace(const Values& values) {
    return " If a setup was interrupted, or qnetd's database was replaced, run: " +
           forced_setup(values);
}

std::string why_no_device(const Values& values, const ClusterNodes& cluster, bool force) {
    const std::string& name = cluster.config.totem.cluster_name;
    if (!force && !cluster.config.quorum.device.model.empty()) {
        return "QDevice already configured!" + how_to_replace(values);
    }
    if (!force && cluster.nodes.size() % 2 != 0) {
        return "Clusters with an odd node count are not officially supported!";
    }
    const bool plain = !name.empty() && name.find_first_of("/\\,=+\"<>;") == std::string::npos;
    return plain ? std::string{}
                 : "a certificate needs a totem.cluster_name of letters, digits and hyphens";
}

struct DeviceSetup {
    bool replace = false;  // a device and certificates that exist already
    std::optional<QnetdArchive> archive{};
};

std::string unfinished_setup_text(const Values& values, const ClusterNodes& cluster) {
    const std::string text =
        cluster.config.quorum.device.model.empty()
            ? "\n"
            : "\nThe QDevice's vote is gone until the setup has finished, so keep "
              "all nodes running.\n";
    return text + "To finish the setup, run: " + forced_setup(values);
}

std::string install_device(Context& context, const Values& values, const ClusterNodes& cluster,
                           StagedChange& change, const DeviceSetup& setup) {
    const std::string* network = values.find("network");
    auto sessions = NodeSessions::open(context, cluster, network != nullptr ? *network : "");
    if (!sessions) {
        return sessions.error();
    }
    const auto states = sessions->call_all("qdevice", {{"step", "state"}}, kDeviceStepTimeout);
    if (!states) {
        return states.error();
    }
    // With an archive, certificates are made again at no loss, so any node can repeat the command.
    if (!setup.replace && !setup.archive &&
        std::ranges::any_of(*states, [](const Message& one) { return one.has("store"); })) {
        return "QDevice certificate store already initialised, set force to delete!" +
               how_to_replace(values);
    }
    Authority authority{values.text("address"), setup.archive};
    std::string error = change.begin().value_or("");
    error = error.empty() ? read_authority(context, authority) : error;
    if (!error.empty()) {
        return error;
    }
    error = make_certificates(context, *sessions, cluster.config.totem.cluster_name, authority);
    if (error.empty()) {
        inform(context, "add QDevice to cluster configuration");
        error = change.run().value_or("");
    }
    error = error.empty() ? why_device_waits(context) : error;
    error = error.empty() ? start_devices(context, *sessions) : error;
    return error.empty() ? error : error + unfinished_setup_text(values, cluster);
}

// The wait for the administrator comes before the lock and the change. A device that is listed but
// does not vote would cost a cluster with two_node its tolerance of a failure.
totem::Result<QnetdArchive, std::string> deliver_archive(Context& context, const Values& values,
                                                         bool replace) {
    const auto cluster = ClusterNodes::read(context);
    const std::string refusal =
        cluster ? check_mounted(context).value_or(why_no_device(values, *cluster, replace))
                : cluster.error();
    if (!refusal.empty()) {
        return totem::Unexpected{refusal};
    }
    const std::string& path = values.text("archive");
    auto archive = QnetdArchive::open(context, path);
    const auto error =
        archive ? archive->await_qnetd(context, values.text("address"), path) : std::nullopt;
    return error ? totem::Unexpected{*error} : std::move(archive);
}

std::string set_up_device(Context& context, const Values& values) {
    const std::string subject = "qdevice setup " + values.text("address");
    const bool replace = values.flag("force") || StagedChange::was_interrupted(context, subject);
    DeviceSetup setup{replace};
    if (values.find("archive") == nullptr) {
        setup.archive = QnetdArchive::used_by(context, values.text("address"));
    } else if (auto delivered = deliver_archive(context, values, replace)) {
        setup.archive = std::move(*delivered);
    } else {
        return delivered.error();
    }
    StagedChange change{context, subject};
    const auto cluster = ClusterNodes::read(context);
    auto draft = cluster ? ConfigChange::begin(context) : totem::Unexpected{cluster.error()};
    if (!draft) {
        return draft.error();
    }
    std::string error = why_no_device(values, *cluster, replace);
    if (error.empty()) {
        add_device(*draft, values.text("address"));
        error = change.plan(*draft, {.request = {.concerns_all = true}}).value_or("");
    }
    error = error.empty() ? install_device(context, values, *cluster, change, setup) : error;
    if (error.empty()) {
        change.finish();
    }
    return error;
}

std::string confirm_others_are_off(Context& context, const Values& values,
                                   const std::string& offline) {
    if (values.flag("yes") ||
        dialog::agrees(context, {"Missing: " + offline +
                                     ". A node that is only cut off keeps the QDevice and its "
                                     "votes, so both sides may act "
                                     "independently.\nIs each missing node off, or separated?",
                                 dialog::Unattended::kRefusesUnlessPiped})) {
        return {};
    }
    return "nothing was changed. If " + offline +
           " is off or separated, run: pvecm qdevice remove -yes";
}

// This node comes last, since its own state shows whether the command has finished.
std::string on_others_first(NodeSessions& sessions, const Message& request) {
    auto& hosts = sessions.hosts();
    for (auto node = hosts.rbegin(); node != hosts.rend(); ++node) {
        if (const Reply done = node->call("qdevice", request); !done) {
            return done.error() + "\nRepeat the command to finish it";
        }
    }
    return {};
}

std::string drop_device_on_hosts(Context& context, NodeSessions& sessions,
                                 const ConfigChange& draft, const WrittenConfig& file) {
    if (std::string error = on_others_first(sessions, {{"step", "unlist"}, {"data", file.text}});
        !error.empty()) {
        return error;
    }
    if (const auto error = context.cluster.reload()) {
        return error->text;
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
               ? std::string{}
               : "the QDevice's votes are still expected; pvecm explain says why. Then repeat the "
                 "command";
}

// cfsd may bring the members' file into /etc/pve before pvecm does.
bool cfsd_took_hosts_file(Context& context) {
    const auto taken = [&] {
        const auto file = ConfigChange::begin(context);
        return file && file->config().quorum.device.model.empty() &&
               file->text() == config_in_use(context).file;
    };
    return totem::process::wait_until(taken, std::chrono::seconds{5});
}

// A sleeper would miss the change, and could then get the device's vote by its old file. Without
// that vote, removing the device is the only way back to quorum.
std::string why_device_stays(const totem::config::ClusterConfig& config, bool device_votes) {
    const auto sleeper =
        std::ranges::find_if(config.nodes, [](const auto& node) { return node.asleep; });
    if (sleeper == config.nodes.end() || config.quorum.device.model.empty() || !device_votes) {
        return {};
    }
    const std::string name =
        sleeper->name.empty() ? std::to_string(sleeper->nodeid) : sleeper->name;
    return "the QDevice is needed while " + name +
           " is asleep. Start both nodes, run 'pvecm wake " + totem::shell_word(name) +
           "', and repeat the command. If a node is gone for good, first remove it with 'pvecm "
           "delnode'";
}

struct ReachedNodes {
    NodeSessions online;
    std::string offline;  // their names
};

std::string stop_device_and_run(NodeSessions& sessions, StagedChange& change) {
    std::string error = on_others_first(sessions, {{"step", "remove"}});
    error = error.empty() ? change.run().value_or("") : error;
    return error.empty() ? error : error + "\nKeep all nodes running until the QDevice is removed";
}

// Unless they are stopped first, the daemons vote until no node counts on them.
std::string unlist_device(Context& context, const Values& values, ReachedNodes& nodes,
                          ConfigChange& draft, StagedChange& change) {
    replace_device_votes(draft, 0);
    const auto target = draft.preview();
    const auto seen = target ? observe(context, draft.config()) : totem::Unexpected{target.error()};
    if (!seen) {
        return seen.error();
    }
    std::string error = why_device_stays(draft.config(), seen->device_voting);
    if (!error.empty()) {
        return error;
    }
    const auto layout = layout_of(context, target->text);
    const std::uint64_t version = draft.config().totem.config_version;
    const bool unlisted = draft.config().quorum.device.model.empty();
    const bool stranded = unlisted && is_stranded(layout, version, *seen);
    StagedChange::Options options{
        .request = {
            .from = layout_of(context, stranded ? config_in_use(context).text : draft.text()),
            .version = version,
            .to = layout,
            .written = unlisted && !stranded}};
    const auto removal = plan_device_removal(options.request, *seen);
    if (!nodes.offline.empty() && removal.needs_others_off) {
        error = confirm_others_are_off(context, values, nodes.offline);
        options.request.off = reconfig::change::without(layout.ids(), seen->online(layout.ids()));
    }
    if (error.empty() && removal.starts_on_hosts) {
        error = drop_device_on_hosts(context, nodes.online, draft, *target);
    }
    if (!error.empty()) {
        return error;
    }
    if (!options.request.written) {
        options.base = config_in_use(context).text;
    }
    const bool on_hosts = options.base && layout_of(context, *options.base).device_votes == 0;
    error = change.plan(draft, std::move(options)).value_or("");
    if (error.empty()) {
        error = removal.stops_device_first ? stop_device_and_run(nodes.online, change)
                                           : change.run().value_or("");
    }
    return error.empty() || (on_hosts && cfsd_took_hosts_file(context)) ? std::string{} : error;
}

// Takes the offline nodes out of `cluster`, and returns their names.
std::string leave_out_offline(ClusterNodes& cluster) {
    NodeNames names;
    for (const auto& node : cluster.nodes) {
        names[node.id] = label_of(node);
    }
    std::erase_if(cluster.nodes, [&](const auto& node) {
        return std::ranges::count(cluster.offline, node.id) != 0;
    });
    return names_text(cluster.offline, names);
}

std::string take_down_device(Context& context, const Values& values) {
    const bool interrupted = StagedChange::was_interrupted(context, "qdevice remove");
    StagedChange change{context, "qdevice remove"};
    auto cluster = ClusterNodes::read(context);
    // Not begin(): after drop_device_on_hosts(), the cluster's file is older than this node's.
    const auto shared = read_text(context.shared_config_path);
    if (!cluster || !shared) {
        return cluster ? check_mounted(context).value_or(shared.error()) : cluster.error();
    }
    auto draft = ConfigChange::replace(context, *shared, context.shared_config_path);
    if (!draft) {
        return draft.error();
    }
    if (draft->config().quorum.device.model.empty() && !interrupted && !has_device_store()) {
        return "No QDevice configured!";
    }
    const std::string offline = leave_out_offline(*cluster);
    auto sessions = NodeSessions::open(context, *cluster);
    if (!sessions) {
        return sessions.error();
    }
    ReachedNodes nodes{std::move(*sessions), offline};
    std::string error = unlist_device(context, values, nodes, *draft, change);
    error = error.empty() ? on_others_first(nodes.online, {{"step", "remove"}}) : error;
    if (!error.empty()) {
        return error;
    }
    change.finish();
    if (!offline.empty()) {
        context.err << offline << " still has the QDevice's daemon and certificates. When it is a "
                    << "member again, run there: pvecm qdevice remove\n";
    }
    return {};
}

int run_qdevice_setup(Context& context, const Values& values) {
    const std::string error = set_up_device(context, values);
    context.out << (error.empty() ? "\nThe QDevice votes for all nodes.\n" : "");
    return error.empty() ? kDone : refuse_change(context, error);
}

int run_qdevice_remove(Context& context, const Values& values) {
    const std::string error = take_down_device(context, values);
    context.out << (error.empty() ? "Removed Qdevice.\n" : "");
    return error.empty() ? kDone : refuse_change(context, error);
}

}  // namespace

Command qdevice_setup_command() {
    return {
        "qdevice setup",
        "Add a quorum device: a vote from corosync-qnetd on another machine.",
        {.arguments = {{"address", Format::kAddress, "The machine that runs corosync-qnetd."}},
         .options =
             {{"archive", Format::kText,
               "Use no ssh to that machine: write its certificate database to this "
               "file, and wait until it is unpacked there."},
              {"force", Format::kFlag,
               "Replace an existing device or its certificates, and allow an odd number of nodes."},
              {"network", Format::kText,
               "Reach the nodes by ssh at their ring addresses in this subnet, such as "
               "10.1.2.0/24."}}},
        run_qdevice_setup};
}

Command qdevice_remove_command() {
    return {"qdevice remove",
            "Remove the quorum device.",
            {.options = {{"yes", Format::kFlag,
                          "Do not ask for confirmation. With this option, you confirm that all "
                          "missing nodes are off or separated."}}},
            run_qdevice_remove};
}

}  // namespace pvecm
