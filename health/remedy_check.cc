#include "health/remedy_check.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "health/checks.h"
#include "health/ssh_host.h"
#include "totem/core/quoting.h"

namespace health {

namespace {

// The cluster's file is the same on each node, and another node may copy this host's.
bool needs_file(const Facts& facts, const Step& step, const std::string& path) {
    const std::string command = step.command + ' ';
    const auto reads = [&command](const std::string& start, const std::string& source) {
        return command.starts_with(start + totem::shell_word(source) + ' ');
    };
    const bool is_hosts = path == facts.config.path;
    if (step.node != facts.self && path != kSharedConfig) {
        return is_hosts && reads("scp ", scp_path(facts, facts.self, facts.host.running, path));
    }
    // A daemon that does not work loses nothing by a restart.
    const bool restarts =
        step.command == "systemctl restart totemd" || step.command == "systemctl restart corosync";
    return reads("cp ", path) || reads("pvecm config apply ", path) ||
           reads("pvecm config apply -offline ", path) ||
           (is_hosts && restarts && facts.ring == Presence::kRunning);
}

std::vector<std::string> files_needed(const Facts& facts, const Finding& finding,
                                      const std::vector<Step>& steps) {
    std::vector<std::string> paths{kSharedConfig, facts.config.path, facts.config.backup_path};
    for (const Event& event : finding.evidence) {
        if (const auto* stale = event.as<StaleConfig>()) {
            paths.push_back(rival_copy_path(facts, *stale));
        }
    }
    std::erase_if(paths, [&](const std::string& path) {
        return std::ranges::none_of(
            steps, [&](const Step& step) { return needs_file(facts, step, path); });
    });
    return paths;
}

void withhold_if_invalid(const Facts& facts, Finding& finding, std::vector<Step>& steps) {
    for (const std::string& path : files_needed(facts, finding, steps)) {
        const auto errors = facts.config.errors.find(path);
        if (errors == facts.config.errors.end()) {
            continue;
        }
        steps.clear();
        const std::string note = "No command is offered that needs " + path +
                                 ", since that file has not passed the check: " +
                                 errors->second.substr(0, errors->second.find('\n'));
        if (std::ranges::count(finding.notes, note) == 0) {
            finding.notes.push_back(note);
        }
    }
}

bool leaves_or_discards(const Step& step) {
    constexpr auto kSigns = std::to_array<std::string_view>(
        {"pvecm leave", "systemctl disable --now corosync", "pvecm conflict dismiss",
         "mktemp -d /var/lib/pve-cluster/old-"});
    return std::ranges::any_of(
        kSigns, [&step](std::string_view sign) { return step.command.contains(sign); });
}

bool is_working_member(const Facts& facts, NodeId node) {
    const auto replica = std::ranges::find(facts.replicas, node, &ReplicaFacts::node);
    return contains(facts.members(), node) && facts.votes.quorate &&
           (replica == facts.replicas.end() || replica->reason == "none");
}

// A node that writes in a ring apart from the cluster is no member of that cluster.
bool concerns_another_ring(const Facts& facts, const Finding& finding) {
    return std::ranges::any_of(finding.evidence, [&facts](const Event& event) {
        const auto* stale = event.as<StaleConfig>();
        return stale != nullptr && !contains(facts.members(), stale->other);
    });
}

}  // namespace

std::vector<std::string> files_to_install(const Facts& facts, const Finding& finding) {
    std::vector<Step> steps = finding.remedy;
    steps.insert(steps.end(), finding.otherwise.begin(), finding.otherwise.end());
    return files_needed(facts, finding, steps);
}

void check_remedies(const Facts& facts, Finding& finding) {
    withhold_if_invalid(facts, finding, finding.remedy);
    withhold_if_invalid(facts, finding, finding.otherwise);
    const auto harms = [&facts](const Step& step) {
        return leaves_or_discards(step) && is_working_member(facts, step.node);
    };
    if (std::ranges::any_of(finding.remedy, harms) && !concerns_another_ring(facts, finding)) {
        std::swap(finding.remedy, finding.otherwise);
        finding.swapped = true;
    }
}

}  // namespace health
