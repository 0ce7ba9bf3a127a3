// Whether corosync.conf is the same in the cluster's files, on the host and in each ring daemon.
#include "health/checks.h"

namespace totem::diagnosis {

namespace {

// A new file is installed and loaded on all members within this time.
constexpr Millis kUptake = 10'000;
// A change renews its lock more often than this, and the next change breaks it after its lifetime.
constexpr Millis kLockRenewal = 30'000;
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
        // Nothing has checked the edit, so the remedy is the other file.
        const bool here = config.edited_here || config.installed > config.shared;
        finding.remedy = {
            {facts.self, "pvecm config apply " + (here ? "/etc/pve/corosync.conf" : config.path)}};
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

}  // namespace totem::diagnosis
