// Whether this node would come back after a reboot, and why it has not.
#include "health/checks.h"
#include "health/daemon_report.h"
#include "health/timeline.h"
#include "totem/core/text.h"

namespace health {

namespace {

std::vector<Step> enable_unit(NodeId node, const DaemonFacts& daemon) {
    const bool masked = daemon.unit_state == "masked";
    if (!masked && daemon.unit_state != "disabled") {
        return {};
    }
    const std::string unmask = masked ? "systemctl unmask " + daemon.unit + " && " : "";
    // Without the package, enabling this unit adds the alias corosync.service. If the unit runs
    // then, systemd may give it the alias's state, inactive, and can no longer stop it.
    if (daemon.unit == "totemd.service") {
        return {{node, "systemctl stop totemd.service && " + unmask +
                           "systemctl enable --now totemd.service"}};
    }
    return {{node, unmask + "systemctl enable " + daemon.unit}};
}

// Some stops end with an error, and the records explain them better.
bool is_recorded_stop(const Facts& facts, const DaemonFacts& daemon) {
    constexpr Millis kEndsWithin = 5000;
    const auto* stop = Timeline(facts.records).last<Stopped>({facts.self});
    return daemon.program == "totemd" && stop != nullptr &&
           daemon.failed_at - stop->time < kEndsWithin &&
           (stop->reason == StopReason::kKilled || stop->reason == StopReason::kStaleConfig ||
            stop->reason == StopReason::kDuplicateId);
}

// The key on the disk is not the one in use. Whatever the other disks have, a rotation ends that.
bool needs_key_rotation(const Facts& facts) {
    return !facts.replicas.empty() && !facts.config.key_path.empty() && !facts.config.differs &&
           runs_shared_version(facts) && facts.absent().empty() &&
           only_key_differs(facts.host.running, facts.host.next);
}

// The files go into the sentence, since `health` prints nothing else.
Finding cycle_finding(const Facts& facts, Cause cause) {
    const CycleFacts& cycle = facts.host.cycle;
    std::string text;
    for (const std::string& unit : cycle.units) {
        text += unit + " after ";
    }
    text += cycle.units.front();
    for (const std::string& file : cycle.files) {
        text += (file == cycle.files.front() ? ", by " : " and ") + file;
    }
    return {.cause = cause, .nodes = {facts.self}, .variant = "cycle", .detail = text};
}

// On a node with another port or multicast address, no frame of this one arrives.
std::string ports_note(const Settings& running) {
    std::vector<std::string> own;
    bool multicast = false;
    for (const auto& [name, value] : running) {
        multicast = multicast || name.starts_with("mcastaddr of ");
        if (name.starts_with("port of ") || name.starts_with("mcastaddr of ")) {
            own.emplace_back(totem::text("{} as the {}", value, name));
        }
    }
    return own.empty()
               ? ""
               : std::string("If totemd runs there, compare ") +
                     (multicast ? "mcastport and mcastaddr" : "mcastport") +
                     " in corosync.conf on both nodes. This node uses " + totem::joined(own) + '.';
}

// A node that was heard since this daemon's start had the right port.
bool was_never_heard(const Facts& facts, NodeId node) {
    const auto* peer = Timeline(facts.present).first<Peer>({facts.self, node});
    return peer == nullptr || !peer->heard;
}

}  // namespace

std::vector<Reading> changed_settings(const Settings& before, const Settings& after) {
    std::vector<Reading> readings;
    for (const auto& [name, value] : before) {
        if (const auto other = after.find(name); other != after.end() && other->second != value) {
            readings.push_back({.text = name});
            readings.back().text.append(": from ").append(value).append(" to ").append(
                other->second);
        }
    }
    return readings;
}

bool only_key_differs(const Settings& before, const Settings& after) {
    const auto changed = changed_settings(before, after);
    return changed.size() == 1 && changed.front().text.starts_with(kKeySetting);
}

std::optional<Finding> why_not_started(const Facts& facts, Cause cause) {
    const std::string program = cause == Cause::kRingDown ? "totemd" : "cfsd";
    const auto daemon = std::ranges::find(facts.host.daemons, program, &DaemonFacts::program);
    if (daemon == facts.host.daemons.end()) {
        return std::nullopt;
    }
    Finding finding{cause, {facts.self}};
    if (!daemon->fatal_error.empty() && !is_recorded_stop(facts, *daemon)) {
        finding.variant = "failed";
        finding.readings = {{.text = daemon->fatal_error}};
    } else if (!daemon->objection.empty()) {
        finding.variant = "cannot-start";
        finding.readings = {{.text = daemon->objection}};
    } else if (const auto* start = Timeline(facts.records).last<Started>({facts.self});
               daemon->unit_state == "masked" ||
               (!daemon->unit_state.empty() && (cause != Cause::kRingDown || start == nullptr ||
                                                start->boot_id != facts.boot_id))) {
        finding.variant = "unit";
        finding.detail = daemon->unit_state;
    } else if (daemon->never_started && !facts.host.cycle.units.empty()) {
        finding = cycle_finding(facts, cause);
    } else {
        return std::nullopt;
    }
    finding.remedy = enable_unit(facts.self, *daemon);
    return finding;
}

Findings reboot_obstacles(const Facts& facts) {
    const HostFacts& host = facts.host;
    Findings found;
    const auto add = [&](const char* variant, const std::string& detail,
                         const std::vector<Reading>& readings) {
        found.push_back({.cause = Cause::kWouldNotReturn,
                         .nodes = {facts.self},
                         .variant = variant,
                         .detail = detail,
                         .readings = readings});
    };
    for (const DaemonFacts& daemon : host.daemons) {
        if (daemon.program == "corosync-qdevice" && device_daemon_is_unneeded(facts)) {
            continue;
        }
        if (!daemon.objection.empty() || daemon.check_hung) {
            add(daemon.check_hung ? "hung" : "start", daemon.program, {{.text = daemon.objection}});
        }
        if (!daemon.unit_state.empty()) {
            add("unit", daemon.unit + " is " + daemon.unit_state, {});
            found.back().remedy = enable_unit(facts.self, daemon);
        }
    }
    if (!host.cycle.units.empty()) {
        found.push_back(cycle_finding(facts, Cause::kWouldNotReturn));
    }
    // On a node that is alone, the change may be the repair.
    if (const auto changed = changed_settings(host.running, host.next);
        !changed.empty() && facts.members().size() > 1) {
        add("settings", "", changed);
        if (needs_key_rotation(facts)) {
            found.back().remedy = {{facts.self, "pvecm rotate-key"}};
        }
    }
    if (!host.name_at_boot.empty() && host.name_at_boot != host.mount.served_name &&
        host.name_at_boot != host.listed_name && host.mount.has_nodes &&
        !takes_new_name_at_boot(host)) {
        add("name", host.name_at_boot, {});
    }
    check_device_certificates(facts, found);
    return found;
}

// No warning speaks against the restart that a problem asks for.
void check_reboot(const Facts& facts, Findings& found) {
    const bool restart_mends = std::ranges::contains(found, "addresses", &Finding::variant);
    for (const Finding& obstacle : reboot_obstacles(facts)) {
        if (!restart_mends || obstacle.variant != "settings") {
            found.push_back(obstacle);
        }
    }
}

void check_settings(const Facts& facts, Findings& found) {
    const std::string note = ports_note(facts.host.running);
    const auto is_unheard = [&facts](NodeId node) { return was_never_heard(facts, node); };
    for (Finding& finding : found) {
        if (!note.empty() &&
            (finding.cause == Cause::kNoMulticast ||
             (finding.cause == Cause::kSilent && std::ranges::any_of(finding.nodes, is_unheard)))) {
            finding.notes.push_back(note);
        }
    }
    const auto changed = changed_settings(facts.host.joined, facts.host.running);
    if (!changed.empty() && facts.members().size() == 1 &&
        (has(found, Cause::kSilent) || has(found, Cause::kIsolated))) {
        found.insert(
            found.begin(),
            Finding{.cause = Cause::kSettingsChanged, .nodes = {facts.self}, .readings = changed});
    }
}

bool passes_own_checks(const Facts& facts, const Findings& found) {
    Findings all = reboot_obstacles(facts);
    check_host(facts, all);
    list_reports(facts, all);
    all.insert(all.end(), found.begin(), found.end());
    return std::ranges::none_of(all, [&facts](const Finding& finding) {
        return problem_of(finding).is(kOwnFault) && !finding.past &&
               contains(finding.nodes, facts.self);
    });
}

}  // namespace health
