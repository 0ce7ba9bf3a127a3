#include "health/health.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "health/checks.h"
#include "health/problems.h"
#include "health/redundancy.h"
#include "health/timeline.h"

namespace totem::diagnosis {

namespace {

// These are critical on the nodes that they concern.
constexpr std::array kCriticalCauses{
    Cause::kCleanStop,  Cause::kCrash,     Cause::kPowerOff,   Cause::kRingDown,
    Cause::kRingHung,   Cause::kNoCluster, Cause::kRemoved,    Cause::kNoQuorumProvider,
    Cause::kNoQuorum,   Cause::kFilesDown, Cause::kFilesHung,  Cause::kReadOnly,
    Cause::kCatchingUp, Cause::kLocalMode, Cause::kWritesFail, Cause::kPmxcfs,
    Cause::kMount,      Cause::kFilesFull,
};

// Two filesystems then take writes, which endangers the guests of every node.
bool is_split_brain(const Finding& finding) {
    return ((finding.cause == Cause::kPmxcfs || finding.cause == Cause::kRivalConfig) &&
            finding.variant == "quorate") ||
           (finding.cause == Cause::kRemoved && finding.variant == "majority");
}

Severity severity_of(const Facts& facts, const Finding& finding) {
    const bool critical = (std::ranges::count(kCriticalCauses, finding.cause) != 0 ||
                           finding.alert.severity == "critical") &&
                          contains(finding.nodes, facts.self) && !finding.past;
    return critical || is_split_brain(finding) ? Severity::kCritical : Severity::kMinor;
}

Finding why_ring_is_down(const Facts& facts) {
    if (facts.config.removes_self) {
        return {.cause = Cause::kRemoved, .nodes = {facts.self}, .variant = "stopped"};
    }
    if (!facts.config.objection.empty()) {
        return {.cause = Cause::kRingDown,
                .nodes = {facts.self},
                .variant = "invalid-config",
                .readings = {{.text = facts.config.objection}}};
    }
    if (auto finding = why_not_started(facts, Cause::kRingDown)) {
        return std::move(*finding);
    }
    const Findings ended = explain_downtime(facts.records, facts.boot_id);
    return ended.empty() ? Finding{Cause::kRingDown, {facts.self}} : ended.front();
}

// Heartbeats and the comparison of files take a moment after a node has joined.
bool ring_is_settled(const Facts& facts) {
    constexpr Millis kSettled = 5000;
    const Event* change = Timeline(facts.records).last({Kind::kMembership, facts.self});
    return change == nullptr || facts.present.events.empty() ||
           facts.present.events.front().time - change->time >= kSettled;
}

void check_ring_releases(const Facts& facts, Findings& found) {
    for (const NodeFacts& node : facts.nodes) {
        const Event* peer = Timeline(facts.present).first({Kind::kPeer, facts.self, node.id});
        if (node.member && (node.old_release || (peer != nullptr && !peer->echoed))) {
            merge(found, {.cause = Cause::kMixedReleases, .nodes = {node.id}, .variant = "totemd"});
        }
    }
}

Finding why_ring_gives_no_answer(const Facts& facts) {
    constexpr std::int64_t kClientBytes = std::int64_t{4} << 20U;  // the buffers of one connection
    const std::string& error = facts.host.connect_error;
    const bool full = std::ranges::any_of(facts.disks, [](const DiskFacts& disk) {
        return disk.name.find("/dev/shm") != std::string::npos && disk.free < kClientBytes;
    });
    const char* refusal = full ? "no-room" : "refuses";
    return {.cause = Cause::kRingHung,
            .nodes = {facts.self},
            .variant = error.empty() ? "" : refusal,
            .readings = {{.text = error}}};
}

// While all nodes can write, either file can be applied without a stop.
void mark_rivals_among_members(const Facts& facts, Findings& found) {
    const bool all_write = std::ranges::count(facts.replicas, "none", &ReplicaFacts::reason) ==
                           std::ssize(facts.nodes);
    for (Finding& finding : found) {
        if (all_write && finding.cause == Cause::kRivalConfig && finding.variant.empty() &&
            std::ranges::includes(facts.members(), finding.nodes) &&
            std::ranges::includes(facts.members(), finding.others)) {
            finding.variant = "members";
        }
    }
}

Findings check_ring(const Facts& facts) {
    if (!facts.config.exists && facts.ring == Presence::kDown) {
        return facts.replicas.empty() ? Findings{{Cause::kNoCluster, {facts.self}}} : Findings{};
    }
    if (facts.ring == Presence::kDown) {
        Findings found{why_ring_is_down(facts)};
        const Cause cause = found.front().cause;
        if (cause == Cause::kStaleConfig || cause == Cause::kDuplicateId) {
            found.front().variant = "stopped";
            found.push_back({Cause::kRingDown, {facts.self}});
        }
        return found;
    }
    if (facts.ring == Presence::kNoAnswer) {
        return {why_ring_gives_no_answer(facts)};
    }
    // The file of an earlier totemd says nothing about the present of another daemon.
    const Records none{facts.self, {}};
    Findings found = explain_problems(facts.recording ? facts.records : none,
                                      {facts.members(), facts.missing(), facts.present});
    mark_rivals_among_members(facts, found);
    if (!facts.recording) {
        found.push_back({Cause::kUnchecked, {facts.self}});
    } else if (ring_is_settled(facts)) {
        check_ring_releases(facts, found);
    }
    return found;
}

// Where only the ring daemon was replaced, other nodes may still run corosync.
std::string ring_unit(const Facts& facts) { return facts.has_pvecm ? "totemd" : "corosync"; }

Step copy_config(const Facts& facts, const Event& event) {
    const NodeFacts* keeper = facts.find(event.via);
    std::string host = keeper == nullptr ? "" : keeper->address;
    host = host.find(':') == std::string::npos ? host : '[' + host + ']';
    const std::string& path = facts.config.path;
    return {event.peer, "scp root@" + host + ':' + path + ' ' + path + " && systemctl restart " +
                            ring_unit(facts)};
}

// Only the node with the older file knows that the newer one still lists it.
std::vector<Step> config_remedy(const Facts& facts, const Finding& finding) {
    for (const Event& event : finding.evidence) {
        if (event.kind != Kind::kStaleConfig) {
            continue;
        }
        if (event.what == "replaced") {
            return {{event.peer, "rm " + facts.config.path + ".rival-" +
                                     std::to_string(event.version.value_or(0))}};
        }
        if (event.text == "apply") {
            return {{event.via, "pvecm config apply " + facts.config.path}};
        }
        if (event.text == "leave") {
            return {leave_cluster(facts, event.peer)};
        }
        if (event.text == "copy" || (event.what.empty() && event.peer == facts.self)) {
            return {copy_config(facts, event)};
        }
    }
    return {};
}

std::vector<Step> ring_remedy(const Facts& facts, const Finding& finding) {
    std::vector<Step> steps = finding.remedy;
    if (finding.variant == "no-room") {
        return steps;  // a restart would disconnect the clients that still work
    }
    for (const NodeId node : finding.nodes) {
        switch (finding.cause) {
            case Cause::kCleanStop:
            case Cause::kCrash:
            case Cause::kPowerOff:
            case Cause::kRingDown:
                steps.push_back({node, "systemctl reset-failed " + ring_unit(facts) +
                                           "; systemctl start " + ring_unit(facts)});
                break;
            case Cause::kRingHung:
                steps.push_back({node, "systemctl restart " + ring_unit(facts)});
                break;
            case Cause::kRemoved:
                steps.push_back(leave_cluster(facts, node));
                break;
            default:
                return config_remedy(facts, finding);
        }
    }
    return steps;
}

void check_disks(const Facts& facts, Findings& found) {
    constexpr std::int64_t kMiB = std::int64_t{1} << 20U;
    constexpr std::int64_t kEnough = 1024 * kMiB;
    for (const DiskFacts& disk : facts.disks) {
        if (disk.free < std::min(disk.size / 10, kEnough)) {
            merge(found,
                  {.cause = Cause::kDiskSpace,
                   .nodes = {disk.node},
                   .readings = {{disk.node, disk.free / kMiB, disk.size / kMiB, disk.name}}});
        }
    }
}

}  // namespace

int Health::level() const {
    if (!problems.empty() && problems.front().severity == Severity::kCritical) {
        return 2;
    }
    return problems.empty() && warnings.empty() ? 0 : 1;
}

// Without a provider a node has always counted as quorate, failed writes lie behind, and full files
// can still be read and deleted.
const Finding* Health::blocker() const {
    const auto found = std::ranges::find_if(problems, [](const Finding& finding) {
        return finding.severity == Severity::kCritical &&
               finding.cause != Cause::kNoQuorumProvider && finding.cause != Cause::kWritesFail &&
               finding.cause != Cause::kFilesFull && !is_split_brain(finding);
    });
    return found == problems.end() ? nullptr : &*found;
}

Health assess(const Facts& facts) {
    Findings found = check_ring(facts);
    for (Finding& finding : found) {
        finding.remedy = ring_remedy(facts, finding);
    }
    if (facts.ring == Presence::kRunning) {
        check_settings(facts, found);
        check_config(facts, found);
        check_quorum(facts, found);
    }
    check_pmxcfs(facts, found);
    check_files(facts, found);
    check_disks(facts, found);
    Findings warnings = is_removed(facts, found) ? Findings{} : lost_redundancy(facts);
    if (!is_removed(facts, found)) {
        check_host(facts, found, warnings);
        const Findings obstacles = reboot_obstacles(facts);
        warnings.insert(warnings.end(), obstacles.begin(), obstacles.end());
    }
    warn_of_unknown_requests(facts, warnings);
    list_alerts(facts, found, warnings);
    for (Finding& finding : found) {
        finding.severity = severity_of(facts, finding);
    }
    std::ranges::stable_sort(found, {}, [](const Finding& finding) {
        return std::tuple(finding.severity != Severity::kCritical, finding.past);
    });
    return {std::move(found), std::move(warnings)};
}

}  // namespace totem::diagnosis
