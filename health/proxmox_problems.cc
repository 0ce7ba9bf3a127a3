// Proxmox VE beside cfsd: nodes that still run pmxcfs.
#include <map>

#include "health/checks.h"

namespace health {

namespace {

void mark_reported(const Facts& facts, Nodes PmxcfsFacts::*list, const char* variant,
                   std::map<NodeId, std::string>& variants) {
    for (const ReplicaFacts& replica : facts.replicas) {
        for (const NodeId node : replica.pmxcfs.*list) {
            variants[node] = variant;
        }
    }
}

// By node. Of several replicas' reports the gravest counts.
std::map<NodeId, std::string> pmxcfs_variants(const Facts& facts) {
    std::map<NodeId, std::string> variants;
    mark_reported(facts, &PmxcfsFacts::running, "", variants);
    mark_reported(facts, &PmxcfsFacts::denied, "denied", variants);
    mark_reported(facts, &PmxcfsFacts::stopped, "stopped", variants);
    mark_reported(facts, &PmxcfsFacts::quorate, "quorate", variants);
    if (facts.pmxcfs_denied) {
        variants[facts.self] = "denied";
    }
    return variants;
}

}  // namespace

void check_pmxcfs(const Facts& facts, Findings& found) {
    if (facts.ring != Presence::kRunning) {
        return;
    }
    for (const auto& [node, variant] : pmxcfs_variants(facts)) {
        merge(found, {.cause = Cause::kPmxcfs, .nodes = {node}, .variant = variant});
    }
    // That explains why they have left, and to start their ring daemon again would not help.
    std::erase_if(found, [all = found](const Finding& finding) {
        return (finding.cause == Cause::kSilent || finding.cause == Cause::kCleanStop) &&
               std::ranges::all_of(finding.nodes,
                                   [&](NodeId node) { return runs_pmxcfs(all, node); });
    });
}

}  // namespace health
