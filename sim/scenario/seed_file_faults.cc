#include "sim/scenario/seed_file_faults.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <optional>
#include <string>

#include "sim/model/profile.h"
#include "sim/scenario/units.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using fault::Field;

struct ClusterSize {
    std::uint32_t nodes = 0;
    std::uint32_t networks = 0;
};

std::uint32_t as_count(Field::Value value) { return static_cast<std::uint32_t>(value); }

void read_count(const TomlTable& table, std::string_view key, const Field& field) {
    if (field.key == "per_mille" && table.find(key)->type != TomlValue::Type::kInteger) {
        table.fail(key, "must be a whole number per mille: 5 is 0.5 %");
    }
    field.set(table.count(key, as_count(field.least), as_count(field.most)).value_or(field.least));
}

void read_field(const TomlTable& table, std::string_view key, const Field& field,
                ClusterSize size) {
    if (!table.has(key)) {
        if (field.least != 0) {
            field.set(field.least);
            table.require(key, field.toml());
        }
    } else if (field.type == Field::Type::kNodes) {
        field.set(read_nodes(table, key, size.nodes));
    } else if (field.type == Field::Type::kNetwork) {
        field.set(Field::Value{table.count(key, 0, size.networks - 1).value_or(0)} + 1);
    } else if (field.type == Field::Type::kFlag) {
        field.set(table.boolean(key).value_or(false) ? 1 : 0);
    } else if (field.type == Field::Type::kCount) {
        read_count(table, key, field);
    } else if (field.type == Field::Type::kTime) {
        const Duration time = table.quantity(key, parse_duration).value_or(Duration{});
        field.set(std::max(static_cast<Field::Value>(time.count()), field.least));
        if (static_cast<Field::Value>(time.count()) < field.least) {
            table.fail(key, "must be at least " + field.toml());
        }
    } else if (const auto word = table.choice(key, field.words)) {
        const auto choices = field.choices();
        field.set(static_cast<Field::Value>(std::ranges::find(choices, *word) - choices.begin()));
    }
}

void read_named_fields(const TomlTable& table, Fault& fault, ClusterSize size) {
    fault::Fields fields{{"at", fault.at}, {"for", fault.lasts}};
    std::ranges::copy(fault.fields(), std::back_inserter(fields));
    for (const auto& [lead, example] : {std::pair{"on", "\"stored\""}, {"then", "\"gather\""}}) {
        const std::string key = lead;
        if (table.has("then") || table.has(key + "_nodes") || table.has(key + "_within") ||
            table.has(key + "_delay")) {
            table.require(key, example);
        }
    }
    if (table.has("on")) {
        fault.triggers.resize(table.has("then") ? 2 : 1, {.nodes = all_nodes(size.nodes)});
    }
    for (std::size_t place = 0; place < fault.triggers.size(); ++place) {
        std::ranges::copy(fault.triggers[place].fields(place), std::back_inserter(fields));
    }
    std::string keys = "kind";
    for (const Field& field : fields) {
        keys.append(", ").append(field.key);
    }
    table.allow(keys);
    for (const Field& field : fields) {
        read_field(table, field.key, field, size);
    }
}

// What the file lacks for the fault to do anything; null if nothing.
const char* unmet_need(const TomlTable& table, const Fault& fault, const Options& options) {
    if (fault.is<fault::WriteBurst>() && !(options.files.on && table.has("calls"))) {
        return "the key calls, and a profile that runs cfsd, such as \"files\"";
    }
    if (fault.is<fault::ChangeKey>() && !(options.sealed && options.layer == Layer::kStack)) {
        return R"(the layer "stack", and a profile with a key, such as "sealed")";
    }
    const bool has_device = runs_config(options) && options.quorum.device_votes != 0;
    if (fault.is<fault::SetDevice>() && !(has_device && table.has("for"))) {
        return "a profile such as \"config\", device_votes in [quorum], and the key for, which "
               "says how long the administrator tries";
    }
    if (fault.is<fault::CmapExpected, fault::QuorumtoolVotes>() &&
        !(runs_config(options) && table.has("votes"))) {
        return "a profile such as \"config\", and the key votes";
    }
    if (fault.is<fault::WriteBurst, fault::SetDevice, fault::SetToken, fault::PreferNetwork,
                 fault::CmapExpected, fault::QuorumtoolVotes>() &&
        !table.has("nodes")) {
        return "the key nodes, as in nodes = [1]";
    }
    return nullptr;
}

// ---- the older form, in which all kinds have the same keys

constexpr std::string_view kOlderKeys = "kind, at_us, lasts_us, from, to, value, extra, network";

// The fields that `value` and `extra` stood for. New kinds need no row.
struct OlderForm {
    std::string_view kind;
    std::string_view value;
    std::string_view extra{};
    Duration unit = std::chrono::milliseconds{1};  // of the one that is a time
};

constexpr std::array<OlderForm, 25> kOlderForms = {{
    {"loss", "per_mille"},
    {"duplicate", "per_mille", "delay"},
    {"reorder", "per_mille", "delay"},
    {"latency", "delay", "", std::chrono::microseconds{1}},
    {"bandwidth", "bytes_per_ms", "queue_bytes"},
    {"cut", "both_ways"},
    {"drop-kind", "frame", "count"},
    {"crash", "disk", "after_effects"},
    {"slow", "step", "", std::chrono::microseconds{1}},
    {"clock-jump", "by"},
    {"slow-disk", "sync"},
    {"replay", "per_mille", "delay", std::chrono::seconds{1}},
    {"corrupt", "per_mille"},
    {"burst", "messages"},
    {"client-crash", "disk", "client"},
    {"client-pause", "", "client"},
    {"ambush", "state", "step"},
    {"expect", "votes"},
    {"clock-back", "by"},
    {"mtu", "bytes"},
    {"flap", "period"},
    {"set-votes", "votes"},
    {"device-slow", "period"},
    {"cut-at-record", "delay", "in_sync", std::chrono::microseconds{1}},
    {"large-message", "bytes"},
}};

// Without a time in either form, the older keys decide.
bool has_older_form(const TomlTable& table) {
    return std::ranges::all_of(table.entries(),
                               [](const TomlValue& entry) {
                                   return entry.key == "kind" || entry.key == "from" ||
                                          entry.key == "to" || entry.key == "network";
                               }) ||
           (!table.has("at") && (table.has("at_us") || table.has("lasts_us") ||
                                 table.has("value") || table.has("extra")));
}

void read_older_number(const TomlTable& table, std::string_view key, const Field& field,
                       Duration unit) {
    if (field.type == Field::Type::kCount) {
        read_field(table, key, field, {});
        return;
    }
    const std::uint32_t least = field.least != 0 ? 1 : 0;
    if (least != 0) {
        table.require(key, "200, the milliseconds between two changes");
    }
    const Field::Value number =
        table.count(key, least, std::numeric_limits<std::uint32_t>::max()).value_or(least);
    if (field.type == Field::Type::kTime) {
        field.set(number * static_cast<Field::Value>(unit.count()));
    } else if (field.type == Field::Type::kWord) {
        field.set(number % field.choices().size());
    } else {
        field.set(field.key == "both_ways" && number > 1 ? 0 : number);
    }
}

void read_older_fields(const TomlTable& table, Fault& fault, ClusterSize size) {
    using std::chrono::microseconds;
    constexpr std::int64_t kTimeMax = std::chrono::hours{24 * 365} / microseconds{1};
    table.allow(kOlderKeys);
    fault.at = microseconds{table.integer("at_us", 0, kTimeMax).value_or(0)};
    fault.lasts = microseconds{table.integer("lasts_us", 0, kTimeMax).value_or(0)};
    const auto* const found = std::ranges::find(kOlderForms, fault.name(), &OlderForm::kind);
    const OlderForm form = found == kOlderForms.end() ? OlderForm{} : *found;
    for (const Field& field : fault.fields()) {
        if (field.key == form.value || field.key == form.extra) {
            read_older_number(table, field.key == form.value ? "value" : "extra", field, form.unit);
        } else {
            read_field(table, field.key == "nodes" ? "from" : field.key, field, size);
        }
    }
    // What a kind does not use must be well-formed all the same.
    fault::Paths paths;
    std::uint32_t number = 0;
    for (const Field& field : paths.fields({{"value", number}, {"extra", number}})) {
        read_field(table, field.key, field, size);
    }
}

}  // namespace

NodeMask read_nodes(const TomlTable& table, std::string_view key, std::uint32_t nodes) {
    const TomlValue* const list = table.find(key);
    if (list == nullptr) {
        return 0;
    }
    NodeMask mask = 0;
    bool ids = list->type == TomlValue::Type::kArray;
    for (const TomlValue& id : list->items) {
        ids = ids && id.type == TomlValue::Type::kInteger && id.integer >= 1 && id.integer <= nodes;
        mask |= ids ? mask_of(static_cast<std::uint32_t>(id.integer - 1)) : 0;
    }
    if (!ids) {
        table.fail(*list, totem::text("must be a list of node ids, 1 to {}", nodes));
    }
    return mask;
}

Fault read_fault(const TomlTable& table, std::uint32_t nodes, const Options& options) {
    const std::uint32_t networks = options.networks.count;
    Schedule all;
    std::vector<std::string> names;
    for (const FaultKind& kind : fault_kinds()) {
        all.push_back({.kind = kind});
        names.emplace_back(all.back().name());
    }
    table.require("kind", "\"cut\"");
    const auto found = std::ranges::find(
        all, table.choice("kind", totem::joined(names)).value_or(""), &Fault::name);
    if (found == all.end()) {
        return {};
    }
    Fault fault = *found;
    (has_older_form(table) ? read_older_fields : read_named_fields)(table, fault,
                                                                    {nodes, networks});
    if (fault.is<fault::RemoveNetwork, fault::MoveLink, fault::PreferNetwork>() &&
        (!table.has("network") || networks == 1)) {
        table.fail(std::string(fault.name()) + " must name one of several networks");
    }
    if (const char* const need = unmet_need(table, fault, options)) {
        table.fail(std::string(fault.name()) + " needs " + need);
    }
    return fault;
}

}  // namespace sim
