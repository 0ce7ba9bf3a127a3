#include "totem/net/knet_links.h"

#include <algorithm>

#include "totem/net/udp_socket.h"

extern "C" {
#include <libknet.h>
}

namespace totem::net {

namespace {

knet_node_id_t host_id(NodeId node) { return static_cast<knet_node_id_t>(raw(node)); }

std::uint8_t link_id(LinkId link) { return static_cast<std::uint8_t>(link); }

template <typename Number>
KnetCounter counter(std::string_view name, Number value) {
    return {name, value, sizeof value};
}

std::vector<KnetCounter> link_counters(const knet_link_status& status) {
    const knet_link_stats& all = status.stats;
    return {
        counter("enabled", status.enabled),
        counter("connected", status.connected),
        counter("mtu", status.mtu),
        counter("rx_data_packets", all.rx_data_packets),
        counter("tx_data_packets", all.tx_data_packets),
        counter("rx_data_bytes", all.rx_data_bytes),
        counter("tx_data_bytes", all.tx_data_bytes),
        counter("rx_ping_packets", all.rx_ping_packets),
        counter("tx_ping_packets", all.tx_ping_packets),
        counter("rx_ping_bytes", all.rx_ping_bytes),
        counter("tx_ping_bytes", all.tx_ping_bytes),
        counter("rx_pong_packets", all.rx_pong_packets),
        counter("tx_pong_packets", all.tx_pong_packets),
        counter("rx_pong_bytes", all.rx_pong_bytes),
        counter("tx_pong_bytes", all.tx_pong_bytes),
        counter("rx_pmtu_packets", all.rx_pmtu_packets),
        counter("tx_pmtu_packets", all.tx_pmtu_packets),
        counter("rx_pmtu_bytes", all.rx_pmtu_bytes),
        counter("tx_pmtu_bytes", all.tx_pmtu_bytes),
        counter("rx_total_packets", all.rx_total_packets),
        counter("tx_total_packets", all.tx_total_packets),
        counter("rx_total_bytes", all.rx_total_bytes),
        counter("tx_total_bytes", all.tx_total_bytes),
        counter("tx_data_errors", all.tx_data_errors),
        counter("tx_data_retries", all.tx_data_retries),
        counter("tx_ping_errors", all.tx_ping_errors),
        counter("tx_ping_retries", all.tx_ping_retries),
        counter("tx_pong_errors", all.tx_pong_errors),
        counter("tx_pong_retries", all.tx_pong_retries),
        counter("tx_pmtu_errors", all.tx_pmtu_errors),
        counter("tx_pmtu_retries", all.tx_pmtu_retries),
        counter("tx_total_errors", all.tx_total_errors),
        counter("latency_min", all.latency_min),
        counter("latency_max", all.latency_max),
        counter("latency_ave", all.latency_ave),
        counter("latency_samples", all.latency_samples),
        counter("down_count", all.down_count),
        counter("up_count", all.up_count),
        // corosync's key has this name.
        counter("rx_total_retries", all.tx_total_retries),
    };
}

bool set_options(knet_handle* knet, knet_node_id_t host, std::uint8_t link,
                 const KnetLinkOptions& options) {
    return ::knet_link_set_priority(knet, host, link, options.priority) == 0 &&
           ::knet_link_set_ping_timers(knet, host, link, options.ping_interval,
                                       options.ping_timeout, options.ping_precision) == 0 &&
           ::knet_link_set_pong_count(knet, host, link, options.pong_count) == 0;
}

}  // namespace

KnetLinks::Hosts KnetLinks::plan(std::span<const KnetLinkConfig> networks,
                                 KnetPolicy policy) const {
    Hosts wanted;
    for (const KnetLinkConfig& network : networks) {
        for (const Peer& peer : network.peers) {
            wanted[peer.node].policy = policy;
            wanted[peer.node].links[network.link] = {network.local, peer.address, network.port,
                                                     network.options};
        }
    }
    if (!networks.empty()) {
        const KnetLinkConfig& first = networks.front();
        const Link loopback{first.local, first.local, first.port, first.options};
        wanted[self_] = Host{policy, {{LinkId{}, loopback}}};
    }
    return wanted;
}

// Links are removed last, so that undoing a failed change does not interrupt them.
std::string KnetLinks::assign(std::span<const KnetLinkConfig> networks, KnetPolicy policy) {
    const Hosts wanted = plan(networks, policy);
    for (const auto& [node, host] : wanted) {
        if (std::string error = update_host(node, host); !error.empty()) {
            return error;
        }
    }
    for (const NodeId node : hosts()) {
        if (!remove_others(node, wanted)) {
            return knet_->failure("Cannot remove a link to node " + std::to_string(raw(node)));
        }
    }
    return {};
}

std::string KnetLinks::update_host(NodeId node, const Host& wanted) {
    const std::string name = "node " + std::to_string(raw(node));
    if (!hosts_.contains(node) && ::knet_host_add(knet_->get(), host_id(node)) != 0) {
        return knet_->failure("Cannot add " + name + " to libknet");
    }
    Host& host = hosts_[node];
    if (host.policy != wanted.policy &&
        ::knet_host_set_policy(knet_->get(), host_id(node),
                               static_cast<std::uint8_t>(*wanted.policy)) != 0) {
        return knet_->failure("Cannot set the link_mode for " + name);
    }
    host.policy = wanted.policy;
    for (const auto& [number, link] : wanted.links) {
        if (!update_link(node, number, link)) {
            return knet_->failure("Cannot set up link " + std::to_string(link_id(number)) +
                                  " from " + link.local.to_string() + " port " +
                                  std::to_string(link.port) + " to " + name);
        }
    }
    return {};
}

bool KnetLinks::update_link(NodeId node, LinkId number, const Link& wanted) {
    knet_handle* knet = knet_->get();
    auto& links = hosts_[node].links;
    const auto old = links.find(number);
    const bool moved = old != links.end() &&
                       (old->second.local != wanted.local || old->second.remote != wanted.remote ||
                        old->second.port != wanted.port);
    if (moved && !remove_link(node, number)) {
        return false;
    }
    if (!links.contains(number)) {
        SocketAddress from = to_socket_address(wanted.local, wanted.port);
        SocketAddress to = to_socket_address(wanted.remote, wanted.port);
        const std::uint8_t transport = node == self_ ? KNET_TRANSPORT_LOOPBACK : KNET_TRANSPORT_UDP;
        if (::knet_link_set_config(knet, host_id(node), link_id(number), transport, &from.storage,
                                   &to.storage, KNET_LINK_FLAG_TRAFFICHIPRIO) != 0) {
            return false;
        }
        links[number] = {wanted.local, wanted.remote, wanted.port, std::nullopt};
    }
    Link& link = links[number];
    const bool done = link.options == wanted.options ||
                      (set_options(knet, host_id(node), link_id(number), *wanted.options) &&
                       ::knet_link_set_enable(knet, host_id(node), link_id(number), 1) == 0);
    link.options = done ? wanted.options : std::nullopt;
    return done;
}

bool KnetLinks::remove_link(NodeId node, LinkId number) {
    if (::knet_link_set_enable(knet_->get(), host_id(node), link_id(number), 0) != 0 ||
        ::knet_link_clear_config(knet_->get(), host_id(node), link_id(number)) != 0) {
        return false;
    }
    hosts_[node].links.erase(number);
    return true;
}

bool KnetLinks::remove_others(NodeId node, const Hosts& wanted) {
    const auto stays = wanted.find(node);
    const Host present = hosts_[node];
    for (const auto& [number, link] : present.links) {
        if ((stays == wanted.end() || !stays->second.links.contains(number)) &&
            !remove_link(node, number)) {
            return false;
        }
    }
    return stays != wanted.end() ||
           (::knet_host_remove(knet_->get(), host_id(node)) == 0 && hosts_.erase(node) == 1);
}

std::vector<NodeId> KnetLinks::hosts() const {
    std::vector<NodeId> nodes;
    for (const auto& [node, host] : hosts_) {
        nodes.push_back(node);
    }
    return nodes;
}

std::optional<KnetHostStatus> KnetLinks::status(NodeId node) const {
    const auto host = hosts_.find(node);
    knet_host_status reach{};
    if (host == hosts_.end() || ::knet_host_get_status(knet_->get(), host_id(node), &reach) != 0) {
        return std::nullopt;
    }
    KnetHostStatus result{reach.reachable != 0, {}};
    for (const auto& [number, link] : host->second.links) {
        knet_link_status now{};
        if (::knet_link_get_status(knet_->get(), host_id(node), link_id(number), &now,
                                   sizeof now) == 0) {
            result.links.push_back({number, now.enabled != 0, now.connected != 0, now.mtu,
                                    now.src_ipaddr, now.dst_ipaddr, link_counters(now)});
        }
    }
    return result;
}

std::vector<KnetCounter> KnetLinks::handle_counters() const {
    knet_handle_stats all{};
    if (::knet_handle_get_stats(knet_->get(), &all, sizeof all) != 0) {
        return {};
    }
    return {
        counter("tx_uncompressed_packets", all.tx_uncompressed_packets),
        counter("tx_crypt_byte_overhead", all.tx_crypt_byte_overhead),
        counter("rx_compressed_packets", all.rx_compressed_packets),
        counter("tx_compressed_packets", all.tx_compressed_packets),
        counter("rx_compressed_original_bytes", all.rx_compressed_original_bytes),
        counter("tx_compressed_original_bytes", all.tx_compressed_original_bytes),
        counter("rx_compressed_size_bytes", all.rx_compressed_size_bytes),
        counter("tx_compressed_size_bytes", all.tx_compressed_size_bytes),
        counter("rx_compress_time_min", all.rx_compress_time_min),
        counter("tx_compress_time_min", all.tx_compress_time_min),
        counter("rx_compress_time_max", all.rx_compress_time_max),
        counter("tx_compress_time_max", all.tx_compress_time_max),
        counter("rx_compress_time_ave", all.rx_compress_time_ave),
        counter("tx_compress_time_ave", all.tx_compress_time_ave),
        counter("rx_crypt_packets", all.rx_crypt_packets),
        counter("tx_crypt_packets", all.tx_crypt_packets),
        counter("rx_crypt_time_min", all.rx_crypt_time_min),
        counter("tx_crypt_time_min", all.tx_crypt_time_min),
        counter("rx_crypt_time_max", all.rx_crypt_time_max),
        counter("tx_crypt_time_max", all.tx_crypt_time_max),
        counter("rx_crypt_time_ave", all.rx_crypt_time_ave),
        counter("tx_crypt_time_ave", all.tx_crypt_time_ave),
    };
}

}  // namespace totem::net
