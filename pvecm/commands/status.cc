// `pvecm status`: quorum, votes and members as corosync-quorumtool -siH prints them. Behind that
// come lowered expected votes, and the list of problems.
//
// Exit status: 0 quorate, 2 not quorate, 1 no answer, 255 not in a cluster (2 on Proxmox VE).
// Source: pvecm.md 4 (status), samples/quorumtool-expected.txt, quorumtool-noprovider.txt.
#include <nlohmann/json.hpp>
#include <ostream>

#include "pvecm/commands/all.h"
#include "pvecm/commands/look.h"
#include "pvecm/config_change.h"
#include "pvecm/conflict/files_report.h"
#include "pvecm/diagnosis/views.h"
#include "pvecm/diagnosis/watch.h"
#include "pvecm/lowered_votes.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"
#include "totem/host/history.h"
#include "totem/process/probe.h"
#include "totemctl/engine/quorum_json.h"
#include "totemctl/engine/quorum_text.h"
#include "totemctl/health/explanation.h"
#include "totemctl/health/status_blocks.h"

namespace pvecm {

namespace {

// The first block of Proxmox's pvecm, from this host's corosync.conf. Empty if that is unreadable.
std::string cluster_information(const Context& context, bool json) {
    const auto text = read_text(context.config.path());
    const auto file =
        totem::host::parse_on_host(text ? *text : "", context.config.path(), "").draft;
    if (!text || !file) {
        return {};
    }
    const totem::config::TotemConfig& totem = file->totem;
    if (json) {
        return totemctl::health::json_output({{"cluster_name", totem.cluster_name},
                                              {"config_version", totem.config_version},
                                              {"transport", to_string(totem.transport)}});
    }
    return totem::text(
        "Cluster information\n"
        "-------------------\n"
        "Name:             {}\n"
        "Config Version:   {}\n"
        "Transport:        {}\n"
        "Secure auth:      {}\n\n",
        totem::printable_text(totem.cluster_name), totem.config_version, to_string(totem.transport),
        totem.secauth ? "on" : "off");
}

// The defaults of missing lines come from the state directory, whose disk may hang.
std::string probe_cluster_information(Context& context, bool json) {
    totem::process::Probe probe([&] { return cluster_information(context, json); });
    if (const auto outcome = probe.wait(std::chrono::seconds(5)); outcome && outcome->status == 0) {
        return outcome->output;
    }
    context.err << "no cluster information: corosync.conf or the state directory does not answer\n";
    return {};
}

nlohmann::ordered_json cluster_json(Context& context) {
    auto json =
        nlohmann::ordered_json::parse(probe_cluster_information(context, true), nullptr, false);
    if (!json.is_object()) {
        json = {{"cluster_name", nullptr}, {"config_version", nullptr}, {"transport", nullptr}};
    }
    return json;
}

// As this node's cfsd has the setting. Empty if none has answered, or an older one.
std::string follow_quorum_text(const FilesStatus& files) {
    const std::string unused =
        files.not_following.empty()
            ? ""
            : "; not in use, since it is off on " + names_of(files, files.not_following);
    return files.follows_why.empty()
               ? ""
               : '\n' + follow_quorum_line(files.follows_quorum, files.follows_why + unused);
}

int run_watch(Context& context, const Values& values) {
    if (!values.flag("watch")) {
        context.err << "--count needs --watch\n";
        return kFailed;
    }
    if (values.flag("json")) {
        context.err << "--watch prints no JSON; repeat 'pvecm explain --json' instead\n";
        return kFailed;
    }
    const bool limited = values.find("count") != nullptr;
    return require_cluster(context)
               ? watch_status(context,
                              limited ? std::optional(values.number("count")) : std::nullopt)
               : kFailed;
}

// It waits for a ring that is synchronising, as corosync-quorumtool does.
Looked look_with_problems(Context& context, totemctl::health::Snapshot& snapshot) {
    return look(context, [&]() -> totem::Result<View, ClusterError> {
        constexpr std::chrono::seconds kTimeout{12};
        snapshot = totemctl::health::SnapshotSource(sources_of(context), {.ring_timeout = kTimeout})
                       .take();
        if (snapshot.ring.view) {
            return *snapshot.ring.view;
        }
        const std::string& error = snapshot.ring.error;
        return std::unexpected{
            ClusterError{error.empty() ? "the cluster engine does not answer" : error}};
    });
}

int run_status(Context& context, const Values& values) {
    if (values.flag("watch") || values.find("count") != nullptr) {
        return run_watch(context, values);
    }
    if (!context.config.exists()) {
        return look(context).exit_code;
    }
    if (!values.flag("json")) {
        context.out << probe_cluster_information(context, false) << std::flush;
    }
    totemctl::health::Snapshot snapshot;
    const Looked looked = look_with_problems(context, snapshot);
    const bool known = looked.view && looked.view->votequorum;
    if (looked.view && !known) {
        context.err << totemctl::kNoStatus << '\n';
    }
    if (values.flag("json")) {
        auto json = known ? totemctl::status_json(*looked.view) : nlohmann::ordered_json::object();
        json.update(cluster_json(context));
        json.update(health_json(snapshot));
        if (const FilesStatus& files = snapshot.files; !files.follows_why.empty()) {
            json["files"]["follow_quorum"] = {{"on", files.follows_quorum},
                                              {"why", files.follows_why},
                                              {"off_on", files.not_following}};
            json["files"]["backlogs_count_as_disks"] = false;  // scripts for 0.13.0 read it
        }
        context.out << json_output(json);
    } else {
        if (known) {
            const totemctl::Columns columns{.hexadecimal = true, .numeric = true};
            context.out << totemctl::status_text(*looked.view, context.host.date(), columns, {})
                        << lowered_votes_text(*looked.view);
        }
        context.out << follow_quorum_text(snapshot.files) << status_blocks(snapshot);
        if (context.terminal) {
            context.out << Screen::of_stdout(true).printed(summary_view(snapshot));
        }
    }
    if (!known) {
        return kRefused;
    }
    return looked.view->quorate ? kDone : kNotQuorate;
}

}  // namespace

Command status_command() {
    return {
        "status",
        "Show quorum, votes and members of the cluster, and its problems.",
        {.options = {{"json", Format::kFlag, "Print JSON."},
                     {"watch", Format::kFlag, "Show members, paths and files until interrupted."},
                     {"count", Format::kInteger,
                      "With -watch, exit after showing the status this many times.", 1}}},
        run_status};
}

}  // namespace pvecm
