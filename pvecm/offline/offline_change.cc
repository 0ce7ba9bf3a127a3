#include "pvecm/offline/offline_change.h"

#include <algorithm>
#include <ostream>
#include <ranges>
#include <utility>

#include "pvecm/change/node_sessions.h"
#include "pvecm/change/observe.h"
#include "pvecm/change/review.h"
#include "pvecm/membership/node_directory.h"
#include "pvecm/membership/node_entry.h"
#include "pvecm/membership/sponsor.h"
#include "pvecm/offline/node_steps.h"
#include "reconfig/change/forecast.h"
#include "totem/config/device.h"
#include "totem/core/text.h"
#include "totem/host/config_file.h"
#include "totem/process/wait_until.h"

namespace pvecm::offline {

namespace change = reconfig::change;
namespace config = totem::config;

namespace {

// Longer than three daemons take to stop or start.
constexpr std::chrono::minutes kStepTimeout{10};
constexpr std::chrono::seconds kRingTimeout{30};
constexpr std::chrono::seconds kFilesTimeout{60};
constexpr std::chrono::seconds kDeviceTimeout{20};

// Keeps the errors of both, a line each.
void add_outcome(Result<void>& all, const Result<void>& one) {
    if (!one) {
        all = all ? one : std::unexpected{all.error() + '\n' + one.error()};
    }
}

config::ClusterConfig values_of(const std::string& text) {
    return config::parse(text, "corosync.conf").draft.value_or(config::ClusterConfig{});
}

// Unlike layout_of(), it works for a file with which no node could start.
change::Layout votes_in(Host& host, const config::ClusterConfig& file) {
    change::Layout layout;
    for (const config::NodeConfig& node : file.nodes) {
        layout.nodes[totem::NodeId{membership::id_of(host, file, node)}].votes = node.quorum_votes;
    }
    return layout;
}

change::Observation all_online(const change::Layout& layout) {
    change::Observation seen{.device_voting = true};
    for (const totem::NodeId id : layout.ids()) {
        seen.members[id] = {};
    }
    return seen;
}

Result<void> check_renaming(const config::ClusterConfig& former,
                            const config::ClusterConfig& wanted) {
    const std::string& name = former.totem.cluster_name;
    if (name.empty() || name == wanted.totem.cluster_name) {
        return {};
    }
    if (!wanted.quorum.device.model.empty() ||
        device_kind(wanted) == config::DeviceKind::kFfsplit) {
        return std::unexpected{"the QDevice's certificates are for the name '" + name +
                               "'. First run: pvecm qdevice remove"};
    }
    // cfsd would take its database for that of another cluster.
    const auto same = [](const config::NodeConfig& one, const config::NodeConfig& other) {
        return one.nodeid == other.nodeid && one.name == other.name;
    };
    return std::ranges::is_permutation(former.nodes, wanted.nodes, same)
               ? Result<void>{}
               : std::unexpected{
                     "the file changes both the cluster's name and its nodes. "
                     "Change one at a time"};
}

}  // namespace

void OfflineChange::say(const std::string& line) { progress_ << line << '\n' << std::flush; }

Result<void> OfflineChange::plan(const std::string& text, const std::string& file_name,
                                 bool others_off) {
    const change::Layout layout = layout_of(context_, text);
    if (layout.nodes.empty()) {
        return std::unexpected{file_name +
                               " needs a nodelist, which tells -offline where to install it"};
    }
    const config::ClusterConfig wanted = values_of(text);
    if (wanted.quorum.provider.empty()) {
        return std::unexpected{file_name + " needs quorum.provider: corosync_votequorum"};
    }
    if (!has_quorum(layout, all_online(layout))) {
        return std::unexpected{
            "all nodes of " + file_name +
            " together would have no quorum. Check quorum.expected_votes and quorum_votes"};
    }
    resume_files(context_);
    auto done = check_nodes(text, file_name);
    done = done ? check_one_cluster(wanted) : done;
    done = done ? check_node_list(wanted, others_off) : done;
    return done ? prepare(text, file_name) : done;
}

Result<void> OfflineChange::check_nodes(const std::string& text, const std::string& file_name) {
    auto file = membership::resolve_here(context_, text);
    if (!file) {
        return std::unexpected{file_name +
                               " does not list this host. Run the command on one of its nodes"};
    }
    ring_timeout_ = kRingTimeout + std::chrono::milliseconds{file->timers.token};
    std::stable_partition(file->nodes.begin(), file->nodes.end(),
                          [&](const auto& node) { return node.id == file->self; });
    for (const config::ResolvedNode& node : file->nodes) {
        say("Checking " + label_of(node));
        auto host =
            nodes_.empty() ? RemoteHost::local(label_of(node)) : log_in_anywhere(context_, node);
        if (!host) {
            return std::unexpected{
                host.error() + "\nIf " + label_of(node) +
                " is dead, leave it out of the file, and add it again later. If root's ssh keys "
                "are in /etc/pve, cfsd must run there"};
        }
        const Message request{{"step", "check"},
                              {"text", text},
                              {"file_name", file_name},
                              {"id", std::to_string(raw(node.id))}};
        const Reply facts = host->call("offline", request);
        if (!facts) {
            return std::unexpected{facts.error()};
        }
        nodes_.push_back({std::move(*host), *facts});
    }
    return {};
}

Result<void> OfflineChange::check_one_cluster(const config::ClusterConfig& wanted) const {
    const Node& self = nodes_.front();
    const std::string ours = values_of(self.facts.text("former")).totem.cluster_name;
    for (const Node& node : nodes_) {
        const std::string theirs = values_of(node.facts.text("former")).totem.cluster_name;
        // An interrupted run may have renamed only some nodes.
        const std::string pending = values_of(node.facts.text("pending")).totem.cluster_name;
        if (!theirs.empty() && theirs != ours && theirs != wanted.totem.cluster_name &&
            (pending.empty() || pending != ours)) {
            return std::unexpected{node.host.name() + " is in another cluster, '" + theirs + '\''};
        }
        if (node.facts.text("key") != self.facts.text("key")) {
            return std::unexpected{node.host.name() + " has another key than " + self.host.name() +
                                   ". Copy " + membership::key_path_of(context_, wanted) +
                                   " there"};
        }
        if (const std::string running = node.facts.text("unlisted"); !running.empty()) {
            return std::unexpected{"the file leaves out nodes that are running: " + running +
                                   ". Keep their node ids, or remove them with pvecm delnode"};
        }
    }
    return {};
}

Result<void> OfflineChange::check_node_list(const config::ClusterConfig& wanted, bool others_off) {
    const auto newest = std::ranges::max_element(nodes_, {}, [](const Node& node) {
        return values_of(node.facts.text("former")).totem.config_version;
    });
    const config::ClusterConfig former = values_of(newest->facts.text("former"));
    const change::Layout from = votes_in(context_.host, former);
    const change::Layout to = votes_in(context_.host, wanted);
    std::vector<std::string> labels;
    for (const config::NodeConfig& node : former.nodes) {
        if (!to.nodes.contains(totem::NodeId{membership::id_of(context_.host, former, node)})) {
            labels.push_back(node_label(node));
        }
    }
    const std::string dropped = totem::joined(labels | std::views::drop_while(&std::string::empty));
    if (auto done = check_renaming(former, wanted); !done || dropped.empty()) {
        return done;
    }
    const std::string fact = "the file leaves out " + dropped;
    if (to.nodes.size() > 1 && !from.share_of(to.ids()).is_majority(from.tie_of(to.ids()))) {
        return std::unexpected{
            fact +
            ", and the rest is no majority, so it could not write. Keep the node ids of "
            "a majority, or keep one node and add the others again"};
    }
    const bool agreed =
        others_off ||
        dialog::agrees(context_, {"Nodes that are left out can form a second cluster: " + dropped +
                                  ".\nAre they off for good?"});
    return agreed ? Result<void>{}
                  : std::unexpected{fact + ". If they are off for good, give -yes"};
}

Result<void> OfflineChange::prepare(const std::string& text, const std::string& file_name) {
    std::uint64_t highest = 0;
    for (const Node& node : nodes_) {
        highest = std::max(highest, node.facts.number("version").value_or(0));
    }
    config::ConfigEditor editor{text, file_name};
    file_.version = editor.raise_version(highest);
    const auto raised = editor.text();
    if (!raised) {
        return std::unexpected{raised.error()};
    }
    file_.text = *raised;
    run_ = totem::text("{} {}", context_.host.host_name(), membership::clock_milliseconds());
    for (Node& node : nodes_) {
        const Message request{{"step", "prepare"},
                              {"run", run_},
                              {"text", file_.text},
                              {"host", node.facts.text("host")}};
        if (const Reply reply = node.host.call("offline", request); !reply) {
            return std::unexpected{reply.error()};
        }
    }
    return {};
}

Result<void> OfflineChange::on_all(const std::string& step, Message request) {
    request.set("step", step);
    request.set("run", run_);
    Result<void> all;
    std::vector<RemoteHost*> busy;
    for (Node& node : nodes_) {
        const auto sent = node.host.send("offline", request);
        add_outcome(all, sent);
        if (sent) {
            busy.push_back(&node.host);
        }
    }
    for (RemoteHost* host : busy) {
        const Reply reply = host->receive(kStepTimeout);
        add_outcome(all, reply ? Result<void>{} : std::unexpected{reply.error()});
    }
    return all;
}

Result<void> OfflineChange::await(const std::string& step, const Message& request,
                                  std::chrono::milliseconds timeout) {
    Result<void> done;
    const auto succeeds = [&] {
        done = on_all(step, request);
        return done.has_value();
    };
    return totem::process::wait_until(succeeds, timeout) ? Result<void>{} : done;
}

Result<void> OfflineChange::run() {
    context_.host.log(totem::text("corosync.conf version {} is applied offline by {}",
                                  file_.version, context_.host.operator_name()));
    if (const auto done = form_ring(); !done) {
        return std::unexpected{done.error() + '\n' + roll_back()};
    }
    if (const auto done = publish(); !done) {
        return std::unexpected{
            done.error() +
            "\nThe ring runs the new file, but /etc/pve is not ready. pvecm explain " +
            "names the remedy; then repeat the command. The previous file is " +
            totem::host::backup_path(context_.config.path(), "pvecm")};
    }
    if (const auto done = await("device", {}, kDeviceTimeout); !done) {
        context_.err << "warning: " << done.error() << '\n';
    }
    return {};
}

Result<void> OfflineChange::form_ring() {
    say("Stopping the daemons. If the command is interrupted from here on, repeat it");
    if (auto done = on_all("stop"); !done) {
        return done;
    }
    say(totem::text("Installing version {}", file_.version));
    if (auto done = on_all("install"); !done) {
        return done;
    }
    say("Starting the ring");
    if (auto done = on_all("start-ring"); !done) {
        return done;
    }
    const auto done = await("ring", {{"nodes", std::to_string(nodes_.size())}}, ring_timeout_);
    return done ? done
                : std::unexpected{done.error() +
                                  "\nNo cluster formed. pvecm preflight tests the network"};
}

Result<void> OfflineChange::publish() {
    say("Starting the filesystem");
    auto done = on_all("start-files");
    done = done ? await("files", {}, kFilesTimeout) : done;
    if (!done || !check_mounted(context_)) {
        return done;
    }
    // pmxcfs does not report when it has reconnected.
    const auto written = [&] {
        done = write_shared_config(context_, file_.text);
        return done.has_value();
    };
    return totem::process::wait_until(written, kFilesTimeout)
               ? await("files", {{"text", file_.text}}, kFilesTimeout)
               : done;
}

std::string OfflineChange::roll_back() {
    say("Putting the old files back");
    // A node that has failed must not keep the others down.
    const auto stopped = on_all("stop");
    const auto restored = on_all("restore");
    auto started = on_all("start-ring");
    add_outcome(started, on_all("start-files"));
    if (const auto& back = stopped ? restored : stopped; !back) {
        return "The old file is back, except on:\n" + back.error() +
               "\nRepair that, and repeat the command";
    }
    return started
               ? "The old files are back, and the daemons run with them."
               : "The old files are back, but not all daemons start with them:\n" + started.error();
}

}  // namespace pvecm::offline
