#include "totem/config/differences.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "totem/core/text.h"

namespace totem::config {

namespace {

using Settings = std::map<std::string, std::string>;

constexpr std::string_view kNodePrefix = "nodelist.node.";

std::string subject_of(const NodeConfig& node) { return "node " + node_label(node); }

std::string summary_of(const NodeConfig& node) {
    std::string text = node.nodeid == 0 ? "" : totem::text("id {}", node.nodeid);
    for (const RingAddress& address : node.addresses) {
        text += (text.empty() ? "" : ", ") + address.text;
    }
    return text;
}

void add_node_keys(const ClusterConfig& config, const NodeConfig& node, Settings& settings) {
    const std::string prefix = totem::text("{}{}.", kNodePrefix, node.pos);
    for (const Key& key : config.keys) {
        if (key.name.starts_with(prefix)) {
            settings[subject_of(node) + ": " + key.name.substr(prefix.size())] = key.text;
        }
    }
}

// Nodes are matched by label, since their positions shift. A node that `other` lacks is one entry.
void add_nodes(const ClusterConfig& config, const ClusterConfig& other, Settings& settings) {
    for (const NodeConfig& node : config.nodes) {
        if (std::ranges::find(other.nodes, node_label(node), node_label) == other.nodes.end()) {
            settings[subject_of(node)] = summary_of(node);
        } else {
            add_node_keys(config, node, settings);
        }
    }
}

Settings settings_of(const ClusterConfig& config, const ClusterConfig& other) {
    Settings settings;
    for (const Key& key : config.keys) {
        if (!key.name.starts_with(kNodePrefix) && key.name != "totem.config_version") {
            settings[key.name] = key.text;
        }
    }
    add_nodes(config, other, settings);
    // Other lines can change what a missing line means.
    settings.emplace("totem.transport", to_string(config.totem.transport));
    settings["totem.secauth"] = config.totem.secauth ? "on" : "off";
    settings["totem.fast_exclusion"] = config.totem.timers.fast_exclusion ? "yes" : "no";
    for (const UidGid& entry : config.uidgid) {
        settings[(entry.group ? "uidgid.gid." : "uidgid.uid.") + entry.text] = "allowed";
    }
    return settings;
}

std::optional<std::string> value_in(const Settings& settings, const std::string& subject) {
    const auto found = settings.find(subject);
    return found == settings.end() ? std::nullopt : std::optional{found->second};
}

// Of its own section, corosync-qdevice reads only the heuristics again at a reload.
bool device_reads_only_at_start(std::string_view key) {
    return key == "quorum.device.timeout" || key == "quorum.device.sync_timeout" ||
           key.starts_with("quorum.device.net.");
}

}  // namespace

std::string node_label(const NodeConfig& node) {
    return node.name.empty() && !node.addresses.empty() ? node.addresses.front().text : node.name;
}

Comparison compare_configs(const RunningConfig& running, const ClusterConfig& wanted,
                           const HostFacts& facts, const ResolveOptions& options,
                           std::span<const NodeId> members) {
    const ReloadPlan plan = plan_reload(running, wanted, facts, options);
    Comparison comparison{{}, plan.errors};
    if (plan.errors.empty()) {
        comparison.refusals = renumbered_members(running.resolved, plan.next.resolved, members);
    }
    const Settings before = settings_of(running.cluster, wanted);
    const Settings after = settings_of(wanted, running.cluster);
    const Settings reloaded = settings_of(plan.next.cluster, running.cluster);
    const bool device_keeps_running =
        !running.cluster.quorum.device.model.empty() && !wanted.quorum.device.model.empty();
    const auto effect = [&](std::string_view subject, bool is_reloaded) {
        if (!is_reloaded || !comparison.refusals.empty()) {
            return Difference::Effect::kRestart;
        }
        return device_keeps_running && device_reads_only_at_start(subject)
                   ? Difference::Effect::kDeviceRestart
                   : Difference::Effect::kLive;
    };
    Settings subjects = before;
    subjects.insert(after.begin(), after.end());
    for (const auto& entry : subjects) {
        const std::string& subject = entry.first;
        const auto value = value_in(after, subject);
        if (value != value_in(before, subject)) {
            comparison.differences.push_back(
                {subject, value_in(before, subject), value,
                 effect(subject, value == value_in(reloaded, subject))});
        }
    }
    if (running.cluster.totem.key != wanted.totem.key) {
        comparison.differences.push_back(
            {"totem.key", "(hidden)", "(hidden)", effect("totem.key", true)});
    }
    return comparison;
}

}  // namespace totem::config
