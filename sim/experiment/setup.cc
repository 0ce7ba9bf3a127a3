#include "sim/experiment/setup.h"

#include <algorithm>
#include <chrono>

#include "sim/model/knet_options.h"
#include "sim/model/random.h"
#include "sim/network/packet_network.h"
#include "sim/trace/file_record.h"
#include "totem/client/group_client.h"
#include "totem/config/knet.h"
#include "totem/config/knet_core.h"
#include "totem/config/networks.h"
#include "totem/config/quorum_check.h"
#include "totem/core/codec.h"

namespace sim {

namespace {

// totemd asks for 8 MiB, and Linux doubles that.
constexpr std::size_t kTotemdSocketBytes = std::size_t{16} << 20U;

Duration whole_milliseconds(Duration duration) {
    return std::chrono::floor<std::chrono::milliseconds>(duration);
}

votequorum::TieBreaker tie_breaker_of(const Cluster& cluster) {
    const auto given = totem::config::effective_tie_breaker(cluster.as_config());
    votequorum::TieBreaker tie_breaker{static_cast<votequorum::TieBreaker::Kind>(given.kind)};
    for (const NodeId id : given.nodes) {
        // An id that is no node's gets the position behind the last, and so stays no node's.
        const auto found = std::ranges::find(cluster.nodes, totem::raw(id), &ClusterNode::id);
        tie_breaker.list.push_back(
            id_of(static_cast<std::uint32_t>(found - cluster.nodes.begin())));
    }
    return tie_breaker;
}

ArbiterOptions arbiter_of(const Cluster& cluster) {
    using Kind = votequorum::TieBreaker::Kind;
    const DeviceNet& given = cluster.device;
    ArbiterOptions arbiter{
        .needs_half = given.ffsplit, .keeps_active = given.keeps_active, .real_times = true};
    if (given.tie_breaker != "lowest") {
        arbiter.tie_breaker.kind = given.tie_breaker == "highest" ? Kind::kHighest : Kind::kList;
    }
    for (const std::uint32_t node : cluster.everybody()) {
        if (std::to_string(cluster.nodes[node].id) == given.tie_breaker) {
            arbiter.tie_breaker.list = {id_of(node)};
        }
    }
    return arbiter;
}

void set_quorum(const Experiment& experiment, Options& options) {
    using std::chrono::milliseconds;
    const Cluster& cluster = experiment.cluster;
    const totem::config::QuorumConfig& given = cluster.quorum;
    QuorumOptions& quorum = options.quorum;
    for (std::uint32_t node = 0; node < options.nodes; ++node) {
        options.votes.give(node, cluster.nodes[node].votes);
    }
    for (const Incident& incident : experiment.timeline) {
        quorum.unlisted |=
            incident.kind == Incident::Kind::kAddNode ? mask_of_nodes(incident.nodes) : 0;
    }
    options.two_node = given.two_node;
    options.wait_for_all = totem::config::effective_wait_for_all(given);
    quorum.never_wait = !options.wait_for_all;
    quorum.last_man_standing =
        milliseconds{given.last_man_standing ? given.last_man_standing_window : 0};
    quorum.tie_breaker = tie_breaker_of(cluster);
    quorum.expected_votes = given.expected_votes.value_or(0);
    quorum.downscale_to =
        given.allow_downscale ? given.expected_votes.value_or(options.votes_of_all()) : 0;
    quorum.tracks_votes = given.expected_votes_tracking;
    if (!given.device.model.empty()) {
        quorum.device_votes = cluster.device_votes();
        quorum.device_timeout = milliseconds{given.device.timeout};
        quorum.device_sync_timeout = milliseconds{given.device.sync_timeout};
        quorum.arbiter = arbiter_of(cluster);
    }
}

// `bottleneck` names the rule and its direction.
void apply_quality(const LinkQuality& quality, std::uint64_t bottleneck, LinkModel::Path& path) {
    path.latency = quality.latency.value_or(path.latency);
    path.jitter = quality.jitter.value_or(path.jitter);
    path.loss_ppm = quality.loss_ppm.value_or(path.loss_ppm);
    if (quality.bandwidth) {
        path.bandwidth = *quality.bandwidth;
        path.bottleneck = bottleneck;
    }
}

void apply_rule(const Cluster& cluster, const LinkRule& rule, std::uint64_t name,
                PerDirection<LinkModel::Path>& paths) {
    const NodeList senders = rule.from.empty() ? cluster.everybody() : rule.from;
    const NodeList receivers = rule.to.empty() ? cluster.everybody() : rule.to;
    // Within one set of nodes there is a switch, not a line: each sender has the whole bandwidth.
    const bool switched = senders == receivers;
    const std::uint32_t network = rule.network.value_or(0);
    const auto apply = [&](const NodeList& ends, std::uint32_t from, std::uint64_t shared) {
        for (const std::uint32_t to : ends) {
            apply_quality(rule.quality, shared, paths[{network, from, to}]);
        }
    };
    const std::uint64_t line = combine(name, network);
    for (const std::uint32_t from : senders) {
        apply(receivers, from, combine(line, switched ? from : 0));
    }
    if (rule.both_ways && !switched) {
        for (const std::uint32_t from : receivers) {
            apply(senders, from, ~line);
        }
    }
}

std::vector<FaultKind> link_faults(const Incident& incident, const fault::Paths& paths) {
    using Kind = Incident::Kind;
    if (incident.kind == Kind::kFlap) {
        return {fault::Flap{paths, whole_milliseconds(incident.period)}};
    }
    const auto on = [&incident](const fault::Paths& way) -> FaultKind {
        if (incident.kind == Kind::kMtu) {
            return fault::Mtu{way, incident.number};
        }
        return incident.kind == Kind::kNoMulticast ? FaultKind{fault::NoMulticast{way}}
                                                   : fault::Cut{way};
    };
    std::vector faults{on(paths)};
    if (incident.both_ways) {
        faults.push_back(on({paths.to, paths.from, paths.network}));
    }
    return faults;
}

// Each side and the rest, as cuts from it to all others.
std::vector<FaultKind> partition_faults(const Incident& incident, NodeMask everybody) {
    std::vector<FaultKind> faults;
    NodeMask rest = everybody;
    const auto cut_off = [&](NodeMask side) {
        faults.emplace_back(fault::Cut{{side, everybody & ~side, incident.network}});
    };
    for (const NodeList& side : incident.sides) {
        cut_off(mask_of_nodes(side));
        rest &= ~mask_of_nodes(side);
    }
    cut_off(rest);
    return faults;
}

FaultKind node_fault(const Incident& incident, NodeMask nodes) {
    using Kind = Incident::Kind;
    switch (incident.kind) {
        case Kind::kInterfaceDown:
            return fault::InterfaceDown{nodes, incident.network};
        case Kind::kPowerOff:
            return fault::Crash{nodes, DiskFate::kPowerCut};
        case Kind::kKill:
            return fault::Crash{nodes};
        case Kind::kStop:
            return fault::Leave{nodes};
        case Kind::kKillCfsd:
            return fault::ClientCrash{nodes, kCfsd};
        case Kind::kFreeze:
            return fault::HostPause{nodes};
        case Kind::kHang:
            return fault::Pause{nodes};
        case Kind::kHangCfsd:
            return fault::ClientPause{nodes, kCfsd};
        case Kind::kSlowDisk:
            return fault::SlowDisk{nodes, whole_milliseconds(incident.period)};
        case Kind::kDiskFull:
            return fault::DiskFull{nodes};
        case Kind::kDeviceDown:
            return fault::ArbiterCrash{};
        case Kind::kDeviceCut:
            return fault::DeviceCut{nodes};
        case Kind::kExpectedVotes:
            return fault::Expect{nodes, incident.number};
        case Kind::kAddNode:
            return fault::AddNode{nodes};
        default:
            TOTEM_CHECK(incident.kind == Kind::kRemoveNode);
            return fault::RemoveNode{nodes};
    }
}

void set_knet(const Cluster& cluster, Options& options) {
    namespace config = totem::config;
    const config::KnetConfig& given = cluster.totem.knet;
    const config::ClusterConfig file = cluster.as_config();
    totem::knet::Config knet = config::knet_core_config(given);
    if (cluster.totem.secauth) {  // a scenario may have switched it on
        knet.protection = given.crypto_hash == "none"
                              ? config::knet_protection("aes256", "sha256")
                              : config::knet_protection(given.crypto_cipher, given.crypto_hash);
    }
    for (const std::uint8_t number : cluster.networks) {
        const config::InterfaceConfig* section = config::find_interface(file, number);
        knet.links.push_back(config::knet_core_link(
            static_cast<totem::LinkId>(knet.links.size()),
            config::effective_knet_link(
                section != nullptr ? section->knet : config::KnetLinkConfig{},
                cluster.timers().token)));
    }
    options.sealed = false;
    options.ring.frame_data_max =
        config::knet_frame_max(cluster.totem.netmtu, cluster.timers().detection) -
        2 * totem::kDataHeaderBytes;
    run_on_knet(options, std::move(knet));
}

}  // namespace

NodeMask mask_of_nodes(const NodeList& nodes) {
    NodeMask mask = 0;
    for (const std::uint32_t node : nodes) {
        mask |= mask_of(node);
    }
    return mask;
}

NodeMask mask_or_all(const NodeList& nodes, std::size_t count) {
    return nodes.empty() ? all_nodes(static_cast<std::uint32_t>(count)) : mask_of_nodes(nodes);
}

NodeList nodes_of_mask(NodeMask mask) {
    NodeList nodes;
    for (std::uint32_t node = 0; mask != 0; ++node, mask >>= 1U) {
        if ((mask & 1U) != 0) {
            nodes.push_back(node);
        }
    }
    return nodes;
}

Options world_options(const Experiment& experiment) {
    const Cluster& cluster = experiment.cluster;
    Options options;
    options.seed = experiment.seed;
    options.nodes = static_cast<std::uint32_t>(cluster.nodes.size());
    options.profile = "calm";
    totem::config::apply_timers(cluster.timers(), options.ring);
    options.ring.frame_data_max =
        cluster.totem.netmtu - kPacketHeaderBytes - 2 * totem::kDataHeaderBytes;
    options.sealed = cluster.totem.secauth;
    options.networks = {static_cast<std::uint32_t>(cluster.networks.size()),
                        cluster.totem.transport == totem::config::Transport::kUdp,
                        all_nodes(options.nodes) & ~mask_of_nodes(cluster.corosync),
                        std::chrono::milliseconds{cluster.timers().detection}};
    for (const totem::config::InterfaceConfig& interface : cluster.totem.interfaces) {
        const auto at = std::ranges::find(cluster.networks, interface.number);
        if (at != cluster.networks.end()) {
            options.networks.priorities.at(
                static_cast<std::size_t>(at - cluster.networks.begin())) =
                static_cast<std::uint8_t>(interface.knet.priority);
        }
    }
    if (cluster.totem.transport == Transport::kKnet) {
        set_knet(cluster, options);
    }
    options.service = experiment.hardware.processing;
    options.load.safe_per_mille = experiment.workload.safe ? 1000 : 0;
    options.files.on = experiment.workload.files && !cluster.pmxcfs;
    options.files.follows_quorum = experiment.follows_quorum();
    options.files.disk_wait = experiment.cluster.files_disk_wait;
    options.files.callers = 0;
    options.files.disk_latency = experiment.hardware.disk;
    options.clients = experiment.workload.files ? kCfsd + 1 : 1;
    options.host = {.socket_bytes = kTotemdSocketBytes,
                    .reconnect = totem::client::GroupClientOptions{}.reconnect,
                    .judges_frames = false,
                    .chooses_sides = false,
                    .pmxcfs = cluster.pmxcfs,
                    .slow_disks_vary = false,
                    .libknet_tick = std::chrono::milliseconds{200}};
    set_quorum(experiment, options);
    return options;
}

PerDirection<LinkModel::Path> paths_of(const Cluster& cluster, const std::vector<LinkRule>& rules) {
    const auto networks = static_cast<std::uint32_t>(cluster.networks.size());
    const auto nodes = static_cast<std::uint32_t>(cluster.nodes.size());
    PerDirection<LinkModel::Path> paths(networks, nodes);
    for (const Direction direction : all_directions(networks, nodes)) {
        paths[direction].latency = kLanLatency;
    }
    for (std::size_t index = 0; index < rules.size(); ++index) {
        LinkRule rule = rules[index];
        for (std::uint32_t network = 0; network < networks; ++network) {
            rule.network = rules[index].network.value_or(network);
            apply_rule(cluster, rule, index, paths);
        }
    }
    return paths;
}

Schedule faults_of(const Incident& incident, const Experiment& experiment) {
    using Kind = Incident::Kind;
    const std::size_t nodes = experiment.cluster.nodes.size();
    const Duration beyond = experiment.length - incident.at + std::chrono::milliseconds{1};
    const Duration lasts =
        is_command(incident.kind) ? beyond : std::min(incident.lasts.value_or(beyond), beyond);
    const NodeMask from = mask_or_all(incident.nodes, nodes);
    std::vector<FaultKind> kinds;
    if (incident.kind == Kind::kPartition) {
        kinds = partition_faults(incident, mask_or_all({}, nodes));
    } else if (incident.kind <= Kind::kNetworkDown) {
        kinds = link_faults(incident, {from, mask_or_all(incident.to, nodes), incident.network});
    } else {
        kinds = {node_fault(incident, from)};
    }
    Schedule faults;
    for (const FaultKind& kind : kinds) {
        faults.push_back({incident.at, lasts, kind});
    }
    return expand_flaps(faults);
}

}  // namespace sim
