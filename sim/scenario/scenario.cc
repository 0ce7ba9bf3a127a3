#include "sim/scenario/scenario.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "cfs/core/backlog/disk_wait.h"
#include "sim/model/knet_options.h"
#include "sim/model/network_faults.h"
#include "sim/model/profile.h"
#include "sim/model/quorum_rules.h"
#include "sim/model/timers.h"
#include "sim/scenario/seed_file_faults.h"
#include "sim/scenario/toml_table.h"
#include "sim/trace/record.h"
#include "totem/core/text.h"

namespace sim {

namespace {

using fault::nodes_array;
using std::chrono::seconds;
using totem::Result;

// So that no sum of votes wraps.
constexpr std::uint32_t kQuorumValueMax = 1'000'000;

// ---- the table [quorum] -------------------------------------------------------------------------

bool read_value(const TomlValue& node, bool& out) {
    out = node.integer != 0;
    return node.type == TomlValue::Type::kBoolean;
}

bool read_value(const TomlValue& node, std::uint32_t& out) {
    out = static_cast<std::uint32_t>(node.integer);
    return node.type == TomlValue::Type::kInteger && node.integer >= 0 &&
           node.integer <= kQuorumValueMax;
}

bool read_value(const TomlValue& node, std::vector<std::uint32_t>& out) {
    return node.type == TomlValue::Type::kArray &&
           std::ranges::all_of(node.items, [&out](const TomlValue& each) {
               return read_value(each, out.emplace_back());
           });
}

bool read_ids(const TomlValue& node, std::uint32_t nodes, std::vector<NodeId>& out) {
    std::vector<std::uint32_t> ids;
    const bool numbers = read_value(node, ids);
    for (const std::uint32_t id : ids) {
        out.push_back(NodeId{id});
    }
    return numbers &&
           std::ranges::all_of(ids, [nodes](std::uint32_t id) { return id >= 1 && id <= nodes; });
}

bool read_votes(const TomlValue& node, Options& options) {
    std::vector<std::uint32_t> votes;
    if (!read_value(node, votes) || votes.size() != options.nodes) {
        return false;
    }
    for (std::uint32_t index = 0; index < options.nodes; ++index) {
        options.votes.give(index, votes[index]);
    }
    return true;
}

bool read_unlisted(const TomlValue& node, Options& options) {
    std::vector<NodeId> ids;
    const bool read = read_ids(node, options.nodes, ids);
    options.quorum.unlisted = mask_of_ids(ids);
    return read;
}

bool read_wait_for_all(const TomlValue& node, Options& options) {
    const bool read = read_value(node, options.wait_for_all);
    options.quorum.never_wait = !options.wait_for_all;
    return read;
}

bool read_window(const TomlValue& node, Options& options) {
    std::uint32_t window = 0;
    const bool read = read_value(node, window);
    options.quorum.last_man_standing = std::chrono::milliseconds{window};
    return read;
}

bool read_tie_breaker(const TomlValue& node, Options& options) {
    using Kind = votequorum::TieBreaker::Kind;
    votequorum::TieBreaker& tie_breaker = options.quorum.tie_breaker;
    const std::string& name = node.text;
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
    bool (*read)(const TomlValue& node, Options& options);
};

constexpr std::string_view kFlag = "true or false";
constexpr std::string_view kCount = "a number from 0 to 1000000";
constexpr std::array<QuorumKey, 11> kQuorumKeys = {{
    {"votes", "a list with the votes of each node", read_votes},
    {"unlisted", "a list of node ids", read_unlisted},
    {"expected_votes", kCount,
     [](const TomlValue& node, Options& to) { return read_value(node, to.quorum.expected_votes); }},
    {"two_node", kFlag,
     [](const TomlValue& node, Options& to) { return read_value(node, to.two_node); }},
    {"wait_for_all", kFlag, read_wait_for_all},
    {"last_man_standing_ms", kCount, read_window},
    {"auto_tie_breaker", "\"lowest\", \"highest\" or a list of node ids", read_tie_breaker},
    {"downscale_to", kCount,
     [](const TomlValue& node, Options& to) { return read_value(node, to.quorum.downscale_to); }},
    {"expected_votes_tracking", kFlag,
     [](const TomlValue& node, Options& to) { return read_value(node, to.quorum.tracks_votes); }},
    {"device_votes", kCount,
     [](const TomlValue& node, Options& to) { return read_value(node, to.quorum.device_votes); }},
    {"device_upkeep", kFlag,
     [](const TomlValue& node, Options& to) { return read_value(node, to.quorum.device_upkeep); }},
}};

// Replaces the drawn options.
void read_quorum(const TomlTable& table, Options& options) {
    if (options.layer != Layer::kStack) {
        table.fail("quorum needs the layer \"stack\"");
    }
    options.votes = {};
    options.two_node = options.wait_for_all = false;
    options.quorum = {};
    options.quorum.device_upkeep = false;
    const std::string known = totem::joined(kQuorumKeys, ", ", &QuorumKey::name);
    table.allow(known);
    for (const QuorumKey& key : kQuorumKeys) {
        const TomlValue* const value = table.find(key.name);
        if (value != nullptr && !key.read(*value, options)) {
            table.file().fail(value->line, "quorum." + std::string(key.name) + " must be " +
                                               std::string(key.must_be));
        }
    }
    if (options.quorum.expected_votes != 0 && !runs_config(options)) {
        table.fail("expected_votes", "needs a profile such as \"config\"");
    }
    if (const auto checked = check_quorum_options(options); !checked) {
        table.fail(checked.error());
    }
}

std::string format_tie_breaker(const votequorum::TieBreaker& tie_breaker) {
    using Kind = votequorum::TieBreaker::Kind;
    if (tie_breaker.kind != Kind::kList) {
        return tie_breaker.kind == Kind::kLowest ? "\"lowest\"" : "\"highest\"";
    }
    return "[" + totem::joined(tie_breaker.list, ", ", [](NodeId id) { return totem::raw(id); }) +
           "]";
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
        votes += totem::text("{}{}", node == 0 ? "" : ", ", options.votes.of(node));
        uneven = uneven || options.votes.of(node) != 1;
    }
    const auto window = quorum.last_man_standing.count();
    add(uneven, "votes", "[" + votes + "]");
    add(quorum.unlisted != 0, "unlisted", nodes_array(quorum.unlisted));
    add(quorum.expected_votes != 0, "expected_votes", std::to_string(quorum.expected_votes));
    add(options.two_node, "two_node", "true");
    add(options.wait_for_all || quorum.never_wait, "wait_for_all",
        options.wait_for_all ? "true" : "false");
    add(window != 0, "last_man_standing_ms", std::to_string(window));
    add(quorum.tie_breaker.on(), "auto_tie_breaker", format_tie_breaker(quorum.tie_breaker));
    add(quorum.downscale_to != 0, "downscale_to", std::to_string(quorum.downscale_to));
    add(quorum.tracks_votes, "expected_votes_tracking", "true");
    add(quorum.device_votes != 0, "device_votes", std::to_string(quorum.device_votes));
    add(quorum.device_upkeep && quorum.device_votes == 1 && runs_config(options), "device_upkeep",
        "true");
    return out;
}

// ---- networks -----------------------------------------------------------------------------------

void read_priorities(const TomlTable& table, Networks& networks) {
    const TomlValue* const value = table.find("priorities");
    std::vector<std::uint32_t> list;
    if (value != nullptr &&
        (!read_value(*value, list) || list.size() != networks.count ||
         std::ranges::any_of(list, [](std::uint32_t one) { return one < 1 || one > UINT8_MAX; }))) {
        table.fail("priorities", "must list a number from 1 to 255 for each network");
        return;
    }
    for (std::size_t network = 0; network < list.size(); ++network) {
        networks.priorities.at(network) = static_cast<std::uint8_t>(list[network]);
    }
}

std::string format_priorities(const Networks& networks) {
    const std::string list = totem::joined(networks.priorities | std::views::take(networks.count));
    return networks.priorities == Networks{}.priorities ? "" : "priorities = [" + list + "]\n";
}

Networks read_networks(const TomlTable& table, const Options& options) {
    const std::uint32_t count =
        table.count("networks", 1, kNetworksMax).value_or(default_networks(options.profile));
    if (const auto checked = check_networks(options, count); !checked) {
        table.fail("networks", checked.error());
    }
    const NodeMask everybody = all_nodes(options.nodes);
    const NodeMask linked = count > 1 && !table.has("link_layer")
                                ? everybody
                                : read_nodes(table, "link_layer", options.nodes);
    const auto transport = table.choice("transport", "udp, udpu, knet");
    if ((count > 1 && linked != everybody && transport != "knet") ||
        (options.layer == Layer::kRing && linked != 0)) {
        table.fail(
            "link_layer",
            "must list all nodes on several networks of udp or udpu, and none with the layer ring");
    }
    const auto token = static_cast<std::uint32_t>(options.ring.token.count());
    // The token timeout changes with the seed, and totemd's detection time never exceeds it.
    const std::uint32_t detection =
        std::min(table.count("fast_exclusion_ms", 0, kQuorumValueMax).value_or(0), token);
    return {count, transport == "udp", linked, std::chrono::milliseconds{detection}};
}

void read_knet(const TomlTable& table, Options& options) {
    using Mode = totem::knet::LinkMode;
    const auto name = table.choice("link_mode", "passive, active, rr");
    if (table.choice("transport", "udp, udpu, knet") != "knet") {
        if (name) {
            table.fail("link_mode", "needs transport = \"knet\"");
        }
    } else if (!can_run_knet(options)) {
        table.fail("transport", "knet needs the layer \"stack\", and a profile without our seal");
    } else {
        const Mode other = name == "rr" ? Mode::kRoundRobin : Mode::kPassive;
        run_seed_on_knet(options, name == "active" ? Mode::kActive : other);
    }
}

OneWayCuts read_lasting_cuts(const TomlTable& file, const Options& options) {
    OneWayCuts cuts;
    for (const TomlTable& table : file.tables("lasting_cut")) {
        table.allow("from, to");
        if (options.networks.link_layer != all_nodes(options.nodes)) {
            table.fail("a lasting cut needs all nodes in link_layer");
        }
        cuts.push_back({.from = read_nodes(table, "from", options.nodes),
                        .to = read_nodes(table, "to", options.nodes)});
    }
    return cuts;
}

}  // namespace

Result<Scenario> load_scenario(const std::string& path, std::optional<std::uint64_t> seed) {
    using Limits = std::numeric_limits<std::int64_t>;
    TomlFile file(path);
    const TomlTable table = file.root();
    for (const std::string_view key : {"token", "totem", "link", "workload", "expect", "length"}) {
        if (table.has(key)) {
            table.fail(key,
                       "a seed file draws timers, links and load from its seed; to set them, "
                       "write a scenario with length, [totem] and [[link]] (man totem-sim)");
        }
    }
    table.allow(
        "seed, nodes, seconds, profile, layer, networks, transport, link_layer, fast_exclusion_ms, "
        "priorities, link_mode, quorum, lasting_cut, fault, timers, files_follow_quorum, "
        "files_disk_wait");
    const auto own_seed = table.integer("seed", Limits::min(), Limits::max()).value_or(1);
    const std::uint32_t nodes = table.count("nodes", 1, kNodesMax).value_or(5);
    const seconds length{table.integer("seconds", kSecondsLeast, seconds_max(nodes)).value_or(60)};
    const std::string profile = table.choice("profile", profile_names()).value_or("full");
    const Layer layer =
        table.choice("layer", "ring, stack") == "ring" ? Layer::kRing : Layer::kStack;
    Scenario scenario;
    scenario.options = draw_options(seed.value_or(static_cast<std::uint64_t>(own_seed)), nodes,
                                    length, profile, layer);
    const auto timers = timers_named(table.choice("timers", "shipped, short, legacy").value_or(""));
    set_timers(scenario.options, timers.value_or(Timers::kLegacy));
    bool& follows = scenario.options.files.follows_quorum = false;
    if (const TomlValue* value = table.find("files_follow_quorum");
        value != nullptr && !read_value(*value, follows)) {
        table.fail("files_follow_quorum", "must be true or false");
    }
    const auto disk_wait = table.count("files_disk_wait", 0, UINT32_MAX);
    scenario.options.files.disk_wait =
        disk_wait ? std::chrono::milliseconds{*disk_wait} : FileLoad::kDiskWaitLong;
    scenario.options.networks = read_networks(table, scenario.options);
    read_priorities(table, scenario.options.networks);
    read_knet(table, scenario.options);
    scenario.options.lasting_cuts = read_lasting_cuts(table, scenario.options);
    scenario.options.quorum.device_upkeep = false;  // as in the files of 0.10.0
    if (const auto quorum = table.table("quorum")) {
        read_quorum(*quorum, scenario.options);
    }
    for (const TomlTable& fault : table.tables("fault")) {
        // The quorum profiles may use fewer nodes than the file's number.
        scenario.schedule.push_back(read_fault(fault, nodes, scenario.options));
    }
    if (file.error()) {
        return std::unexpected{*file.error()};
    }
    return scenario;
}

Result<void> check_not_empty(const std::string& path) {
    TomlFile file(path);
    if (file.error() || !file.root().entries().empty()) {
        return {};
    }
    return std::unexpected{
        path +
        ": the file describes no run; a scenario begins with lines like nodes = 3 and length = "
        "\"60s\" (man totem-sim)"};
}

std::string format_scenario(const Scenario& scenario) {
    const Options& options = scenario.options;
    std::string out = totem::text(
        "seed = {}\n"
        "nodes = {}\n"
        "seconds = {}\n"
        "profile = \"{}\"\n"
        "layer = \"{}\"\n",
        static_cast<std::int64_t>(options.seed), options.nodes,
        (options.duration - options.overtime) / seconds{1}, options.profile,
        options.layer == Layer::kRing ? "ring" : "stack");
    if (options.timers != Timers::kLegacy) {
        out += "timers = \"" + std::string(timers_name(options.timers)) + "\"\n";
    }
    if (const auto wait =
            cfs::configured_disk_wait(options.files.follows_quorum, options.files.disk_wait)) {
        out += totem::text("files_follow_quorum = true\nfiles_disk_wait = {}\n",
                           *wait / std::chrono::milliseconds{1});
    }
    if (const Networks& networks = options.networks; networks.link_layer != 0 || networks.knet) {
        out += totem::text(
            "networks = {}\n"
            "transport = \"{}\"\n"
            "link_layer = {}\n"
            "fast_exclusion_ms = {}\n"
            "{}",
            networks.count, to_string(transport_of(networks)), nodes_array(networks.link_layer),
            networks.detection.count(), format_priorities(networks));
        if (networks.knet) {
            out += "link_mode = \"" + std::string(link_mode_name(networks.knet->mode)) + "\"\n";
        }
    }
    if (options.layer == Layer::kStack) {
        out += format_quorum(options);
    }
    for (const OneWayCut& cut : options.lasting_cuts) {
        out += "\n[[lasting_cut]]\nfrom = " + nodes_array(cut.from) +
               "\nto = " + nodes_array(cut.to) + "\n";
    }
    for (const Fault& fault : scenario.schedule) {
        out += "\n[[fault]]  # " + explain(fault) + "\n" + describe(fault);
    }
    return out;
}

}  // namespace sim
