#include "pvecm/diagnosis/snapshot.h"

#include <cerrno>
#include <ostream>
#include <thread>
#include <unistd.h>
#include <utility>

#include "pvecm/membership/node_list.h"
#include "totem/config/load.h"
#include "totem/config/misplaced.h"
#include "totem/diagnosis/problems.h"
#include "totem/diagnosis/timeline.h"
#include "totem/host/boot.h"
#include "totem/process/read_file.h"

namespace pvecm {

namespace {

// Another client's listing of all statistics can remove the keys while they are read.
void ask_for_records(Cluster& cluster, Snapshot& snapshot) {
    constexpr int kAttempts = 3;
    for (int attempt = 0; attempt < kAttempts && !snapshot.recording; ++attempt) {
        auto keys = cluster.keys(std::string(diagnosis::kKeyPrefix));
        if (!keys) {
            continue;
        }
        auto records = diagnosis::decode_records((*keys)[std::string(diagnosis::kRecordsKey)]);
        auto present = diagnosis::decode((*keys)[std::string(diagnosis::kPresentKey)]);
        if (records && !present.empty()) {
            snapshot.present = {records->self, std::move(present)};
            snapshot.records = std::move(*records);
            snapshot.recording = true;
        }
    }
}

Snapshot ask_daemon(Cluster& cluster) {
    Snapshot snapshot;
    auto view = cluster.look();
    if (!view) {
        return snapshot;
    }
    snapshot.view = std::move(*view);
    snapshot.present.self = snapshot.view->self;
    ask_for_records(cluster, snapshot);
    if (auto keys = cluster.keys("stats.srp.")) {
        snapshot.ring_statistics = std::move(*keys);
    }
    return snapshot;
}

std::optional<totem::config::ClusterConfig> installed_config(const Context& context) {
    const auto text = totem::process::read_file(context.config.path());
    return totem::config::parse(text ? *text : "", context.config.path()).draft;
}

// A provider that was added to the file takes effect only at a restart.
bool lacks_provider(const Context& context, const View& view) {
    const auto config = view.votequorum ? std::nullopt : installed_config(context);
    return config && (!config->quorum.provider.empty() || missing_provider(*config));
}

void read_records_file(const Context& context, Snapshot& snapshot) {
    std::string directory = context.var_lib + "/corosync";
    if (const auto config = installed_config(context)) {
        directory = config->system.state_dir.empty() ? directory : config->system.state_dir;
        for (const totem::config::NodeConfig& node : config->nodes) {
            snapshot.names.emplace(totem::NodeId{node.nodeid}, node.name);
        }
    }
    const std::string path = directory + '/' + std::string(diagnosis::kRecordsFile);
    const auto content = totem::process::read_file(path);
    if (!content) {
        const bool absent = content.error() == ENOENT;
        snapshot.records_problem =
            absent ? "" : path + ": " + totem::process::read_file_problem(content.error());
    } else if (auto records = diagnosis::decode_records(*content)) {
        snapshot.records = std::move(*records);
    } else {
        snapshot.records_problem = path + ": not a records file that this version can read";
    }
}

void add_view(const View& view, Snapshot& snapshot) {
    for (const Member& member : view.members) {
        diagnosis::insert(snapshot.members, member.id);
    }
    for (const ListedNode& node : view.listed) {
        snapshot.names[node.id] = node.name;
        if (!diagnosis::contains(snapshot.members, node.id)) {
            diagnosis::insert(snapshot.missing, node.id);
        }
    }
    // The file of an earlier totemd says nothing about the present of another daemon.
    const diagnosis::Records none{view.self, {}};
    snapshot.problems = explain_problems(snapshot.recording ? snapshot.records : none,
                                         {snapshot.members, snapshot.missing, snapshot.present});
}

// cfsd cannot tell a frozen ring daemon from an idle one.
void add_files(Context& context, Snapshot& snapshot) {
    snapshot.files = Cfsd(context).status();
    if (snapshot.files.writable && snapshot.running && !snapshot.view) {
        snapshot.files.writable = false;
        snapshot.files.reason = kRingNoAnswer;
        snapshot.files.reason_text = "totemd does not answer";
    }
}

}  // namespace

const diagnosis::Event* Snapshot::peer(totem::NodeId node) const {
    return diagnosis::Timeline(present).first({diagnosis::Kind::kPeer, present.self, node});
}

std::vector<const diagnosis::Event*> Snapshot::paths(totem::NodeId node) const {
    return diagnosis::Timeline(present).all({diagnosis::Kind::kPath, present.self, node});
}

diagnosis::Nodes Snapshot::nodes() const {
    diagnosis::Nodes all = members;
    for (const totem::NodeId node : missing) {
        diagnosis::insert(all, node);
    }
    return all;
}

int Snapshot::exit_status() const {
    if (!view) {
        return kRefused;
    }
    return view->quorate ? kDone : kNotQuorate;
}

Snapshot SnapshotSource::take() {
    if (!pending_.valid()) {
        std::packaged_task<Snapshot()> task(
            [cluster = &context_->cluster] { return ask_daemon(*cluster); });
        pending_ = task.get_future();
        std::thread(std::move(task)).detach();
    }
    Snapshot snapshot;
    if (pending_.wait_for(kTimeout) == std::future_status::ready) {
        snapshot = pending_.get();
    } else {
        ::alarm(0);  // of totemctl::Patience, which would end the program
    }
    snapshot.running = snapshot.view || context_->daemons.is_running(Daemon::kRing);
    if (!snapshot.recording) {
        read_records_file(*context_, snapshot);
    }
    if (snapshot.view) {
        add_view(*snapshot.view, snapshot);
        if (lacks_provider(*context_, *snapshot.view)) {
            snapshot.problems.push_back(
                {diagnosis::Cause::kNoQuorumProvider, {snapshot.view->self}});
        }
    } else if (!snapshot.running) {
        snapshot.problems = explain_downtime(snapshot.records, totem::host::boot_id());
    }
    add_files(*context_, snapshot);
    return snapshot;
}

bool require_cluster(Context& context) {
    if (context.config.exists()) {
        return true;
    }
    context.err << membership::not_in_cluster_text(context) << '\n';
    return false;
}

}  // namespace pvecm
