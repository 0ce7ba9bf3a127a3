#include "totemd/link_config.h"

#include <netinet/ip.h>
#include <sys/resource.h>

#include "totem/config/knet_core.h"
#include "totem/core/codec.h"
#include "totem/link/on_knet.h"

namespace totem::daemon {

namespace {

net::LinkConfig link_config(const config::ResolvedConfig& resolved, std::size_t index) {
    const config::ResolvedLink& network = resolved.links.at(index);
    net::LinkConfig link;
    link.link = network.number;
    link.transport = resolved.transport == config::Transport::kUdp ? net::Transport::kUdp
                                                                   : net::Transport::kUdpu;
    link.self = resolved.self;
    link.local = network.local;
    link.port = network.port;
    for (const config::ResolvedNode& node : resolved.nodes) {
        link.peers.push_back({node.id, node.addresses.at(index)});
    }
    link.block_unlisted_ips = resolved.block_unlisted_ips;
    link.downcheck = std::chrono::milliseconds(resolved.timers.downcheck);
    link.on_thread_start = [] { process::become_helper("totemd-link"); };
    if (network.multicast) {
        link.group = *network.multicast;
    }
    link.broadcast = network.broadcast;
    link.ttl = network.ttl;
    // libknet asks for low delay, on IPv4 only.
    const bool low_delay = resolved.transport == config::Transport::kKnet && network.local.is_v4();
    link.dscp = resolved.dscp == 0 && low_delay ? IPTOS_LOWDELAY >> 2U : resolved.dscp;
    return link;
}

std::vector<link::Network> udp_networks(const config::ResolvedConfig& resolved,
                                        const net::Networks& networks) {
    constexpr std::size_t kHeadersV4 = 28;
    constexpr std::size_t kHeadersV6 = 48;
    std::vector<link::Network> all;
    for (const config::ResolvedLink& network : resolved.links) {
        const std::size_t headers = network.local.is_v4() ? kHeadersV4 : kHeadersV6;
        all.push_back({.id = network.number,
                       .up = networks.find(network.number)->up(),
                       .overhead = headers + (resolved.secauth ? net::kSealBytes : 0),
                       .priority = static_cast<std::uint8_t>(network.knet.priority)});
    }
    return all;
}

}  // namespace

std::vector<net::LinkConfig> link_configs(const config::ResolvedConfig& resolved) {
    std::vector<net::LinkConfig> links;
    for (std::size_t index = 0; index < resolved.links.size(); ++index) {
        links.push_back(link_config(resolved, index));
    }
    return links;
}

knet::Config knet_config(const Configuration& configuration) {
    const config::ResolvedConfig& resolved = configuration.resolved;
    knet::Config core = config::knet_core_config(configuration.cluster.totem.knet);
    core.self = resolved.self;
    core.nodes = node_ids(resolved);
    for (const config::ResolvedLink& link : resolved.links) {
        core.links.push_back(config::knet_core_link(link.number, link.knet));
        core.links.back().ipv6 = !link.local.is_v4();
    }
    return core;
}

link::Config link_layer_config(const Configuration& configuration, const net::Networks& networks,
                               const knet::Protection& protection) {
    const config::ResolvedConfig& resolved = configuration.resolved;
    link::Config layer = layer_timers(configuration);
    layer.self = resolved.self;
    layer.networks = udp_networks(resolved, networks);
    if (configuration.knet()) {
        knet::Config below = knet_config(configuration);
        below.protection = protection;
        link::run_on_knet(layer, below);
    }
    layer.nodes = node_ids(resolved);
    layer.multicast = resolved.transport == config::Transport::kUdp;
    layer.frame_max = resolved.ring.frame_data_max + 2 * kDataHeaderBytes;
    net::system_random().fill(std::as_writable_bytes(std::span(&layer.incarnation, 1)));
    layer.incarnation |= 1U;
    return layer;
}

link::Config layer_timers(const Configuration& configuration) {
    link::Config layer;
    layer.token = configuration.resolved.ring.token;
    layer.detection = std::chrono::milliseconds(configuration.resolved.timers.detection);
    layer.detection_explicit = configuration.cluster.find("totem.fast_exclusion") != nullptr;
    return layer;
}

std::vector<NodeId> node_ids(const config::ResolvedConfig& resolved) {
    std::vector<NodeId> ids;
    for (const config::ResolvedNode& node : resolved.nodes) {
        ids.push_back(node.id);
    }
    return ids;
}

process::Scheduling scheduling_of(const config::ClusterConfig& cluster) {
    const config::SystemConfig& system = cluster.system;
    process::Scheduling wish;
    wish.realtime = system.sched_rr;
    wish.least = system.priority_min;
    // To corosync the number is always a nice value, so a negative one asks for a high priority.
    wish.priority = system.priority > 0 ? system.priority : std::nullopt;
    if (cluster.find("system.priority") != nullptr) {
        wish.nice = system.priority.value_or(system.priority_min ? PRIO_MAX : PRIO_MIN);
    }
    return wish;
}

}  // namespace totem::daemon
