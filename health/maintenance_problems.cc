// Maintenance that is half done or has gone wrong: nodes run with new addresses or a new key.
// What the earlier checks have found then only follows from that, and their remedies do not help.
#include <array>

#include "health/checks.h"
#include "health/daemon_report.h"
#include "health/ssh_host.h"
#include "totem/core/quoting.h"

namespace health {

namespace {

// Whether the node keeps none of its addresses. No reload takes such a change.
bool has_moved(NodeId node, const Settings& before, const Settings& after) {
    const auto is_address = [prefix = address_setting(node)](const Settings::value_type& setting) {
        return setting.first.starts_with(prefix);
    };
    const auto stays = [&](const Settings::value_type& setting) {
        return is_address(setting) && std::ranges::find(after, setting) != after.end();
    };
    return std::ranges::any_of(before, is_address) && std::ranges::any_of(after, is_address) &&
           std::ranges::none_of(before, stays);
}

std::string restart_ring(const Facts& facts) {
    return facts.has_pvecm ? "systemctl restart totemd" : "systemctl restart corosync";
}

std::vector<Step> restart_in_turn(const Facts& facts, const Nodes& nodes) {
    std::vector<Step> steps;
    for (const NodeId node : nodes) {
        steps.push_back({node, restart_ring(facts)});
    }
    return steps;
}

// For a node that is alone. The others are still where it last met them.
Step fetch_and_restart(const Facts& facts, const std::string& path) {
    const std::string source = scp_path(facts, facts.missing().front(), facts.host.joined, path);
    if (path == facts.config.path) {
        return {facts.self, restart_with_fetched_file(facts, source)};
    }
    return {facts.self, "scp " + totem::shell_word(source) + ' ' + totem::shell_word(path) +
                            " && " + restart_ring(facts)};
}

// Versions do not tell: an edit may keep its number, and a second one replaces the backup.
bool backup_restores(const Facts& facts, const Settings& settings) {
    return !facts.replicas.empty() && !facts.config.differs && facts.host.backup == settings;
}

// For a node that still runs the previous file. It cannot send that to the `moved` nodes.
std::vector<Step> call_back(const Facts& facts, const Nodes& moved) {
    if (!facts.votes.quorate) {
        return {apply_backup(facts, true)};
    }
    const std::string& path = facts.config.path;
    const std::string source = scp_path(facts, facts.self, facts.host.running, path);
    std::vector<Step> steps{apply_backup(facts, false)};
    for (const NodeId node : moved) {
        steps.push_back({node, restart_with_fetched_file(facts, source)});
    }
    return steps;
}

bool is_alone(const Facts& facts) {
    return facts.members().size() == 1 && !facts.missing().empty();
}

bool names(const Finding& finding, NodeId node) {
    return contains(finding.nodes, node) || contains(finding.others, node);
}

bool is_unlisted_address(const Finding& finding) {
    return finding.cause == Cause::kDuplicateId && finding.variant == "address";
}

// This ring does not listen to the new addresses, so it cannot tell whether those nodes run.
void check_moved_nodes(const Facts& facts, Findings& found) {
    const auto moved = [&facts](const NodeFacts& node) {
        return !node.member && !node.asleep &&
               has_moved(node.id, facts.host.running, facts.host.next);
    };
    // If the edit has kept config_version, nothing shows which members have loaded it.
    const NodeFacts* self = facts.find(facts.self);
    const auto is_outdated = [&](const NodeFacts& node) {
        return node.member && self != nullptr &&
               (node.version == self->version ||
                (node.version != 0 && node.version < facts.config.installed));
    };
    Finding finding{.cause = Cause::kConfigUnused,
                    .nodes = facts.where(is_outdated),
                    .others = facts.where(moved),
                    .variant = "addresses",
                    .readings = changed_settings(facts.host.running, facts.host.next)};
    if (facts.config.differs || finding.others.empty() || !contains(finding.nodes, facts.self)) {
        return;
    }
    constexpr std::array kAbsence{Cause::kCleanStop, Cause::kSilent, Cause::kRivalConfig};
    std::erase_if(found, [&](const Finding& old) {
        const bool follows =
            std::ranges::count(kAbsence, old.cause) != 0 || is_unlisted_address(old);
        return (old.cause == Cause::kConfigUnused && old.variant != "replaced") ||
               (follows && std::ranges::includes(finding.others, old.nodes));
    });
    finding.remedy = restart_in_turn(facts, finding.nodes);
    if (backup_restores(facts, facts.host.running)) {
        finding.otherwise = call_back(facts, finding.others);
    }
    found.insert(found.begin(), finding);
}

// The others answer that they list this node elsewhere, which reads like a removal.
void check_own_move(const Facts& facts, Findings& found) {
    if (!is_alone(facts) || is_removed(facts, found) ||
        !has_moved(facts.self, facts.host.joined, facts.host.running)) {
        return;
    }
    std::erase_if(found, [&facts](const Finding& old) {
        return (old.cause == Cause::kRivalConfig || old.cause == Cause::kSettingsChanged) &&
               names(old, facts.self);
    });
    Finding finding{.cause = Cause::kSettingsChanged,
                    .nodes = {facts.self},
                    .others = facts.missing(),
                    .variant = "address",
                    .readings = changed_settings(facts.host.joined, facts.host.running),
                    .remedy = restart_in_turn(facts, facts.missing())};
    if (facts.config.differs) {
        finding.variant = "address-here";
        finding.remedy = {
            {facts.self, "pvecm config apply -offline " + totem::shell_word(facts.config.path)}};
        finding.otherwise = {restart_with_shared_file(facts, facts.self)};
    } else if (backup_restores(facts, facts.host.joined)) {
        finding.otherwise = {apply_backup(facts, true)};
    } else {
        finding.variant = "address-no-backup";
        finding.otherwise = {fetch_and_restart(facts, facts.config.path)};
    }
    found.insert(found.begin(), finding);
}

// For other settings than this node's addresses, such as a port.
void offer_way_back(const Facts& facts, Finding& finding) {
    if (facts.config.differs) {
        finding.remedy = {restart_with_shared_file(facts, facts.self)};
    } else if (backup_restores(facts, facts.host.joined)) {
        finding.otherwise = {apply_backup(facts, true)};
    }
}

// The others change over together, so they keep their ring.
std::vector<Step> spread_own_key(const Facts& facts) {
    const std::string& path = facts.config.key_path;
    std::string copies;
    for (const NodeId node : facts.missing()) {
        copies += (copies.empty() ? "scp " : " && scp ") + totem::shell_word(path) + ' ' +
                  totem::shell_word(scp_path(facts, node, facts.host.running, path));
    }
    return {{facts.self, copies}, {facts.missing().front(), "totemctl cfg -R"}};
}

// A node that runs pmxcfs may be locked out on purpose, so it is offered no key.
void advise_on_key(const Facts& facts, Finding& finding) {
    if (facts.replicas.empty() || facts.config.key_path.empty()) {
        return;
    }
    if (facts.config.key_change_unfinished) {
        finding.variant = "unfinished";
        finding.remedy = {{facts.self, "pvecm rotate-key"}};
    } else if (is_alone(facts) && !facts.votes.quorate) {
        const bool changed = only_key_differs(facts.host.joined, facts.host.running);
        const std::vector<Step> fetch{fetch_and_restart(facts, facts.config.key_path)};
        finding.variant = changed ? "changed" : "alone";
        finding.remedy = changed ? spread_own_key(facts) : fetch;
        finding.otherwise = changed ? fetch : std::vector<Step>{};
    }
}

}  // namespace

void check_maintenance(const Facts& facts, Findings& found) {
    check_moved_nodes(facts, found);
    check_own_move(facts, found);
    for (Finding& finding : found) {
        if (finding.cause == Cause::kWrongKey) {
            advise_on_key(facts, finding);
        } else if (finding.cause == Cause::kSettingsChanged && finding.variant.empty()) {
            offer_way_back(facts, finding);
        } else if (finding.cause == Cause::kInterfaceDown && finding.variant == "address" &&
                   is_alone(facts)) {
            finding.otherwise = {fetch_and_restart(facts, facts.config.path)};
        }
    }
}

}  // namespace health
