// `pvecm qdevice setup ADDRESS` and `pvecm qdevice remove`: a quorum device with TLS, made of
// corosync-qdevice on every node and corosync-qnetd on another machine.
#include <algorithm>
#include <functional>
#include <ostream>

#include "pvecm/change/node_sessions.h"
#include "pvecm/change/qdevice_tools.h"
#include "pvecm/change/report.h"
#include "pvecm/commands/all.h"
#include "pvecm/system/wait_until.h"
#include "totem/config/quorum_check.h"

namespace pvecm {

namespace {

using DeviceEdit = std::function<void(ConfigChange&)>;

void inform(Context& context, const std::string& text) {
    context.out << "\nINFO: " << text << '\n' << std::flush;
}

// Functions here that return a text return their error, or nothing.
std::string on_all_nodes(NodeSessions& sessions, const std::string& step,
                         const std::string& data = {}) {
    const auto replies = sessions.call_all("qdevice", {{"step", step}, {"data", data}});
    return replies ? std::string{} : replies.error();
}

// With `write` false, it only checks the result.
std::string edit_quorum(Context& context, const DeviceEdit& edit, bool write) {
    auto change = ConfigChange::begin(context);
    if (!change) {
        return change.error();
    }
    edit(*change);
    const auto written = write ? change->commit() : change->preview();
    if (!written || !write) {
        return written ? std::string{} : written.error();
    }
    const ConfigReport report{{}, written->version, uptake_of(context, *written)};
    return all_members_applied(report.nodes)
               ? std::string{}
               : report_text(report, false) + "Not every node has applied the change";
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

std::string make_certificates(Context& context, NodeSessions& sessions, const std::string& host,
                              const std::string& cluster_name) {
    inform(context, "initializing qnetd server");
    const auto authority = qnetd_authority(host);
    if (!authority) {
        return authority.error();
    }
    inform(context, "copying CA cert and initializing on all nodes");
    std::string error = on_all_nodes(sessions, "remove");
    error = error.empty() ? on_all_nodes(sessions, "init", *authority) : error;
    if (!error.empty()) {
        return error;
    }
    RemoteHost& self = sessions.hosts().front();
    inform(context, "generating cert request");
    const Reply request = self.call("qdevice", {{"step", "request"}, {"data", cluster_name}});
    if (!request) {
        return request.error();
    }
    inform(context, "copying exported cert request to qnetd server");
    inform(context, "sign and export cluster cert");
    const auto certificate = qnetd_sign(host, cluster_name, request->text("data"));
    if (!certificate) {
        return certificate.error();
    }
    inform(context, "copy exported CRT");
    inform(context, "import certificate");
    const Reply bundle = self.call("qdevice", {{"step", "export"}, {"data", *certificate}});
    if (!bundle) {
        return bundle.error();
    }
    inform(context, "copy and import pk12 cert to all nodes");
    for (RemoteHost& node : std::span{sessions.hosts()}.subspan(1)) {
        if (const Reply done =
                node.call("qdevice", {{"step", "import"}, {"data", bundle->text("data")}});
            !done) {
            return done.error();
        }
    }
    return {};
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
    return wait_until(votes, std::chrono::seconds{30})
               ? std::string{}
               : "The QDevice is configured, but does not vote for every node. Check that TCP port "
                 "5403 is open; corosync-qdevice-tool -s has details";
}

std::string why_no_device(const ClusterNodes& cluster, bool force) {
    const std::string& name = cluster.config.totem.cluster_name;
    if (!cluster.offline.empty()) {
        return cluster.offline_error();
    }
    if (!force && !cluster.config.quorum.device.model.empty()) {
        return "QDevice already configured!";
    }
    if (!force && cluster.nodes.size() % 2 != 0) {
        return "Clusters with an odd node count are not officially supported!";
    }
    const bool plain = !name.empty() && name.find_first_of("/\\,=+\"<>;") == std::string::npos;
    return plain ? std::string{}
                 : "a certificate needs a totem.cluster_name of letters, digits and hyphens";
}

std::string set_up_device(Context& context, const Values& values) {
    const std::string& host = values.text("address");
    const DeviceEdit edit = [&](ConfigChange& change) { add_device(change, host); };
    const auto cluster = ClusterNodes::read(context);
    std::string error = cluster ? why_no_device(*cluster, values.flag("force")) : cluster.error();
    error = error.empty() ? edit_quorum(context, edit, false) : error;
    if (!error.empty()) {
        return error;
    }
    const std::string* network = values.find("network");
    auto sessions = NodeSessions::open(context, *cluster, network != nullptr ? *network : "");
    if (!sessions) {
        return sessions.error();
    }
    const auto states = sessions->call_all("qdevice", {{"step", "state"}});
    if (!states) {
        return states.error();
    }
    if (!values.flag("force") &&
        std::ranges::any_of(*states, [](const Message& one) { return one.has("store"); })) {
        return "QDevice certificate store already initialised, set force to delete!";
    }
    error = make_certificates(context, *sessions, host, cluster->config.totem.cluster_name);
    if (error.empty()) {
        inform(context, "add QDevice to cluster configuration");
        error = edit_quorum(context, edit, true);
    }
    return error.empty() ? start_devices(context, *sessions) : error;
}

// The configuration changes last, so that an interrupted run can be repeated.
std::string take_down_device(Context& context) {
    const DeviceEdit edit = [](ConfigChange& change) { replace_device_votes(change, 0); };
    const auto cluster = ClusterNodes::read(context);
    if (!cluster || cluster->config.quorum.device.model.empty()) {
        return cluster ? "No QDevice configured!" : cluster.error();
    }
    std::string error = cluster->offline_error();
    error = error.empty() ? edit_quorum(context, edit, false) : error;
    if (!error.empty()) {
        return error;
    }
    auto sessions = NodeSessions::open(context, *cluster);
    error = sessions ? on_all_nodes(*sessions, "remove") : sessions.error();
    return error.empty() ? edit_quorum(context, edit, true) : error;
}

int run_qdevice_setup(Context& context, const Values& values) {
    const std::string error = set_up_device(context, values);
    context.out << (error.empty() ? "\nThe QDevice votes for all nodes.\n" : "");
    return error.empty() ? kDone : refuse_change(context, error);
}

int run_qdevice_remove(Context& context, const Values& /*values*/) {
    const std::string error = take_down_device(context);
    context.out << (error.empty() ? "Removed Qdevice.\n" : "");
    return error.empty() ? kDone : refuse_change(context, error);
}

}  // namespace

Command qdevice_setup_command() {
    return {"qdevice setup",
            "Add a quorum device: a vote from corosync-qnetd on another machine.",
            {.arguments = {{"address", Format::kAddress, "The machine that runs corosync-qnetd."}},
             .options = {{"force", Format::kFlag,
                          "Replace a device or its certificates; allow an odd node count."},
                         {"network", Format::kText,
                          "CIDR of the ring network over which ssh reaches the nodes."}}},
            run_qdevice_setup};
}

Command qdevice_remove_command() {
    return {"qdevice remove", "Remove the quorum device.", {}, run_qdevice_remove};
}

}  // namespace pvecm
