#include "sim/experiment/timeline_tables.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <string_view>

#include "sim/experiment/cluster_tables.h"
#include "sim/experiment/setup.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim {

namespace {

struct IncidentForm {
    std::string_view name;
    Incident::Kind kind;
    std::string_view keys;  // besides kind, name and at
};

constexpr std::array<IncidentForm, 23> kIncidentForms = {{
    {"partition", Incident::Kind::kPartition, "for, sides, network"},
    {"cut", Incident::Kind::kCut, "for, between, from, to, network"},
    {"degrade", Incident::Kind::kDegrade,
     "for, between, from, to, network, latency, rtt, jitter, loss, bandwidth"},
    {"flap", Incident::Kind::kFlap, "for, between, network, period"},
    {"mtu", Incident::Kind::kMtu, "for, between, from, to, network, mtu"},
    {"no-multicast", Incident::Kind::kNoMulticast, "for, between, from, to, network"},
    {"network-down", Incident::Kind::kNetworkDown, "for, network"},
    {"interface-down", Incident::Kind::kInterfaceDown, "for, nodes, network"},
    {"power-off", Incident::Kind::kPowerOff, "for, nodes"},
    {"kill", Incident::Kind::kKill, "for, nodes"},
    {"stop", Incident::Kind::kStop, "for, nodes"},
    {"kill-cfsd", Incident::Kind::kKillCfsd, "for, nodes"},
    {"freeze", Incident::Kind::kFreeze, "for, nodes"},
    {"hang", Incident::Kind::kHang, "for, nodes"},
    {"hang-cfsd", Incident::Kind::kHangCfsd, "for, nodes"},
    {"slow-disk", Incident::Kind::kSlowDisk, "for, nodes, sync"},
    {"disk-stall", Incident::Kind::kDiskStall, "for, nodes"},
    {"disk-full", Incident::Kind::kDiskFull, "for, nodes"},
    {"device-down", Incident::Kind::kDeviceDown, "for"},
    {"device-cut", Incident::Kind::kDeviceCut, "for, nodes"},
    {"expected-votes", Incident::Kind::kExpectedVotes, "nodes, votes"},
    {"add-node", Incident::Kind::kAddNode, "nodes"},
    {"remove-node", Incident::Kind::kRemoveNode, "nodes"},
}};

struct ExpectationForm {
    std::string_view name;
    Expectation::Kind kind;
    std::string_view keys;  // besides that, name, after and until
};

constexpr std::array<ExpectationForm, 9> kExpectationForms = {{
    {"quorate", Expectation::Kind::kQuorate, "nodes, within"},
    {"not-quorate", Expectation::Kind::kNotQuorate, "nodes, within"},
    {"writable", Expectation::Kind::kWritable, "nodes, within"},
    {"read-only", Expectation::Kind::kReadOnly, "nodes, within"},
    {"one-ring", Expectation::Kind::kOneRing, "nodes, within"},
    {"no-membership-change", Expectation::Kind::kNoMembershipChange, "nodes"},
    {"no-split-brain", Expectation::Kind::kNoSplitBrain, "nodes"},
    {"delivery-p99", Expectation::Kind::kDeliveryP99, "nodes, at_most"},
    {"write-p99", Expectation::Kind::kWriteP99, "nodes, at_most"},
}};

// The form that `key` names; null after an error.
template <typename Form, std::size_t Count>
const Form* read_form(const TomlTable& table, std::string_view key,
                      const std::array<Form, Count>& forms) {
    const std::string names = totem::joined(forms, ", ", &Form::name);
    table.require(key, '"' + std::string(forms.front().name) + '"');
    const std::string name = table.choice(key, names).value_or("");
    const auto* const found = std::ranges::find(forms, name, &Form::name);
    return found == forms.end() ? nullptr : found;
}

std::optional<Duration> read_time(const TomlTable& table, std::string_view key, Duration most) {
    const auto time = table.quantity(key, parse_duration);
    if (time > most) {
        table.fail(key, "must be at most " + duration_text(most));
    }
    return time;
}

LinkQuality read_quality(const TomlTable& table) {
    constexpr std::chrono::seconds kLongest{10};
    LinkQuality quality{read_time(table, "latency", kLongest), read_time(table, "jitter", kLongest),
                        table.quantity("loss", parse_percent),
                        table.quantity("bandwidth", parse_bandwidth)};
    if (const auto rtt = read_time(table, "rtt", kLongest)) {
        if (quality.latency) {
            table.fail("rtt", "cannot be combined with latency, which is half of it");
        }
        quality.latency = *rtt / 2;
    }
    if (quality.bandwidth && *quality.bandwidth < 1000) {
        table.fail("bandwidth", "must be at least 1kbit");
    }
    if (!quality.latency && !quality.jitter && !quality.loss_ppm && !quality.bandwidth) {
        table.fail("this table needs latency, rtt, jitter, loss or bandwidth");
    }
    return quality;
}

NodeList other_nodes(const NodeList& nodes, const Cluster& cluster) {
    const NodeList others =
        nodes_of_mask(mask_or_all({}, cluster.nodes.size()) & ~mask_of_nodes(nodes));
    return others.empty() ? nodes : others;
}

// Without between, from and to: all links.
LinkRule read_ends(const TomlTable& table, const Cluster& cluster) {
    LinkRule rule{.network = read_network(table, cluster)};
    if (const TomlValue* const between = table.find("between")) {
        if (between->type != TomlValue::Type::kArray || between->items.size() != 2) {
            table.fail(*between, "must list two ends, as in [\"A\", \"B\"] or [1, [2, 3]]");
        } else if (table.has("from") || table.has("to")) {
            table.fail(*between, "cannot be combined with from and to, which mean one direction");
        } else {
            rule.from = read_node_list(table, between->items[0], cluster);
            rule.to = read_node_list(table, between->items[1], cluster);
        }
    } else if (table.has("from") || table.has("to")) {
        rule.both_ways = false;
        rule.from = read_node_list(table, "from", cluster);
        rule.to = table.has("to") ? read_node_list(table, "to", cluster)
                                  : other_nodes(rule.from, cluster);
        rule.from = table.has("from") ? rule.from : other_nodes(rule.to, cluster);
    }
    if (rule.from.size() == 1 && rule.from == rule.to) {
        table.fail("both ends are the same node");
    }
    return rule;
}

std::vector<NodeList> read_sides(const TomlTable& table, const Cluster& cluster) {
    const std::string example = "[\"A\", \"B\"] or [[1, 2], [3, 4, 5]]";
    table.require("sides", example);
    std::vector<NodeList> sides;
    if (const TomlValue* const list = table.find("sides")) {
        if (list->type != TomlValue::Type::kArray) {
            table.fail(*list, "must list the sides, as in " + example);
        }
        for (const TomlValue& side : list->items) {
            sides.push_back(read_node_list(table, side, cluster));
        }
    }
    return sides;
}

void read_kind_fields(const TomlTable& table, const Cluster& cluster, Incident& incident) {
    switch (incident.kind) {
        case Incident::Kind::kPartition:
            incident.sides = read_sides(table, cluster);
            return;
        case Incident::Kind::kDegrade:
            incident.quality = read_quality(table);
            return;
        case Incident::Kind::kFlap:
        case Incident::Kind::kSlowDisk: {
            const std::string_view key = incident.kind == Incident::Kind::kFlap ? "period" : "sync";
            table.require(key, "\"500ms\"");
            incident.period = read_time(table, key, kExperimentLengthMax).value_or(Duration{});
            return;
        }
        case Incident::Kind::kMtu:
            table.require("mtu", "1400");
            incident.number = table.count("mtu", 68, 65535).value_or(0);
            return;
        case Incident::Kind::kExpectedVotes:
            table.require("votes", "1");
            incident.number = table.count("votes", 1, 10'000).value_or(0);
            return;
        default:
            return;
    }
}

// A time, a fault's name for its beginning, or "end of NAME".
std::optional<Duration> read_moment(const TomlTable& table, std::string_view key,
                                    const Experiment& experiment) {
    const TomlValue* const value = table.find(key);
    if (value == nullptr) {
        return std::nullopt;
    }
    std::string names;
    for (const Incident& incident : experiment.timeline) {
        if (incident.name.empty()) {
            continue;
        }
        if (value->text == incident.name) {
            return incident.at;
        }
        const bool its_end = value->text == "end of " + incident.name;
        if (its_end && incident.lasts) {
            return end_of(incident, experiment.length);
        }
        if (its_end) {
            table.fail(*value, "that fault has no end");
        }
        names += (names.empty() ? "; the names are \"" : ", \"") + incident.name + '"';
    }
    const auto time = parse_duration(value->text);
    if (!time) {
        table.fail(*value,
                   "must be a time like \"10s\", a fault's name, or \"end of NAME\"" + names);
        return std::nullopt;
    }
    return *time;
}

}  // namespace

std::string_view incident_name(Incident::Kind kind) {
    return std::ranges::find(kIncidentForms, kind, &IncidentForm::kind)->name;
}

LinkRule read_link(const TomlTable& table, const Cluster& cluster) {
    table.allow("between, from, to, network, latency, rtt, jitter, loss, bandwidth");
    LinkRule rule = read_ends(table, cluster);
    rule.quality = read_quality(table);
    return rule;
}

Incident read_incident(const TomlTable& table, const Experiment& experiment) {
    const IncidentForm* const form = read_form(table, "kind", kIncidentForms);
    if (form == nullptr) {
        return {};
    }
    table.allow("kind, name, at, " + std::string(form->keys) +
                (is_command(form->kind) ? "" : ", every, until"));
    table.require("at", "\"10s\"");
    const LinkRule ends = read_ends(table, experiment.cluster);
    Incident incident{.kind = form->kind,
                      .name = table.text("name").value_or(""),
                      .at = table.quantity("at", parse_duration).value_or(Duration{}),
                      .lasts = table.quantity("for", parse_duration),
                      .nodes = ends.from,
                      .to = ends.to,
                      .both_ways = ends.both_ways,
                      .network = ends.network,
                      .every = table.quantity("every", parse_duration),
                      .until = table.quantity("until", parse_duration)};
    if (form->keys.contains("nodes")) {
        table.require("nodes", "[1, 2]");
        incident.nodes = read_node_list(table, "nodes", experiment.cluster);
    }
    if (!incident.name.empty() &&
        std::ranges::contains(experiment.timeline, incident.name, &Incident::name)) {
        table.fail("name", "another fault has this name");
    }
    if (incident.at >= experiment.length) {
        table.fail("at", "must be before the end of the run, at length = " +
                             duration_text(experiment.length));
    }
    read_kind_fields(table, experiment.cluster, incident);
    if (const auto checked = check_incident(incident, experiment); !checked) {
        table.fail("kind", checked.error());
        return {};
    }
    return incident;
}

Expectation read_expectation(const TomlTable& table, const Experiment& experiment) {
    const ExpectationForm* const form = read_form(table, "that", kExpectationForms);
    if (form == nullptr) {
        return {};
    }
    table.allow("that, name, after, until, " + std::string(form->keys));
    const bool latency = form->keys.ends_with("at_most");
    if (latency) {
        table.require("at_most", "\"50ms\"");
    }
    // "Within" counts from the fault, where there is only one that it can mean.
    const bool from_fault = table.has("within") && !experiment.timeline.empty();
    if (from_fault && experiment.timeline.size() > 1) {
        table.require("after", "\"10s\" or a fault's name; within counts from there");
    }
    const Duration fault_at = from_fault ? experiment.timeline.front().at : Duration{};
    Expectation expectation{
        .kind = form->kind,
        .name = table.text("name").value_or(""),
        .nodes = read_node_list(table, "nodes", experiment.cluster),
        .from = read_moment(table, "after", experiment).value_or(fault_at),
        .limit =
            table.quantity(latency ? "at_most" : "within", parse_duration).value_or(Duration{}),
        .until = read_moment(table, "until", experiment)};
    if (const auto checked = check_expectation(expectation, experiment); !checked) {
        table.fail("that", checked.error());
    }
    return expectation;
}

}  // namespace sim
