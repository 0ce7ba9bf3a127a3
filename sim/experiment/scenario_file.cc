#include "sim/experiment/scenario_file.h"

#include <algorithm>
#include <limits>

#include "sim/experiment/cluster_tables.h"
#include "sim/experiment/timeline_tables.h"
#include "sim/scenario/scenario.h"
#include "sim/scenario/toml_table.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim {

namespace {

constexpr std::size_t kTablesMax = 1000;
constexpr std::uint32_t kFloodMessages = 100;
constexpr std::uint32_t kFloodWrites = 8;

Hardware read_hardware(const TomlTable& table) {
    table.allow("interface, disk, processing");
    const Hardware usual;
    return {table.quantity("interface", parse_bandwidth).value_or(usual.interface),
            table.quantity("disk", parse_duration).value_or(usual.disk),
            table.quantity("processing", parse_duration).value_or(usual.processing)};
}

bool floods(const TomlTable& table, std::string_view key) {
    return table.has(key) && table.find(key)->text == "flood";
}

Workload read_workload(const TomlTable& table, const Cluster& cluster) {
    table.allow("messages, message_size, writes, write_size, senders, safe, files, ha");
    Workload load;
    if (floods(table, "messages")) {
        load.messages_in_flight = kFloodMessages;
    } else {
        load.messages_per_second =
            table.quantity("messages", parse_rate).value_or(load.messages_per_second);
    }
    if (floods(table, "writes")) {
        load.writes_in_flight = kFloodWrites;
    } else {
        load.writes_per_second =
            table.quantity("writes", parse_rate).value_or(load.writes_per_second);
    }
    load.message_bytes = static_cast<std::uint32_t>(
        table.quantity("message_size", parse_size).value_or(load.message_bytes));
    load.write_bytes = static_cast<std::uint32_t>(
        table.quantity("write_size", parse_size).value_or(load.write_bytes));
    load.senders = read_node_list(table, "senders", cluster);
    load.safe = table.boolean("safe").value_or(load.safe);
    load.files = table.boolean("files").value_or(load.files);
    load.ha = table.boolean("ha").value_or(load.ha);
    if (!load.files && table.has("writes") &&
        (load.writes_per_second > 0 || load.writes_in_flight > 0)) {
        table.fail("writes", "needs files = true");
    }
    return load;
}

void refuse_keys(const TomlTable& root, std::initializer_list<std::string_view> keys,
                 const char* hint) {
    for (const std::string_view key : keys) {
        if (root.has(key)) {
            root.fail(key, hint);
        }
    }
}

// Keys that are right in another place get a hint, not only the list of known keys.
void refuse_misplaced(const TomlTable& root) {
    refuse_keys(root, {"token", "token_coefficient", "consensus", "transport", "secauth"},
                "belongs below a line [totem]");
    refuse_keys(root, {"latency", "rtt", "jitter", "loss", "bandwidth"},
                "belongs below a line [[link]]");
    refuse_keys(root, {"seconds"}, "is a key of seed files; write length = \"60s\"");
}

// What has been read so far must be within the limits; `table` was read last.
void check_limits(const TomlTable& table, const Experiment& experiment) {
    if (const auto checked = check_experiment(experiment); !checked) {
        table.fail(checked.error());
    }
}

void read_settings(const TomlTable& root, Experiment& experiment) {
    experiment.title = root.text("title").value_or("");
    experiment.seed = static_cast<std::uint64_t>(
        root.integer("seed", 0, std::numeric_limits<std::int64_t>::max()).value_or(1));
    experiment.length = root.quantity("length", parse_duration).value_or(experiment.length);
    if (experiment.length <= Duration{} || experiment.length > kExperimentLengthMax) {
        root.fail("length",
                  "must be more than 0 s and at most " + duration_text(kExperimentLengthMax));
    }
    experiment.cluster = read_cluster(root);
    if (const auto workload = root.table("workload")) {
        experiment.workload = read_workload(*workload, experiment.cluster);
        check_limits(*workload, experiment);
    } else if (const auto checked = check_experiment(experiment); !checked) {
        root.fail(root.has("config") ? "config" : "nodes", checked.error());
    }
    if (const auto hardware = root.table("hardware")) {
        experiment.hardware = read_hardware(*hardware);
        check_limits(*hardware, experiment);
    }
}

}  // namespace

bool is_scenario_file(const std::string& path) {
    TomlFile file(path);
    const TomlTable root = file.root();
    const auto has_any = [&root](std::initializer_list<std::string_view> keys) {
        return std::ranges::any_of(keys, [&root](std::string_view key) { return root.has(key); });
    };
    const auto any_fault_has = [&root](std::string_view key) {
        return std::ranges::any_of(root.tables("fault"),
                                   [key](const TomlTable& fault) { return fault.has(key); });
    };
    if (has_any({"profile", "layer", "link_layer"}) || any_fault_has("at_us")) {
        return false;
    }
    // What has only keys of both formats is a seed file, as in the releases, if it can be one.
    if (root.has("nodes") && !has_any({"seconds", "fault", "lasting_cut"}) &&
        !load_scenario(path)) {
        return true;
    }
    return has_any({"title", "length", "config", "sites", "totem", "hardware", "link", "workload",
                    "expect"}) ||
           any_fault_has("at") ||
           (root.has("nodes") && root.find("nodes")->type == TomlValue::Type::kArray);
}

totem::Result<Experiment> load_experiment(const std::string& path) {
    TomlFile file(path);
    const TomlTable root = file.root();
    refuse_misplaced(root);
    root.allow(
        "title, length, seed, config, nodes, networks, sites, totem, quorum, hardware, link, "
        "workload, fault, expect, corosync, pmxcfs");
    Experiment experiment;
    read_settings(root, experiment);
    for (const std::string_view key : {"link", "fault", "expect"}) {
        if (root.tables(key).size() > kTablesMax) {
            root.fail(key, totem::text("a scenario may have at most {}", kTablesMax));
            return std::unexpected{*file.error()};
        }
    }
    for (const TomlTable& table : root.tables("link")) {
        experiment.links.push_back(read_link(table, experiment.cluster));
    }
    for (const TomlTable& table : root.tables("fault")) {
        experiment.timeline.push_back(read_incident(table, experiment));
    }
    for (const TomlTable& table : root.tables("expect")) {
        experiment.expectations.push_back(read_expectation(table, experiment));
    }
    check_limits(root, experiment);
    if (file.error()) {
        return std::unexpected{*file.error()};
    }
    return experiment;
}

}  // namespace sim
