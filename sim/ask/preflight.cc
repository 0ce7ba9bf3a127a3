#include "sim/ask/preflight.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <fstream>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <system_error>
#include <utility>

#include "sim/ask/setup.h"
#include "sim/ask/words.h"
#include "totem/config/encoding.h"
#include "totem/core/text.h"

namespace sim::ask {

namespace {

constexpr std::size_t kPreflightBytesMax = std::size_t{16} << 20U;
constexpr std::size_t kPreflightNetworksMax = 8;
constexpr double kRoundTripMaxMs = 60'000;

struct MeasuredPath {
    std::string from;
    std::string to;
    std::string address;  // of `to`
    std::uint32_t loss_ppm = 0;
    std::optional<Duration> one_way;  // absent unless both directions work
};

struct MeasuredNetwork {
    std::string subnet;
    std::vector<MeasuredPath> paths;
};

struct Measurement {
    std::vector<std::string> machines;
    std::vector<MeasuredNetwork> networks;
};

totem::Result<std::string> read_all(const std::string& path) {
    std::ifstream file;
    if (path != "-") {
        file.open(path, std::ios::binary);
    }
    std::istream& in = path == "-" ? std::cin : file;
    std::string text;
    for (std::array<char, 65536> block{}; in && text.size() <= kPreflightBytesMax;) {
        in.read(block.data(), block.size());
        text.append(block.data(), static_cast<std::size_t>(in.gcount()));
    }
    if (text.size() > kPreflightBytesMax) {
        return std::unexpected<std::string>{"is larger than 16 MiB"};
    }
    if (!in.eof()) {
        return std::unexpected{std::generic_category().message(errno)};
    }
    return text;
}

// Reads typed fields, and keeps the first complaint.
class FieldReader {
  public:
    using Value = nlohmann::json;

    const Value& list(const Value& object, const std::string& key) {
        const bool right = object.contains(key) && object[key].is_array() && !object[key].empty();
        return check(right, key + " must be a list that is not empty") ? object[key] : nothing_;
    }
    std::string text(const Value& object, const std::string& key) {
        const bool right = object.contains(key) && object[key].is_string();
        return check(right, key + " must be a string") ? object[key].get<std::string>() : "";
    }
    double number(const Value& object, const std::string& key, double most) {
        const bool right = object.contains(key) && object[key].is_number() && object[key] >= 0 &&
                           object[key] <= most;
        const std::string range = totem::text(" must be a number from 0 to {}", std::lround(most));
        return check(right, key + range) ? object[key].get<double>() : 0;
    }
    bool check(bool right, const std::string& complaint) {
        if (!right && !error) {
            error = place + complaint;
        }
        return right;
    }

    std::string place;
    std::optional<std::string> error;

  private:
    Value nothing_ = Value::array();
};

MeasuredPath read_path(FieldReader& reader, const nlohmann::json& json,
                       const std::vector<std::string>& machines) {
    MeasuredPath path;
    path.from = reader.text(json, "from");
    path.to = reader.text(json, "to");
    reader.check(std::ranges::count(machines, path.from) == 1 && path.from != path.to &&
                     std::ranges::count(machines, path.to) == 1,
                 "from and to must be two names that stand once in machines");
    path.address = json.contains("address") ? reader.text(json, "address") : "";
    const double percent = reader.number(json, "loss_percent", 100);
    path.loss_ppm = static_cast<std::uint32_t>(std::lround(percent * kAllLost / 100));
    if (!json.contains("round_trip_ms") || !json["round_trip_ms"].is_null()) {
        const double round_trip = reader.number(json, "round_trip_ms", kRoundTripMaxMs);
        path.one_way = std::chrono::microseconds{std::max(std::lround(round_trip * 500), 1L)};
    }
    return path;
}

MeasuredNetwork read_network(FieldReader& reader, const nlohmann::json& json,
                             const std::string& place, const std::vector<std::string>& machines) {
    reader.place = place;
    MeasuredNetwork network{reader.text(json, "subnet"), {}};
    for (const auto& path : reader.list(json, "paths")) {
        reader.place = totem::text("{}paths[{}].", place, network.paths.size());
        network.paths.push_back(read_path(reader, path, machines));
        if (reader.error) {
            break;
        }
    }
    return network;
}

totem::Result<Measurement> parse_measurement(const std::string& text) {
    nlohmann::json json;
    try {
        json = nlohmann::json::parse(text);
    } catch (const nlohmann::json::exception& error) {
        const std::string what = error.what();
        return std::unexpected{"is not the output of pvecm preflight --json:" +
                               what.substr(what.find(']') + 1, 200)};
    }
    FieldReader reader;
    Measurement measurement;
    for (const auto& name : reader.list(json, "machines")) {
        if (reader.check(name.is_string(), "machines must be a list of names")) {
            measurement.machines.push_back(name.get<std::string>());
        }
    }
    reader.check(measurement.machines.size() <= kExperimentNodesMax,
                 totem::text("machines must have at most {} names", kExperimentNodesMax));
    for (const auto& each : reader.list(json, "networks")) {
        const std::string place = totem::text("networks[{}].", measurement.networks.size());
        measurement.networks.push_back(read_network(reader, each, place, measurement.machines));
    }
    if (reader.error) {
        return std::unexpected{*reader.error};
    }
    return measurement;
}

Cluster cluster_of(const Measurement& measurement) {
    Cluster cluster = default_cluster(static_cast<std::uint32_t>(measurement.machines.size()));
    for (std::size_t node = 0; node < cluster.nodes.size(); ++node) {
        cluster.nodes[node].name = measurement.machines[node];
    }
    const std::size_t networks = std::min(measurement.networks.size(), kPreflightNetworksMax);
    for (std::size_t link = 1; link < networks; ++link) {
        cluster.networks.push_back(static_cast<std::uint8_t>(link));
    }
    return cluster;
}

// A node is a machine if it has its name, with or without a domain, or is named by its address.
void match_machine(const MeasuredPath& path, const Cluster& cluster,
                   std::map<std::string, std::uint32_t>& nodes) {
    const auto node = std::ranges::find_if(cluster.nodes, [&](const ClusterNode& each) {
        return each.name == path.to || each.name == path.address ||
               each.name.starts_with(path.to + '.') || path.to.starts_with(each.name + '.');
    });
    if (node != cluster.nodes.end()) {
        nodes.emplace(path.to, static_cast<std::uint32_t>(node - cluster.nodes.begin()));
    }
}

std::map<std::string, std::uint32_t> match_machines(const Measurement& measurement,
                                                    const Cluster& cluster) {
    std::map<std::string, std::uint32_t> nodes;
    for (const MeasuredNetwork& network : measurement.networks) {
        for (const MeasuredPath& path : network.paths) {
            match_machine(path, cluster, nodes);
        }
    }
    return nodes;
}

void add_measured_rules(const MeasuredNetwork& measured, std::uint32_t network,
                        const std::map<std::string, std::uint32_t>& nodes, Experiment& experiment) {
    // First a rule for the pairs that were not measured: they are like the worst that works.
    const std::size_t worst = experiment.links.size();
    experiment.links.push_back({.network = network});
    for (const MeasuredPath& path : measured.paths) {
        if (!nodes.contains(path.from) || !nodes.contains(path.to)) {
            continue;
        }
        if (LinkQuality& quality = experiment.links[worst].quality; path.one_way) {
            quality.latency = std::max(quality.latency, path.one_way);
            quality.loss_ppm = std::max(quality.loss_ppm.value_or(0), path.loss_ppm);
        }
        experiment.links.push_back(
            {.from = {nodes.at(path.from)},
             .to = {nodes.at(path.to)},
             .both_ways = false,
             .network = network,
             .quality = {.latency = path.one_way, .loss_ppm = path.loss_ppm}});
    }
}

totem::Result<void> check_reachable(const Experiment& experiment) {
    std::map<std::pair<std::uint32_t, std::uint32_t>, std::size_t> dead;  // on how many networks
    for (const LinkRule& rule : experiment.links) {
        if (!rule.from.empty() && rule.quality.loss_ppm == kAllLost &&
            ++dead[{rule.from[0], rule.to[0]}] == experiment.cluster.networks.size()) {
            return std::unexpected{
                "nothing arrives from " + experiment.cluster.nodes[rule.from[0]].name + " at " +
                experiment.cluster.nodes[rule.to[0]].name +
                ", and no timeout helps with that. Fix what pvecm preflight reports first"};
        }
    }
    return {};
}

totem::Result<void> apply_measurement(const Measurement& measurement, Experiment& experiment) {
    Cluster& cluster = experiment.cluster;
    const auto nodes = match_machines(measurement, cluster);
    std::set<std::uint32_t> measured;
    for (const auto& each : nodes) {
        measured.insert(each.second);
    }
    if (measured.size() < 2 || measured.size() < nodes.size()) {
        return std::unexpected{"its machines are " + listed(measurement.machines) +
                               ", but the nodes of the configuration are " +
                               names_of(cluster, cluster.everybody())};
    }
    if (const NodeList rest = all_but(cluster, {measured.begin(), measured.end()}); !rest.empty()) {
        cluster.notes.push_back("The preflight test did not include " + names_of(cluster, rest) +
                                "; the worst measured path stands for the missing ones.");
    }
    std::vector<std::string> used;
    for (std::uint32_t network = 0; network < cluster.networks.size(); ++network) {
        const MeasuredNetwork& source =
            measurement.networks[std::min<std::size_t>(network, measurement.networks.size() - 1)];
        add_measured_rules(source, network, nodes, experiment);
        used.push_back(totem::text("{} for network {}", source.subnet, cluster.networks[network]));
    }
    cluster.notes.push_back("The links are as measured on " + listed(used) + ".");
    return check_reachable(experiment);
}

}  // namespace

totem::Result<void> use_preflight(const std::string& path, bool make_cluster,
                                  Experiment& experiment) {
    const std::string place = (path == "-" ? "standard input" : path) + ": ";
    const auto text = read_all(path);
    if (!text) {
        return std::unexpected{place + text.error()};
    }
    const auto measurement = parse_measurement(totem::config::normalize_text(*text));
    if (!measurement) {
        return std::unexpected{place + measurement.error()};
    }
    if (make_cluster) {
        experiment.cluster = cluster_of(*measurement);
    }
    const auto applied = apply_measurement(*measurement, experiment);
    return applied ? applied : std::unexpected{place + applied.error()};
}

}  // namespace sim::ask
