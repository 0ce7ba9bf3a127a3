// The checks behind health.h, in the order in which they run. Each adds to the findings so far, and
// leaves out what is only a consequence of those. Severity, words and the usual remedy come from
// catalogue.h.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "health/facts.h"
#include "health/finding.h"

namespace health {

using Findings = std::vector<Finding>;

// A change of corosync.conf renews its lock more often than this.
inline constexpr Millis kLockRenewal = 30'000;

inline constexpr std::string_view kDeviceHoldsNoFiles =
    "A quorum device holds no files, so an outdated node that returns alone can undo changes: see "
    "'A witness or a quorum device' in Quorate's layouts.md.";

void check_routes(const Facts& facts, Findings& found);
void check_margins(const Facts& facts, Findings& found);
void check_settings(const Facts& facts, Findings& found);
void check_config(const Facts& facts, Findings& found);
void check_maintenance(const Facts& facts, Findings& found);
// Needs a running ring daemon.
void check_quorum(const Facts& facts, Findings& found);
void check_device(const Facts& facts, Findings& found);
void check_sleep(const Facts& facts, Findings& found);
void check_pmxcfs(const Facts& facts, Findings& found);
void check_files(const Facts& facts, Findings& found);
// Whether the node is renamed everywhere but in the running system.
[[nodiscard]] bool takes_new_name_at_boot(const HostFacts& host);
void check_host(const Facts& facts, Findings& found);
void check_reboot(const Facts& facts, Findings& found);
void check_join(const Facts& facts, Findings& found);
void check_move(const Facts& facts, Findings& found);
void check_offline_change(const Facts& facts, Findings& found);
// What each cfsd has found by itself.
void list_reports(const Facts& facts, Findings& found);
// Also adds notes to the findings so far.
void check_witnesses(const Facts& facts, Findings& found);

// Before the checks: of the links on which a witness repeats one address, only the best stays.
void join_repeated_paths(Facts& facts);

[[nodiscard]] inline Millis now_of(const Facts& facts) {
    return facts.present.events.empty() ? 0 : facts.present.events.front().stamp().time;
}

[[nodiscard]] inline bool has(const Findings& found, Cause cause) {
    return std::ranges::count(found, cause, &Finding::cause) != 0;
}

[[nodiscard]] inline bool is_removed(const Facts& facts, const Findings& found) {
    return std::ranges::any_of(found, [&facts](const Finding& finding) {
        return finding.cause == Cause::kRemoved && contains(finding.nodes, facts.self);
    });
}

[[nodiscard]] inline bool runs_pmxcfs(const Findings& found, NodeId node) {
    return std::ranges::any_of(found, [node](const Finding& finding) {
        return finding.cause == Cause::kPmxcfs && contains(finding.nodes, node);
    });
}

// By node, when it has dropped out of the ring in the last ten minutes. A stop does not count.
[[nodiscard]] std::map<NodeId, std::vector<Millis>> recent_exclusions(const Facts& facts);
// Members that cannot be relied on to stay in the ring.
[[nodiscard]] Nodes unsteady_members(const Facts& facts);

// Warnings: why this node would not come back after a reboot.
[[nodiscard]] Findings reboot_obstacles(const Facts& facts);
// For kRingDown or kFilesDown on this node; empty if nothing is known to keep that daemon down. The
// remedy has only what must precede its start.
[[nodiscard]] std::optional<Finding> why_not_started(const Facts& facts, Cause cause);
// Nodes and networks may come and go, so only what both have counts.
[[nodiscard]] std::vector<Reading> changed_settings(const Settings& before, const Settings& after);
[[nodiscard]] bool only_key_differs(const Settings& before, const Settings& after);
// Whether `pvecm qdevice repair` exists here, and accepts this cluster's device.
[[nodiscard]] bool can_repair_device(const Facts& facts);
// Whether corosync-qdevice is down on this node, and a repair would pause the device instead of
// starting it.
[[nodiscard]] bool device_daemon_is_unneeded(const Facts& facts);
// A warning, if corosync-qdevice would find no certificates at its next start on this node.
void check_device_certificates(const Facts& facts, Findings& found);
// Whether no problem with the trait kOwnFault names this node.
[[nodiscard]] bool passes_own_checks(const Facts& facts, const Findings& found);

// Sets the expected votes of this node's ring.
[[nodiscard]] Step expect_votes(const Facts& facts, NodeId node, std::int64_t votes);
// The command of a row of the catalogue.
[[nodiscard]] Step step_of(const Facts& facts, const Problem& row, NodeId node);
// Whether the missing nodes may be off. If one is known to run, or the fault may be this node's
// own, an override would split the cluster.
[[nodiscard]] bool missing_may_be_off(const Facts& facts, const Findings& found);

// Whether this node's ring daemon runs the version that is in /etc/pve.
[[nodiscard]] bool runs_shared_version(const Facts& facts);
// Replaces this host's corosync.conf with that file. It needs no quorum, and changes no other node.
[[nodiscard]] Step copy_shared_file(const Facts& facts);
// The same with a restart. A node that runs an edit may be unable to leave it by a reload, as when
// it has a wrong address for another node.
[[nodiscard]] Step restart_with_shared_file(const Facts& facts, NodeId node);
// Replaces the host's file with one that scp finds at `source`, and restarts the ring daemon. That
// file cannot be read from here, so the command checks it first.
[[nodiscard]] std::string restart_with_fetched_file(const Facts& facts, const std::string& source);
// Where totemd has saved a file that the cluster's has replaced.
[[nodiscard]] std::string rival_copy_path(const Facts& facts, const StaleConfig& replaced);
// Gives all nodes cfsd's copy of the previous file. Only `offline` works without quorum.
[[nodiscard]] Step apply_backup(const Facts& facts, bool offline);

}  // namespace health
