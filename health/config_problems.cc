// Whether corosync.conf is the same in the cluster's files, on the host and in each ring daemon.
#include "health/checks.h"

namespace health {

namespace {

// A new file is installed and loaded on all members within this time.
constexpr Millis kUptake = 10'000;
// The next change breaks a lock after this time.
constexpr Millis kLockLifetime = 120'000;

void check_provider(const Facts& facts, Findings& found) {
    if (facts.config.provider == ConfigFacts::Provider::kFine) {
        return;
    }
    Finding finding{Cause::kNoQuorumProvider, {facts.self}};
    if (facts.config.provider == ConfigFacts::Provider::kNeedsRestart) {
        finding.remedy = {{facts.self, "systemctl restart totemd"}};
    }
    found.push_back(finding);
}

bool is_edited_here(const ConfigFacts& config) {
    return config.differs && config.installed >= config.shared &&
           (config.edited_here || config.installed > config.shared);
}

bool is_rival_among_members(const Finding& finding) {
    return finding.cause == Cause::kRivalConfig && finding.variant == "members";
}

// A node that runs an edit may be unable to leave it by a reload, as when it has a wrong address
// for another node.
Step restart_with_shared_file(const Facts& facts, NodeId node) {
    return {node,
            "cp /etc/pve/corosync.conf " + facts.config.path + " && systemctl restart totemd"};
}

bool runs_own_edit(const Facts& facts, NodeId node) {
    if (node == facts.self) {
        return is_edited_here(facts.config);
    }
    const NodeFacts* other = facts.find(node);
    return !facts.config.differs && facts.config.installed != 0 && other != nullptr &&
           other->version > facts.config.installed;
}

// totemd would keep the file with the higher version, since it does not know the one in /etc/pve.
void prefer_shared_file(const Facts& facts, Findings& found) {
    for (Finding& finding : found) {
        if (is_rival_among_members(finding) && finding.others.size() == 1 &&
            runs_own_edit(facts, finding.others.front())) {
            std::swap(finding.nodes, finding.others);
            finding.remedy = {restart_with_shared_file(facts, finding.nodes.front())};
        }
    }
}

// Nothing has checked the edit, so the remedy is the other file.
Step undo_edit(const Facts& facts, const Findings& found) {
    const bool here = is_edited_here(facts.config);
    if (here && std::ranges::any_of(found, is_rival_among_members)) {
        return restart_with_shared_file(facts, facts.self);
    }
    return {facts.self,
            "pvecm config apply " + (here ? "/etc/pve/corosync.conf" : facts.config.path)};
}

// While cfsd is read-only, its file may be out of date.
bool check_installed(const Facts& facts, Findings& found) {
    const ConfigFacts& config = facts.config;
    if (!config.differs && !config.objection.empty()) {
        found.push_back({.cause = Cause::kConfigUnused,
                         .nodes = {facts.self},
                         .variant = "damaged",
                         .readings = {{.text = config.objection}}});
        return true;
    }
    const bool settled = config.unchanged_for >= kUptake && !facts.replicas.empty() &&
                         facts.replicas.front().reason == "none";
    if (!config.differs || (config.objection.empty() && !settled)) {
        return false;
    }
    Finding finding{.cause = Cause::kConfigUnused,
                    .nodes = {facts.self},
                    .variant = config.shared > config.installed ? "not-installed" : "edited",
                    .readings = {{facts.self, config.installed, config.shared, config.objection}}};
    if (!config.objection.empty()) {
        finding.variant = "rejected";
    } else if (finding.variant == "edited") {
        finding.remedy = {undo_edit(facts, found)};
    }
    found.push_back(finding);
    return true;
}

void check_loaded(const Facts& facts, Findings& found) {
    const ConfigFacts& config = facts.config;
    const NodeFacts* self = facts.find(facts.self);
    if (self == nullptr || self->version == 0 || config.unchanged_for < kUptake) {
        return;
    }
    if (self->version < config.installed) {
        const bool managed = !facts.replicas.empty();
        found.push_back(
            {.cause = Cause::kConfigUnused,
             .nodes = {facts.self},
             .variant = managed ? "refused" : "not-reloaded",
             .readings = {{facts.self, self->version, config.installed}},
             .remedy = {{facts.self, managed ? "pvecm config apply " + config.backup_path
                                             : "corosync-cfgtool -R"}}});
        return;
    }
    for (const NodeFacts& node : facts.nodes) {
        if (node.version != 0 && node.version < self->version && !has(found, Cause::kRivalConfig)) {
            merge(found, {.cause = Cause::kConfigUnused,
                          .nodes = {node.id},
                          .variant = "member",
                          .readings = {{node.id, node.version, self->version}}});
        }
    }
}

}  // namespace

void check_config(const Facts& facts, Findings& found) {
    check_provider(facts, found);
    prefer_shared_file(facts, found);
    if (!is_removed(facts, found) && !check_installed(facts, found)) {
        check_loaded(facts, found);
    }
    for (const LockFacts& lock : facts.locks) {
        if (lock.age >= kLockRenewal && lock.age < kLockLifetime) {
            merge(found, {.cause = Cause::kStaleLock,
                          .nodes = {facts.self},
                          .readings = {{facts.self, lock.age, kLockLifetime, lock.path}}});
        }
    }
}

}  // namespace health
