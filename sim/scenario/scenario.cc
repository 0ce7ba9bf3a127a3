#include "sim/scenario/scenario.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): what the library asks
#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "sim/scenario/network_faults.h"
#include "sim/trace/record.h"
#include "sim/workload/payload.h"
#include "sim/world/quorum_rules.h"
#include "totem/client/messages.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::seconds;
using totem::Result;
using totem::Unexpected;

// So that no sum of votes wraps.
constexpr std::uint32_t kQuorumValueMax = 1'000'000;

std::string nodes_array(NodeMask mask) {
    std::string out;
    for (std::uint32_t node = 0; node < kNodesMax; ++node) {
        if ((mask & mask_of(node)) != 0) {
            out += (out.empty() ? "" : ", ") + std::to_string(node + 1);
        }
    }
    return "[" + out + "]";
}

std::optional<NodeMask> read_nodes(const toml::table& table, std::string_view key) {
    NodeMask mask = 0;
    const auto* array = table[key].as_array();
    if (array == nullptr) {
        return mask;
    }
    for (const auto& element : *array) {
        const auto id = element.value<std::int64_t>();
        if (!id || *id < 1 || *id > kNodesMax) {
            return std::nullopt;
        }
        mask |= mask_of(static_cast<std::uint32_t>(*id - 1));
    }
    return mask;
}

template <typename T>
T number(const toml::table& table, std::string_view key, T otherwise) {
    return static_cast<T>(table[key].value_or(static_cast<std::int64_t>(otherwise)));
}

Result<Fault, std::string> read_fault(const toml::table& table, std::uint32_t networks) {
    Fault fault;
    const std::string kind = table["kind"].value_or(std::string());
    if (!parse(kind, fault.kind)) {
        return Unexpected{"no such kind of fault: " + kind};
    }
    fault.at = microseconds{number<std::int64_t>(table, "at_us", 0)};
    fault.lasts = microseconds{number<std::int64_t>(table, "lasts_us", 0)};
    fault.value = number<std::uint32_t>(table, "value", 0);
    fault.extra = number<std::uint32_t>(table, "extra", 0);
    const auto from = read_nodes(table, "from");
    const auto to = read_nodes(table, "to");
    if (!from || !to) {
        return Unexpected{std::string("from and to are lists of node ids, 1 to 32")};
    }
    fault.from = *from;
    fault.to = *to;
    if (table.contains("network")) {
        const auto network = table["network"].value<std::uint32_t>();
        if (!network || *network >= networks) {
            return Unexpected{"the network of a fault must be 0 to " +
                              std::to_string(networks - 1) + "; set networks for more"};
        }
        fault.network = network;
    }
    if (fault.kind == FaultKind::kFlap && fault.value == 0) {
        return Unexpected{std::string("flap needs a value: the milliseconds between two changes")};
    }
    if (fault.kind == FaultKind::kRemoveNetwork && (!fault.network || networks == 1)) {
        return Unexpected{std::string("remove-network must name one of several networks")};
    }
    if (fault.kind == FaultKind::kLargeMessage &&
        (fault.value < kPayloadMin || fault.value > totem::client::kMessageMax)) {
        return Unexpected{"large-message needs a value: its bytes, " + std::to_string(kPayloadMin) +
                          " to " + std::to_string(totem::client::kMessageMax)};
    }
    if (fault.kind == FaultKind::kSetVotes && fault.value > kQuorumValueMax) {
        return Unexpected{"set-votes needs a value of at most " + std::to_string(kQuorumValueMax)};
    }
    return fault;
}

// ---- the table [quorum] -------------------------------------------------------------------------

bool read_value(const toml::node& node, bool& out) {
    out = node.value_or(false);
    return node.is_boolean();
}

bool read_value(const toml::node& node, std::uint32_t& out) {
    const auto value = node.value_exact<std::int64_t>();
    out = static_cast<std::uint32_t>(value.value_or(0));
    return value && *value >= 0 && *value <= kQuorumValueMax;
}

bool read_value(const toml::node& node, std::vector<std::uint32_t>& out) {
    const toml::array* const array = node.as_array();
    return array != nullptr && std::all_of(array->begin(), array->end(), [&out](const auto& each) {
               return read_value(each, out.emplace_back());
           });
}

bool read_ids(const toml::node& node, std::uint32_t nodes, std::vector<NodeId>& out) {
    std::vector<std::uint32_t> ids;
    const bool numbers = read_value(node, ids);
    for (const std::uint32_t id : ids) {
        out.push_back(NodeId{id});
    }
    return numbers &&
           std::ranges::all_of(ids, [nodes](std::uint32_t id) { return id >= 1 && id <= nodes; });
}

bool read_votes(const toml::node& node, Options& options) {
    std::vector<std::uint32_t> votes;
    if (!read_value(node, votes) || votes.size() != options.nodes) {
        return false;
    }
    for (std::uint32_t index = 0; index < options.nodes; ++index) {
        options.votes.give(index, votes[index]);
    }
    return true;
}

bool read_unlisted(const toml::node& node, Options& options) {
    std::vector<NodeId> ids;
    const bool read = read_ids(node, options.nodes, ids);
    options.quorum.unlisted = mask_of_ids(ids);
    return read;
}

bool read_wait_for_all(const toml::node& node, Options& options) {
    const bool read = read_value(node, options.wait_for_all);
    options.quorum.never_wait = !options.wait_for_all;
    return read;
}

bool read_window(const toml::node& node, Options& options) {
    std::uint32_t window = 0;
    const bool read = read_value(node, window);
    options.quorum.last_man_standing = std::chrono::milliseconds{window};
    return read;
}

bool read_tie_breaker(const toml::node& node, Options& options) {
    using Kind = votequorum::TieBreaker::Kind;
    votequorum::TieBreaker& tie_breaker = options.quorum.tie_breaker;
    const std::string name = node.value_or(std::string());
    if (name == "lowest" || name == "highest") {
        tie_breaker.kind = name == "lowest" ? Kind::kLowest : Kind::kHighest;
        return true;
    }
    tie_breaker.kind = Kind::kList;
    return read_ids(node, options.nodes, tie_breaker.list) && !tie_breaker.list.empty();
}

struct QuorumKey {
    std::string_view name;
    std::string_view must_be;
    bool (*read)(const toml::node& node, Options& options);
};

constexpr std::string_view kFlag = "true or false";
constexpr std::string_view kCount = "a number from 0 to 1000000";
constexpr std::array<QuorumKey, 9> kQuorumKeys = {{
    {"votes", "a list with the votes of each node", read_votes},
    {"unlisted", "a list of node ids", read_unlisted},
    {"two_node", kFlag,
     [](const toml::node& node, Options& to) { return read_value(node, to.two_node); }},
    {"wait_for_all", kFlag, read_wait_for_all},
    {"last_man_standing_ms", kCount, read_window},
    {"auto_tie_breaker", "\"lowest\", \"highest\" or a list of node ids", read_tie_breaker},
    {"downscale_to", kCount,
     [](const toml::node& node, Options& to) { return read_value(node, to.quorum.downscale_to); }},
    {"expected_votes_tracking", kFlag,
     [](const toml::node& node, Options& to) { return read_value(node, to.quorum.tracks_votes); }},
    {"device_votes", kCount,
     [](const toml::node& node, Options& to) { return read_value(node, to.quorum.device_votes); }},
}};

// Replaces the drawn options. The error begins with its line.
std::optional<std::string> read_quorum(const toml::node& table, Options& options) {
    const auto line = [](const toml::node& node) {
        return std::to_string(node.source().begin.line) + ": ";
    };
    if (!table.is_table() || options.layer != Layer::kStack) {
        return line(table) + "quorum must be a table, and needs the layer \"stack\"";
    }
    options.votes = {};
    options.two_node = options.wait_for_all = false;
    options.quorum = {};
    for (const auto& [name, value] : *table.as_table()) {
        const auto* const key = std::ranges::find(kQuorumKeys, name.str(), &QuorumKey::name);
        if (key == kQuorumKeys.end()) {
            std::string known;
            for (const QuorumKey& each : kQuorumKeys) {
                known.append(known.empty() ? "" : ", ").append(each.name);
            }
            return line(value) + "unknown key quorum." + std::string(name.str()) +
                   "; known: " + known;
        }
        if (!key->read(value, options)) {
            return line(value) + "quorum." + std::string(key->name) + " must be " +
                   std::string(key->must_be);
        }
    }
    const auto error = quorum_options_error(options);
    return error ? std::optional(line(table) + *error) : std::nullopt;
}

std::string format_tie_breaker(const votequorum::TieBreaker& tie_breaker) {
    using Kind = votequorum::TieBreaker::Kind;
    if (tie_breaker.kind != Kind::kList) {
        return tie_breaker.kind == Kind::kLowest ? "\"lowest\"" : "\"highest\"";
    }
    std::string ids;
    for (const NodeId id : tie_breaker.list) {
        ids += (ids.empty() ? "" : ", ") + std::to_string(totem::raw(id));
    }
    return "[" + ids + "]";
}

std::string format_quorum(const Options& options) {
    const QuorumOptions& quorum = options.quorum;
    std::string out = "\n[quorum]\n";
    const auto add = [&out](bool given, const char* key, const std::string& value) {
        out += given ? key + (" = " + value) + "\n" : "";
    };
    std::string votes;
    bool uneven = false;
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        votes += (node == 0 ? "" : ", ") + std::to_string(options.votes.of(node));
        uneven = uneven || options.votes.of(node) != 1;
    }
    const auto window = quorum.last_man_standing.count();
    add(uneven, "votes", "[" + votes + "]");
    add(quorum.unlisted != 0, "unlisted", nodes_array(quorum.unlisted));
    add(options.two_node, "two_node", "true");
    add(options.wait_for_all || quorum.never_wait, "wait_for_all",
        options.wait_for_all ? "true" : "false");
    add(window != 0, "last_man_standing_ms", std::to_string(window));
    add(quorum.tie_breaker.on(), "auto_tie_breaker", format_tie_breaker(quorum.tie_breaker));
    add(quorum.downscale_to != 0, "downscale_to", std::to_string(quorum.downscale_to));
    add(quorum.tracks_votes, "expected_votes_tracking", "true");
    add(quorum.device_votes != 0, "device_votes", std::to_string(quorum.device_votes));
    return out;
}

// ---- networks -----------------------------------------------------------------------------------

Result<Networks, std::string> read_networks(const toml::table& table, const Options& options) {
    const auto count = table.contains("networks") ? table["networks"].value_or(std::uint32_t{0})
                                                  : default_networks(options.profile);
    if (const auto error = networks_error(options, count)) {
        return Unexpected{*error};
    }
    const std::string transport = table["transport"].value_or(std::string("udpu"));
    if (transport != "udp" && transport != "udpu") {
        return Unexpected{std::string("transport must be udp or udpu")};
    }
    const NodeMask everybody = all_nodes(options.nodes);
    const auto linked =
        count > 1 && !table.contains("link_layer") ? everybody : read_nodes(table, "link_layer");
    if (!linked || (*linked & ~everybody) != 0 || (count > 1 && *linked != everybody) ||
        (options.layer == Layer::kRing && *linked != 0)) {
        return Unexpected{
            std::string("link_layer must list node ids: all of them with several networks, none "
                        "with the layer ring")};
    }
    return Networks{count, transport == "udp", *linked};
}

}  // namespace

Result<Scenario, std::string> load_scenario(const std::string& path) {
    const toml::parse_result parsed = toml::parse_file(path);
    if (!parsed) {
        return Unexpected{path + ": " + std::string(parsed.error().description())};
    }
    const toml::table& table = parsed.table();
    const auto nodes = number<std::uint32_t>(table, "nodes", 5);
    const std::string profile = table["profile"].value_or(std::string("full"));
    const std::string layer = table["layer"].value_or(std::string("stack"));
    const auto length = number<std::int64_t>(table, "seconds", 60);
    if (nodes < 1 || nodes > kNodesMax || length < 10 || !profile_exists(profile) ||
        (layer != "ring" && layer != "stack")) {
        return Unexpected{path + ": nodes (1 to 32), seconds (10 or more), profile (" +
                          profile_names() + ") or layer (ring, stack) is wrong"};
    }
    Scenario scenario;
    scenario.options = draw_options(number<std::uint64_t>(table, "seed", 1), nodes, seconds{length},
                                    profile, layer == "ring" ? Layer::kRing : Layer::kStack);
    const auto networks = read_networks(table, scenario.options);
    if (!networks) {
        return Unexpected{path + ": " + networks.error()};
    }
    scenario.options.networks = *networks;
    if (const toml::node* const quorum = table.get("quorum")) {
        if (const auto error = read_quorum(*quorum, scenario.options)) {
            return Unexpected{path + ":" + *error};
        }
    }
    const auto* faults = table["fault"].as_array();
    if (faults == nullptr) {
        return scenario;
    }
    for (const auto& element : *faults) {
        const auto* fault_table = element.as_table();
        auto fault =
            read_fault(fault_table != nullptr ? *fault_table : toml::table{}, networks->count);
        if (!fault) {
            return Unexpected{path + ": " + fault.error()};
        }
        scenario.schedule.push_back(*fault);
    }
    return scenario;
}

std::string format_scenario(const Scenario& scenario) {
    const Options& options = scenario.options;
    std::string out = "seed = " + std::to_string(static_cast<std::int64_t>(options.seed)) +
                      "\nnodes = " + std::to_string(options.nodes) +
                      "\nseconds = " + std::to_string(options.duration / seconds{1}) +
                      "\nprofile = \"" + options.profile + "\"\nlayer = \"" +
                      (options.layer == Layer::kRing ? "ring" : "stack") + "\"\n";
    if (const Networks& networks = options.networks; networks.link_layer != 0) {
        out += "networks = " + std::to_string(networks.count) + "\ntransport = \"" +
               (networks.multicast ? "udp" : "udpu") +
               "\"\nlink_layer = " + nodes_array(networks.link_layer) + "\n";
    }
    if (options.layer == Layer::kStack) {
        out += format_quorum(options);
    }
    for (const Fault& fault : scenario.schedule) {
        out += "\n[[fault]]  # " + describe(fault) + "\nkind = \"" +
               std::string(to_string(fault.kind)) +
               "\"\nat_us = " + std::to_string(fault.at / microseconds{1}) +
               "\nlasts_us = " + std::to_string(fault.lasts / microseconds{1}) +
               "\nfrom = " + nodes_array(fault.from) + "\nto = " + nodes_array(fault.to) +
               "\nvalue = " + std::to_string(fault.value) +
               "\nextra = " + std::to_string(fault.extra) + "\n";
        if (fault.network) {
            out += "network = " + std::to_string(*fault.network) + "\n";
        }
    }
    return out;
}

}  // namespace sim
