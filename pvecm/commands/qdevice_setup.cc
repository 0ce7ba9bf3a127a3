// `pvecm qdevice setup ADDRESS`: a quorum device with TLS, made of corosync-qdevice on every node
// and corosync-qnetd on another machine.
#include <algorithm>
#include <ostream>

#include "health/checks.h"
#include "pvecm/change/device_repair.h"
#include "pvecm/change/device_section.h"
#include "pvecm/change/node_sessions.h"
#include "pvecm/change/observe.h"
#include "pvecm/change/qdevice_tools.h"
#include "pvecm/change/qnetd_archive.h"
#include "pvecm/change/report.h"
#include "pvecm/change/staged_change.h"
#include "pvecm/commands/all.h"
#include "reconfig/change/device_removal.h"
#include "reconfig/edit/device_section.h"
#include "totem/config/device.h"
#include "totem/core/quoting.h"

namespace pvecm {

namespace {

using reconfig::edit::device_stays_paused;

void inform(Context& context, const std::string& text) {
    context.out << "\nINFO: " << text << '\n' << std::flush;
}

Result<void> on_all_nodes(NodeSessions& sessions, const std::string& step,
                          const std::string& data = {}) {
    const auto replies =
        sessions.call_all("qdevice", {{"step", step}, {"data", data}}, kDeviceStepTimeout);
    return replies ? Result<void>{} : std::unexpected{replies.error()};
}

Reply device_step(RemoteHost& node, const std::string& step, const std::string& data) {
    return node.call("qdevice", {{"step", step}, {"data", data}}, kDeviceStepTimeout);
}

struct Authority {
    std::string host;
    std::optional<QnetdArchive> archive;  // without one, the host is reached over ssh
    std::string certificate{};

    // Over ssh, the host keeps a copy of the certificate under `name`.
    [[nodiscard]] Result<std::string> sign(const std::string& name,
                                           const std::string& request) const {
        return archive ? archive->sign(request) : qnetd_sign(host, name, request);
    }
};

Result<void> read_authority(Context& context, Authority& authority) {
    if (!authority.archive) {
        inform(context, "initializing qnetd server");
    }
    const auto certificate =
        authority.archive ? authority.archive->authority() : qnetd_authority(authority.host);
    authority.certificate = certificate ? *certificate : "";
    return certificate ? Result<void>{} : std::unexpected{certificate.error()};
}

// qnetd knows a cluster only by its name, so the nodes of two would take each other's place.
Result<void> check_name_is_free(const std::string& host, const totem::config::ClusterConfig& config,
                                const SignRequest& sign = {}) {
    const QnetdAddress qnetd = qnetd_at(host, config);
    if (!config.quorum.device.model.empty()) {
        const auto trusted = device_authority();
        if (host == device_net_option(config, "host") ||
            (trusted && check_qnetd(qnetd, *trusted))) {
            return {};  // this cluster uses it
        }
    }
    const auto taken = qnetd_serves(qnetd, config.totem.cluster_name, sign);
    if (!taken || !*taken) {
        return taken ? Result<void>{} : std::unexpected{taken.error()};
    }
    return std::unexpected{
        "the qnetd on " + host + " already serves a cluster called '" +
        totem::printable_text(config.totem.cluster_name) +
        "', and cannot tell two of one name apart. Nothing was changed.\n"
        "'corosync-qnetd-tool -l' there lists its nodes. If one was removed from this cluster, "
        "switch it off. Otherwise use another qnetd, or give this cluster another cluster_name "
        "with: pvecm config apply -offline FILE"};
}

Result<void> check_qnetd_is_fit(const Authority& authority,
                                const totem::config::ClusterConfig& config) {
    if (check_qnetd(qnetd_at(authority.host, config), authority.certificate).error_or("") ==
        kQnetdHasOtherDatabase) {
        return std::unexpected{
            "corosync-qnetd on " + authority.host +
            " still runs with an earlier certificate database. Restart it there, and repeat "
            "this command"};
    }
    return check_name_is_free(authority.host, config, [&authority](const std::string& request) {
        return authority.sign("pvecm-probe", request);
    });
}

// It begins by stopping the nodes' daemons, and deleting their certificates.
Result<void> make_certificates(Context& context, NodeSessions& sessions,
                               const std::string& cluster_name, const Authority& authority) {
    const std::optional<QnetdArchive>& archive = authority.archive;
    inform(context, "copying CA cert and initializing on all nodes");
    auto ready = on_all_nodes(sessions, "remove");
    ready = ready ? on_all_nodes(sessions, "init", authority.certificate) : ready;
    if (!ready) {
        return ready;
    }
    RemoteHost& self = sessions.hosts().front();
    inform(context, "generating cert request");
    const Reply request = device_step(self, "request", cluster_name);
    if (!request) {
        return std::unexpected{request.error()};
    }
    if (!archive) {
        inform(context, "copying exported cert request to qnetd server");
    }
    inform(context, "sign and export cluster cert");
    const auto certificate = authority.sign(cluster_name, request->text("data"));
    if (!certificate) {
        return std::unexpected{certificate.error()};
    }
    inform(context, "copy exported CRT");
    inform(context, "import certificate");
    const Reply bundle = device_step(self, "export", *certificate);
    if (!bundle) {
        return std::unexpected{bundle.error()};
    }
    inform(context, "copy and import pk12 cert to all nodes");
    for (RemoteHost& node : std::span{sessions.hosts()}.subspan(1)) {
        if (const Reply done = device_step(node, "import", bundle->text("data")); !done) {
            return std::unexpected{done.error()};
        }
    }
    return {};
}

Result<void> check_device_may_start(Context& context) {
    const auto file = ConfigChange::begin(context);
    const auto seen = file ? observe(context, file->config()) : std::unexpected{file.error()};
    if (!seen) {
        return std::unexpected{seen.error()};
    }
    const std::uint64_t version = file->config().totem.config_version;
    return majority_without_device(layout_of(context, file->text()), version, *seen).empty()
               ? Result<void>{}
               : std::unexpected{
                     "most nodes have left, and may have quorum without the QDevice. "
                     "Bring them back"};
}

Result<void> start_devices(Context& context, NodeSessions& sessions, const std::string& port) {
    for (RemoteHost& node : sessions.hosts()) {
        inform(context,
               "start and enable corosync qdevice daemon on node '" + node.name() + "'...");
        if (const Reply done = node.call("qdevice", {{"step", "start"}}); !done) {
            return std::unexpected{done.error()};
        }
    }
    return await_device_votes(context, port);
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

Result<void> check_may_set_up(const Values& values, const ClusterNodes& cluster, bool force) {
    const std::string& name = cluster.config.totem.cluster_name;
    if (!force && !cluster.config.quorum.device.model.empty()) {
        return std::unexpected{"QDevice already configured!" + how_to_replace(values)};
    }
    // The setup begins by stopping the device's daemons.
    if (cluster.nodes.size() == 1 &&
        device_kind(cluster.config) == totem::config::DeviceKind::kFfsplit &&
        !has_paused_device(cluster.config)) {
        return std::unexpected{
            "this node has quorum only with the QDevice's vote. First add a node, or run: "
            "pvecm qdevice remove"};
    }
    if (!force && cluster.nodes.size() % 2 != 0 && !device_stays_paused(cluster.config)) {
        return std::unexpected{"Clusters with an odd node count are not officially supported!"};
    }
    const bool plain = !name.empty() && name.find_first_of("/\\,=+\"<>;") == std::string::npos;
    return plain ? Result<void>{}
                 : std::unexpected{
                       "a certificate needs a totem.cluster_name of letters, digits and hyphens"};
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

Result<void> install_device(Context& context, const Values& values, const ClusterNodes& cluster,
                            StagedChange& change, const DeviceSetup& setup) {
    const std::string* network = values.find("network");
    auto sessions = NodeSessions::open(context, cluster, network != nullptr ? *network : "");
    if (!sessions) {
        return std::unexpected{sessions.error()};
    }
    const auto states = sessions->call_all("qdevice", {{"step", "state"}}, kDeviceStepTimeout);
    if (!states) {
        return std::unexpected{states.error()};
    }
    // With an archive, certificates are made again at no loss, so any node can repeat the command.
    if (!setup.replace && !setup.archive && !has_paused_device(cluster.config) &&
        std::ranges::any_of(*states, [](const Message& one) { return one.has("store"); })) {
        return std::unexpected{
            "QDevice certificate store already initialised, set force to delete!" +
            how_to_replace(values)};
    }
    Authority authority{values.text("address"), setup.archive};
    auto done = change.begin();
    done = done ? read_authority(context, authority) : done;
    done = done ? check_qnetd_is_fit(authority, cluster.config) : done;
    if (!done) {
        return done;
    }
    done = make_certificates(context, *sessions, cluster.config.totem.cluster_name, authority);
    if (done) {
        inform(context, "add QDevice to cluster configuration");
        done = change.run();
    }
    if (done && !device_stays_paused(cluster.config)) {
        const std::string port = qnetd_at(authority.host, cluster.config).port;
        done = check_device_may_start(context);
        done = done ? start_devices(context, *sessions, port) : done;
    }
    return done ? done : std::unexpected{done.error() + unfinished_setup_text(values, cluster)};
}

// The wait for the administrator comes before the lock and the change. A device that is listed but
// does not vote would cost a cluster with two_node its tolerance of a failure.
Result<QnetdArchive> deliver_archive(Context& context, const Values& values, bool replace) {
    const auto cluster = ClusterNodes::read(context);
    auto done = cluster ? check_mounted(context) : std::unexpected{cluster.error()};
    done = done ? check_may_set_up(values, *cluster, replace) : done;
    // A new archive would lock that cluster out, and so hide it.
    done = done ? check_name_is_free(values.text("address"), cluster->config) : done;
    if (!done) {
        return std::unexpected{done.error()};
    }
    const std::string& path = values.text("archive");
    auto archive = QnetdArchive::open(context, path);
    done = archive ? archive->await_qnetd(context,
                                          qnetd_at(values.text("address"), cluster->config), path)
                   : done;
    return done ? std::move(archive) : std::unexpected{done.error()};
}

std::string setup_result_text(const totem::config::ClusterConfig& before) {
    if (device_stays_paused(before)) {
        return "The QDevice has new certificates. It stays paused while the number of nodes is "
               "odd.";
    }
    const bool lms = before.nodes.size() % 2 != 0;
    const bool was_lms = device_net_option(before, "algorithm") == "lms";
    const bool switched = !before.quorum.device.model.empty() && lms != was_lms;
    const std::string note =
        lms ? "Its algorithm is now lms, because the number of nodes is odd.\n"
            : "Its algorithm is now ffsplit, because the number of nodes is even.\n";
    return (switched ? "The QDevice was set up anew. " + note : "") +
           std::string(health::kDeviceHoldsNoFiles) + "\nThe QDevice votes for all nodes.";
}

Result<void> set_up_device(Context& context, const Values& values) {
    const std::string subject = "qdevice setup " + values.text("address");
    const bool replace = values.flag("force") || StagedChange::was_interrupted(context, subject);
    DeviceSetup setup{replace};
    if (values.find("archive") == nullptr) {
        const auto installed = installed_config(context);
        if (!installed) {
            return std::unexpected{installed.error()};
        }
        setup.archive =
            QnetdArchive::used_by(context, qnetd_at(values.text("address"), *installed));
    } else if (auto delivered = deliver_archive(context, values, replace)) {
        setup.archive = std::move(*delivered);
    } else {
        return std::unexpected{delivered.error()};
    }
    StagedChange change{context, subject};
    const auto cluster = ClusterNodes::read(context);
    auto draft = cluster ? ConfigChange::begin(context) : std::unexpected{cluster.error()};
    if (!draft) {
        return std::unexpected{draft.error()};
    }
    auto done = check_may_set_up(values, *cluster, replace);
    if (done) {
        reconfig::edit::set_device(draft->editor(), draft->config(), values.text("address"));
        done = change.plan(*draft, {.request = {.concerns_all = true}});
    }
    done = done ? install_device(context, values, *cluster, change, setup) : done;
    if (done) {
        change.finish();
        context.out << '\n' << setup_result_text(cluster->config) << '\n';
    }
    return done;
}

int run_qdevice_setup(Context& context, const Values& values) {
    const auto done = set_up_device(context, values);
    return done ? kDone : refuse_change(context, done.error());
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

}  // namespace pvecm
