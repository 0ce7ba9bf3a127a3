#include "sim/scenario.h"

#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): what the library asks
#define TOML_EXCEPTIONS 0
#include <toml++/toml.h>

#include "sim/network_faults.h"

namespace sim {

namespace {

using std::chrono::microseconds;
using std::chrono::seconds;
using totem::Result;
using totem::Unexpected;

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
    return fault;
}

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
