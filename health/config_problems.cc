// Whether corosync.conf is the same in the cluster's files, on the host and in each ring daemon.
#include "health/checks.h"
#include "health/timeline.h"
#include "totem/core/quoting.h"
#include "totem/core/text.h"

namespace health {

namespace {

// A new file is installed and loaded on all members within this time.
constexpr Millis kUptake = 10'000;
// The next change breaks a lock after this time.
constexpr Millis kLockLifetime = 120'000;

// A ring may do without quorum on purpose. But cfsd cannot, and a node that has ever lacked quorum
// had a provider then.
bool needs_provider(const Facts& facts) {
    return (!facts.replicas.empty() && facts.replicas.front().presence == Presence::kRunning) ||
           Timeline(facts.records)
                   .first<Quorum>({facts.self}, having(&Quorum::quorate, Quorate::kNo)) != nullptr;
}

void check_provider(const Facts& facts, Findings& found) {
    using Provider = ConfigFacts::Provider;
    const Provider provider = facts.config.provider;
    if (provider == Provider::kFine && (facts.votes.counted || !needs_provider(facts))) {
        return;
    }
    Finding finding{Cause::kNoQuorumProvider, {facts.self}};
    if (provider == Provider::kNeedsRestart) {
        finding.remedy = {{facts.self, facts.has_pvecm ? "systemctl restart totemd"
                                                       : "systemctl restart corosync"}};
    } else if (provider == Provider::kEndsAtRestart) {
        finding.variant = "dropped";
    }
    found.push_back(finding);
}

std::ptrdiff_t members_running(const Facts& facts, std::int64_t version) {
    return std::ranges::count_if(facts.nodes, [version](const NodeFacts& node) {
        return node.member && node.version == version;
    });
}

// Whether the host's file is the edit, and the one in /etc/pve is in use. An edit may raise the
// version or lower it, so what the members run counts first.
bool is_edited_here(const Facts& facts) {
    const ConfigFacts& config = facts.config;
    const std::ptrdiff_t with_shared = members_running(facts, config.shared);
    if (!config.differs || with_shared == 0) {
        return false;
    }
    // A node that is unable to install a newer file has the lower version too.
    if (config.installed < config.shared) {
        return config.edited_here && runs_shared_version(facts);
    }
    const std::ptrdiff_t with_installed = members_running(facts, config.installed);
    return with_shared == with_installed ? config.edited_here : with_shared > with_installed;
}

bool is_rival_among_members(const Finding& finding) {
    return finding.cause == Cause::kRivalConfig && finding.variant == "members";
}

bool runs_own_edit(const Facts& facts, NodeId node) {
    if (node == facts.self) {
        return is_edited_here(facts);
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

Step undo_own_edit(const Facts& facts, const Findings& found) {
    if (!runs_shared_version(facts) || std::ranges::any_of(found, is_rival_among_members)) {
        return restart_with_shared_file(facts, facts.self);
    }
    // `config apply` would raise the same objection, such as to another cluster_name.
    return facts.config.objection.empty()
               ? Step{facts.self, "pvecm config apply /etc/pve/corosync.conf"}
               : copy_shared_file(facts);
}

// While cfsd is read-only, its file may be out of date.
bool check_installed(const Facts& facts, Findings& found) {
    const ConfigFacts& config = facts.config;
    if (!config.differs && !config.objection.empty()) {
        found.push_back({.cause = Cause::kConfigUnused,
                         .nodes = {facts.self},
                         .variant = "damaged",
                         .readings = {{.text = config.objection}}});
        if (runs_shared_version(facts)) {
            found.back().remedy = {copy_shared_file(facts)};
        }
        return true;
    }
    const bool settled = config.unchanged_for >= kUptake && !facts.replicas.empty() &&
                         facts.replicas.front().reason == "none";
    if (!config.differs || (config.objection.empty() && !settled)) {
        return false;
    }
    Finding finding{.cause = Cause::kConfigUnused,
                    .nodes = {facts.self},
                    .variant = "edited",
                    .readings = {{facts.self, config.installed, config.shared, config.objection}}};
    // The host's file is the later one also if cfsd was still installing it during the next edit.
    if (is_edited_here(facts) && !config.shared_is_invalid) {
        finding.remedy = {undo_own_edit(facts, found)};
    } else if (!config.objection.empty()) {
        finding.variant = "rejected";
    } else if (config.shared > config.installed) {
        finding.variant = "not-installed";
    } else if (config.shared < config.installed && members_running(facts, config.installed) != 0) {
        // With equal versions either file may be the edit, though /etc/pve was written last.
        finding.variant = "older";
        finding.remedy = {{facts.self, "pvecm config apply " + totem::shell_word(config.path)}};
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
        Finding finding{.cause = Cause::kConfigUnused,
                        .nodes = {facts.self},
                        .variant = "refused",
                        .readings = {{facts.self, self->version, config.installed}}};
        if (facts.replicas.empty()) {
            finding.variant = "not-reloaded";
            finding.remedy = {{facts.self, "corosync-cfgtool -R"}};
        } else if (config.backup == self->version) {
            finding.remedy = {apply_backup(facts, !facts.votes.quorate)};
        } else if (!config.differs) {
            finding.variant = "refused-again";
        }
        found.push_back(finding);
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

bool runs_shared_version(const Facts& facts) {
    const NodeFacts* self = facts.find(facts.self);
    return self != nullptr && self->version == facts.config.shared;
}

Step copy_shared_file(const Facts& facts) {
    return {facts.self, "cp /etc/pve/corosync.conf " + totem::shell_word(facts.config.path)};
}

Step restart_with_shared_file(const Facts& facts, NodeId node) {
    return {node, copy_shared_file(facts).command + " && systemctl restart totemd"};
}

std::string restart_with_fetched_file(const Facts& facts, const std::string& source) {
    const std::string copy = "/run/corosync.conf.fetched";
    return "scp " + totem::shell_word(source) + ' ' + copy + " && totemd -t -c " + copy +
           " && cp " + copy + ' ' + totem::shell_word(facts.config.path) +
           " && systemctl restart " + (facts.has_pvecm ? "totemd" : "corosync");
}

std::string rival_copy_path(const Facts& facts, const StaleConfig& replaced) {
    return totem::text("{}.rival-{}", facts.config.path, replaced.version.value_or(0));
}

Step apply_backup(const Facts& facts, bool offline) {
    return {facts.self, (offline ? "pvecm config apply -offline " : "pvecm config apply ") +
                            totem::shell_word(facts.config.backup_path)};
}

void check_config(const Facts& facts, Findings& found) {
    check_provider(facts, found);
    if (!facts.config.changed_in_map.empty()) {
        found.push_back({.cause = Cause::kRuntimeSettings,
                         .nodes = {facts.self},
                         .readings = {{.text = facts.config.changed_in_map}}});
    }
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
