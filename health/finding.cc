#include "health/finding.h"

#include <algorithm>
#include <array>
#include <tuple>

namespace totem::diagnosis {

namespace {

// In the order of Cause.
// clang-format off
constexpr auto kCauseNames = std::to_array<std::string_view>({
    "clean_stop", "crash", "power_off", "pause", "slow_disk", "interface_down", "network_cut",
    "one_way", "loss", "mtu", "latency", "no_multicast", "network_missing", "flapping", "wrong_key",
    "duplicate_id", "stale_config", "removed", "rival_config", "no_quorum_provider", "silent",
    "isolated", "not_receiving", "unresponsive", "no_cluster", "totemd_down", "totemd_hung",
    "no_quorum", "qdevice_down", "qdevice_no_vote", "override", "votes_raised", "config_not_in_use",
    "stale_lock", "cfsd_down", "cfsd_hung", "read_only", "catching_up", "lagging", "local_mode",
    "writes_fail", "writes_slow", "saved_changes", "disk_space", "mixed_releases", "unchecked",
    "pmxcfs", "alert", "mount", "files_full", "file_missing", "renamed", "path_unusable",
    "settings_changed", "low_redundancy", "last_network", "unknown_request", "would_not_return",
    "token_lost", "started", "reconnected", "requested", "votes_changed"});
// clang-format on
static_assert(kCauseNames.size() == static_cast<std::size_t>(Cause::kVotesChanged) + 1);

// Four of the last 64 heartbeats. One short outage loses up to three.
constexpr std::int64_t kLossMin = 6;

Cause cause_of_stop(const Event& stopped) {
    if (stopped.what == "duplicate_id") {
        return Cause::kDuplicateId;
    }
    return stopped.what == "stale_config" || stopped.what == "restart" ? Cause::kStaleConfig
                                                                       : Cause::kCleanStop;
}

Cause cause_of_start(const Event& started) {
    if (started.what == "crash") {
        return Cause::kCrash;
    }
    return started.what == "reset" ? Cause::kPowerOff : Cause::kStarted;
}

// A fault between two nodes may be reported from either end.
Finding oriented(const std::vector<Finding>& findings, Finding finding) {
    const bool symmetric = finding.cause == Cause::kLoss || finding.cause == Cause::kNetworkCut;
    const auto reversed = [&finding](const Finding& old) {
        return old.cause == finding.cause &&
               (old.nodes == finding.others || old.others == finding.nodes);
    };
    if (symmetric && !finding.others.empty() && std::ranges::any_of(findings, reversed)) {
        std::swap(finding.nodes, finding.others);
    }
    return finding;
}

}  // namespace

std::string_view to_string(Cause cause) { return kCauseNames[static_cast<std::size_t>(cause)]; }

std::string_view to_string(Severity severity) {
    if (severity == Severity::kWarning) {
        return "warning";
    }
    return severity == Severity::kMinor ? "minor" : "critical";
}

void merge(std::vector<Finding>& findings, const Finding& finding) {
    const Finding added = oriented(findings, finding);
    const auto same = std::ranges::find_if(findings, [&added](const Finding& old) {
        return std::tie(old.cause, old.variant, old.detail, old.past, old.alert.text) ==
                   std::tie(added.cause, added.variant, added.detail, added.past,
                            added.alert.text) &&
               (old.nodes == added.nodes || old.others == added.others);
    });
    if (same == findings.end()) {
        findings.push_back(added);
        return;
    }
    for (const NodeId node : added.nodes) {
        insert(same->nodes, node);
    }
    for (const NodeId node : added.others) {
        insert(same->others, node);
    }
    for (const Event& event : added.evidence) {
        if (std::ranges::find(same->evidence, event) == same->evidence.end()) {
            same->evidence.push_back(event);
        }
    }
    same->readings.insert(same->readings.end(), added.readings.begin(), added.readings.end());
    same->remedy.insert(same->remedy.end(), added.remedy.begin(), added.remedy.end());
}

Finding finding_of(const Event& event) {
    const auto about = [&event](Cause cause, NodeId node) {
        return Finding{cause, {node}, {}, {event}};
    };
    switch (event.kind) {
        case Kind::kKey:
            return {Cause::kWrongKey, {event.peer}, {event.node}, {event}};
        case Kind::kDuplicateId:
            return about(Cause::kDuplicateId, event.peer);
        case Kind::kStaleConfig:
            if (event.what == "rival") {
                return {Cause::kRivalConfig, {event.peer}, {event.via}, {event}};
            }
            if (event.what == "two_clusters") {
                return {Cause::kRivalConfig, {event.peer}, {event.via}, {event}, "quorate"};
            }
            if (event.what == "replaced") {
                return {Cause::kConfigUnused, {event.peer}, {}, {event}, "replaced"};
            }
            if (event.text == "majority") {
                return {Cause::kRemoved, {event.peer}, {event.via}, {event}, "majority"};
            }
            return about(event.what == "removed" ? Cause::kRemoved : Cause::kStaleConfig,
                         event.peer);
        case Kind::kPaused:
            return about(Cause::kPause, event.node);
        case Kind::kDisk:
            return about(Cause::kSlowDisk, event.node);
        case Kind::kInterface:
            return {Cause::kInterfaceDown,
                    {event.node},
                    {},
                    {event},
                    event.text.empty() ? "" : "address",
                    event.text};
        case Kind::kWithdrawn:
            return about(event.what == "flapping" ? Cause::kFlapping : Cause::kLoss, event.peer);
        case Kind::kStopped:
            return about(cause_of_stop(event), event.node);
        default:
            return about(cause_of_start(event), event.node);
    }
}

std::vector<Finding> path_findings(const Event& path) {
    const auto has = [&path](std::string_view fault) {
        return path.in == fault || path.out == fault;
    };
    const auto between = [&path](Cause cause) {
        return Finding{cause, {path.peer}, {path.node}, {path}};
    };
    if (has("interface_down") || has("peer_interface_down")) {
        const NodeId node = has("interface_down") ? path.node : path.peer;
        return {{Cause::kInterfaceDown, {node}, {}, {path}}};
    }
    if (has("not_configured")) {
        return {between(Cause::kNetworkMissing)};
    }
    if (has("dead") && path.in == path.out) {
        return {between(Cause::kNetworkCut)};
    }
    if (has("dead")) {
        return {path.in == "dead" ? between(Cause::kOneWay)
                                  : Finding{Cause::kOneWay, {path.node}, {path.peer}, {path}}};
    }
    std::vector<Finding> findings;
    const auto add_if = [&](bool found, Cause cause) {
        if (found && !has("peer_silent")) {
            findings.push_back(between(cause));
        }
    };
    add_if(has("lossy") || std::max(path.loss_in, path.loss_out) >= kLossMin, Cause::kLoss);
    add_if(has("small_mtu") || path.mtu_in || path.mtu_out, Cause::kMtu);
    add_if(has("slow"), Cause::kLatency);
    add_if(has("no_multicast"), Cause::kNoMulticast);
    return findings;
}

}  // namespace totem::diagnosis
