// Maintenance that is half done: some nodes run with new addresses or a new key, and others do not.
// What the earlier checks have found then only follows from that, and their remedies do not help.
#include <array>

#include "health/checks.h"
#include "health/daemon_report.h"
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
    const NodeId other = facts.missing().front();
    const std::string prefix = address_setting(other);
    const auto met = facts.host.joined.lower_bound(prefix);
    const bool known = met != facts.host.joined.end() && met->first.starts_with(prefix);
    const std::string source = scp_path(known ? met->second : facts.find(other)->address, path);
    return {facts.self, "scp " + totem::shell_word(source) + ' ' + totem::shell_word(path) +
                            " && " + restart_ring(facts)};
}

bool is_alone(const Facts& facts) {
    return facts.members().size() == 1 && !facts.missing().empty();
}

bool names(const Finding& finding, NodeId node) {
    return contains(finding.nodes, node) || contains(finding.others, node);
}

// This ring does not listen to the new addresses, so it cannot tell whether those nodes run.
void check_moved_nodes(const Facts& facts, Findings& found) {
    const auto moved = [&facts](const NodeFacts& node) {
        return !node.member && !node.asleep &&
               has_moved(node.id, facts.host.running, facts.host.next);
    };
    const auto is_outdated = [&facts](const NodeFacts& node) {
        return node.member && node.version != 0 && node.version < facts.config.installed;
    };
    Finding finding{.cause = Cause::kConfigUnused,
                    .nodes = facts.where(is_outdated),
                    .others = facts.where(moved),
                    .variant = "addresses"};
    if (facts.config.differs || finding.others.empty() || !contains(finding.nodes, facts.self)) {
        return;
    }
    constexpr std::array kAbsence{Cause::kCleanStop, Cause::kSilent, Cause::kRivalConfig};
    std::erase_if(found, [&](const Finding& old) {
        return (old.cause == Cause::kConfigUnused && old.variant != "replaced") ||
               (std::ranges::count(kAbsence, old.cause) != 0 &&
                std::ranges::includes(finding.others, old.nodes));
    });
    finding.remedy = restart_in_turn(facts, finding.nodes);
    if (facts.config.backup == facts.find(facts.self)->version) {
        finding.otherwise = {
            {facts.self, "pvecm config apply " + totem::shell_word(facts.config.backup_path)}};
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
                    .remedy = restart_in_turn(facts, facts.missing()),
                    .otherwise = {fetch_and_restart(facts, facts.config.path)}};
    if (facts.config.differs) {
        finding.variant = "address-here";
        finding.remedy = {
            {facts.self, "pvecm config apply -offline " + totem::shell_word(facts.config.path)}};
    }
    found.insert(found.begin(), finding);
}

// The others change over together, so they keep their ring.
std::vector<Step> spread_own_key(const Facts& facts) {
    const std::string& path = facts.config.key_path;
    std::string copies;
    for (const NodeId node : facts.missing()) {
        copies += (copies.empty() ? "scp " : " && scp ") + totem::shell_word(path) + ' ' +
                  totem::shell_word(scp_path(facts.find(node)->address, path));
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

std::string scp_path(const std::string& host, const std::string& path) {
    return "root@" + (host.find(':') == std::string::npos ? host : '[' + host + ']') + ':' + path;
}

void check_maintenance(const Facts& facts, Findings& found) {
    check_moved_nodes(facts, found);
    check_own_move(facts, found);
    for (Finding& finding : found) {
        if (finding.cause == Cause::kWrongKey) {
            advise_on_key(facts, finding);
        } else if (finding.cause == Cause::kInterfaceDown && finding.variant == "address" &&
                   is_alone(facts)) {
            finding.otherwise = {fetch_and_restart(facts, facts.config.path)};
        }
    }
}

}  // namespace health
