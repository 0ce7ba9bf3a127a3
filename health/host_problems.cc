// Whether routes, /etc/pve and the daemons' directories work now, as a program on this host finds
// them.
#include "health/checks.h"
#include "health/timeline.h"
#include "totem/core/quoting.h"

namespace health {

namespace {

void check_room(const Facts& facts, Findings& found) {
    constexpr std::int64_t kLargestFile = std::int64_t{1} << 20U;
    constexpr std::int64_t kFilesOfAChange = 8;  // with its locks and temporary files
    const MountFacts& mount = facts.host.mount;
    Finding finding{
        .cause = Cause::kFilesFull,
        .nodes = {facts.self},
        .readings = {{facts.self, mount.bytes / 1024, mount.bytes_max / 1024, "KiB"},
                     {facts.self, mount.files, mount.files_max, "files and directories"}}};
    if (mount.bytes_max - mount.bytes < kLargestFile ||
        mount.files_max - mount.files < kFilesOfAChange) {
        found.push_back(finding);
    } else if (mount.bytes * 10 >= mount.bytes_max * 9 || mount.files * 10 >= mount.files_max * 9) {
        finding.variant = "nearly";
        found.push_back(finding);
    }
}

bool has_directory(const MountFacts& mount, const std::string& name) {
    return std::ranges::count(mount.node_directories, name) != 0;
}

// Its steps leave this host's corosync.conf different from the cluster's for a while.
void add_unfinished_rename(const Facts& facts, Findings& found) {
    std::erase_if(found, [](const Finding& finding) {
        return finding.cause == Cause::kConfigUnused && finding.variant == "edited";
    });
    const std::string& name = facts.host.unfinished_rename;
    found.insert(found.begin(),
                 {.cause = Cause::kRenamed,
                  .nodes = {facts.self},
                  .variant = "unfinished",
                  .detail = name,
                  .remedy = {{facts.self, "pvecm rename " + totem::shell_word(name)}}});
}

// Proxmox VE makes a directory for a new host name by itself, and the guests stay in the old one.
void check_name(const Facts& facts, Findings& found) {
    const HostFacts& host = facts.host;
    const std::string& served = host.mount.served_name;
    const bool listed =
        has_directory(host.mount, host.listed_name) || host.name == host.listed_name;
    const std::string& known = listed ? host.listed_name : served;
    if (!host.unfinished_rename.empty()) {
        add_unfinished_rename(facts, found);
    } else if (takes_new_name_at_boot(host)) {
        found.push_back({.cause = Cause::kRenamed,
                         .nodes = {facts.self},
                         .variant = "reboot",
                         .detail = host.stored_name});
    } else if (host.name != known) {
        const std::string from = listed ? "" : " -from " + totem::shell_word(known);
        found.push_back(
            {.cause = Cause::kRenamed,
             .nodes = {facts.self},
             .detail = known,
             .readings = {{.text = host.name}},
             .remedy = {{facts.self, "pvecm rename " + totem::shell_word(host.name) + from}}});
    } else if (served != known) {
        found.push_back(
            {.cause = Cause::kRenamed, .nodes = {facts.self}, .variant = "cfsd", .detail = served});
    }
}

// A cluster that was made without pvecm need not have the directory `nodes`.
void check_content(const Facts& facts, Findings& found) {
    const MountFacts& mount = facts.host.mount;
    if (mount.has_nodes && !has_directory(mount, mount.served_name) &&
        !has(found, Cause::kRenamed)) {
        found.push_back({.cause = Cause::kFileMissing,
                         .nodes = {facts.self},
                         .variant = "directory",
                         .detail = mount.served_name});
        found.back().remedy = {
            {facts.self,
             "pvecm revert " + totem::shell_word("/etc/pve/nodes/" + mount.served_name)}};
    }
    if (mount.lacks_config && !facts.replicas.front().local && facts.config.exists) {
        found.push_back(
            {.cause = Cause::kFileMissing, .nodes = {facts.self}, .variant = "shared-config"});
        // All nodes would install the copy, so it must not be an edit that only this host has.
        const bool in_use = std::ranges::all_of(facts.nodes, [&facts](const NodeFacts& node) {
            return node.version == 0 || node.version == facts.config.installed;
        });
        if (in_use && !facts.config.lost) {
            found.back().remedy = {{facts.self, "cp " + totem::shell_word(facts.config.path) +
                                                    " /etc/pve/corosync.conf"}};
        }
    }
}

// A diverted route may be intended, so it counts only while the path is not known to work.
bool is_faulty(const Facts& facts, const RouteFacts& route) {
    const auto works = [&route](const Path* path) {
        return path->network == route.network &&
               (path->state == PathState::kUp || path->state == PathState::kDegraded);
    };
    const auto paths = Timeline(facts.present).all<Path>({facts.self, route.peer});
    return route.diverted ? std::ranges::none_of(paths, works) : !route.fault.empty();
}

void check_shared_interface(const Facts& facts, NodeId peer, Findings& found) {
    std::map<std::string, std::size_t> networks;  // by interface
    for (const RouteFacts& route : facts.host.routes) {
        if (route.peer != peer || route.interface.empty()) {
            continue;
        }
        const std::size_t sharing = ++networks[route.interface];
        if (sharing > 1 && sharing == facts.host.interfaces.size()) {
            merge(found, {.cause = Cause::kSharedInterface,
                          .nodes = {facts.self},
                          .others = {peer},
                          .detail = route.interface});
        }
    }
}

}  // namespace

// Until the reboot, any call of `qm` makes the old directory again.
bool takes_new_name_at_boot(const HostFacts& host) {
    const bool has_moved = host.former_name == host.name || !has_directory(host.mount, host.name);
    return host.stored_name != host.name && has_directory(host.mount, host.stored_name) &&
           (host.listed_name.empty() ? has_moved : host.listed_name == host.stored_name);
}

void check_routes(const Facts& facts, Findings& found) {
    Findings routes;
    Nodes ends{facts.self};
    Nodes unreachable{facts.self};
    for (const RouteFacts& route : facts.host.routes) {
        if (!is_faulty(facts, route)) {
            continue;
        }
        merge(routes, {.cause = Cause::kNoRoute,
                       .nodes = {facts.self},
                       .others = {route.peer},
                       .variant = route.diverted ? "diverted" : "",
                       .detail = std::to_string(route.network),
                       .readings = {{.text = route.fault}}});
        insert(ends, route.peer);
        const bool has_route = std::ranges::any_of(facts.host.routes, [&](const RouteFacts& other) {
            return other.peer == route.peer && (other.fault.empty() || other.diverted);
        });
        insert(unreachable, has_route ? facts.self : route.peer);
    }
    // These only follow from it.
    std::erase_if(found, [&](const Finding& finding) {
        const bool of_path = finding.cause == Cause::kOneWay || finding.cause == Cause::kNetworkCut;
        const bool of_node = finding.cause == Cause::kSilent || finding.cause == Cause::kIsolated ||
                             finding.cause == Cause::kUnresponsive ||
                             finding.cause == Cause::kNotReceiving;
        const Nodes& explained = of_path ? ends : unreachable;
        return (of_path || of_node) && std::ranges::includes(explained, finding.nodes) &&
               std::ranges::includes(explained, finding.others);
    });
    found.insert(found.begin(), routes.begin(), routes.end());
    for (const NodeFacts& node : facts.nodes) {
        check_shared_interface(facts, node.id, found);
    }
}

// It comes first, since it may be the cause of all else.
void check_join(const Facts& facts, Findings& found) {
    const HostFacts& host = facts.host;
    if (host.unfinished_join.empty()) {
        return;
    }
    Finding finding{.cause = Cause::kUnfinishedJoin,
                    .nodes = {facts.self},
                    .detail = host.unfinished_join,
                    .remedy = {{facts.self, host.unfinished_join}}};
    if (!host.guests_backup.empty()) {
        finding.variant = "guests";
        finding.readings = {{.text = host.guests_backup}};
    }
    found.insert(found.begin(), finding);
}

void check_move(const Facts& facts, Findings& found) {
    const MoveFacts& move = facts.host.move;
    if (!move.unfinished) {
        return;
    }
    Finding finding{.cause = Cause::kUnfinishedMove, .nodes = {facts.self}};
    if (move.holds_ring && facts.ring == Presence::kDown) {
        finding.variant = "held";
        // Its remedy would do nothing.
        std::erase_if(found, [](const Finding& old) { return old.cause == Cause::kRingDown; });
    } else if (move.ha_stopped) {
        finding.variant = "ha";
    }
    if (!move.command.empty()) {
        finding.remedy = {{move.node == kNoNode ? facts.self : move.node, move.command}};
    }
    found.insert(found.begin(), finding);
}

// If a whole ring runs one version, the journal is of a change that has done no harm.
void check_offline_change(const Facts& facts, Findings& found) {
    const bool mixed = std::ranges::any_of(facts.nodes, [&facts](const NodeFacts& node) {
        return node.member && node.version != 0 && node.version != facts.config.installed;
    });
    if (facts.host.unfinished_apply &&
        (facts.ring != Presence::kRunning || !facts.missing().empty() || mixed)) {
        found.insert(found.begin(), {.cause = Cause::kUnfinishedApply, .nodes = {facts.self}});
    }
}

void check_host(const Facts& facts, Findings& found) {
    const MountFacts& mount = facts.host.mount;
    if (!mount.fault.empty()) {
        found.push_back({.cause = Cause::kMount,
                         .nodes = {facts.self},
                         .variant = mount.fault,
                         .detail = mount.path});
    }
    // A cfsd that is not writable has a finding already, and may not have mounted yet.
    for (const ReplicaFacts& replica : facts.replicas) {
        if (replica.node != facts.self && replica.reason == "none" &&
            !replica.mount.fault.empty()) {
            found.push_back({.cause = Cause::kMount,
                             .nodes = {replica.node},
                             .variant = replica.mount.fault,
                             .detail = replica.mount.path});
        }
    }
    if (facts.config.lost) {
        Finding finding{
            .cause = Cause::kFileMissing, .nodes = {facts.self}, .detail = facts.config.path};
        if (mount.bytes_max != 0 && !mount.lacks_config &&
            (facts.ring != Presence::kRunning || runs_shared_version(facts))) {
            finding.remedy = {copy_shared_file(facts)};
        }
        found.push_back(finding);
    }
    if (mount.bytes_max != 0) {
        check_room(facts, found);
        check_name(facts, found);
    }
    // The files of a read-only replica may be out of date.
    if (!facts.replicas.empty() && facts.replicas.front().reason == "none") {
        check_content(facts, found);
    }
    if (!facts.host.notify_errors.empty()) {
        found.push_back({.cause = Cause::kNotifyFailed,
                         .nodes = {facts.self},
                         .readings = {{.text = facts.host.notify_errors}}});
    }
    for (const PathFacts& path : facts.host.bad_paths) {
        found.push_back({.cause = Cause::kPathUnusable,
                         .nodes = {facts.self},
                         .variant = path.error.empty() ? "hung" : "",
                         .detail = path.path,
                         .readings = {{.text = path.error}}});
    }
}

}  // namespace health
