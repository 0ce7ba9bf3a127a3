#include "totemd/report/knet_statistics.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "totem/api/cmap_door.h"
#include "totem/core/text.h"

namespace totem::daemon {

namespace {

using group::CmapValue;

// Writes the keys below one prefix that the client has asked about.
struct KnetKeys {
    group::CmapStore& stats;
    std::string prefix;
    std::string_view about;

    void set(const std::string& name, CmapValue value) const {
        if (const std::string key = prefix + name; key.starts_with(about)) {
            stats.set_internal(key, std::move(value));
        }
    }
    void u32(const std::string& name, std::uint64_t value) const {
        set(name, CmapValue::u32(static_cast<std::uint32_t>(value)));
    }
    void u64(const std::string& name, std::uint64_t value) const {
        set(name, CmapValue::u64(value));
    }
};

void write_times(const KnetKeys& keys, const std::string& name, const net::KnetWork& work) {
    keys.u64(name + "_time_min", work.shortest);
    keys.u64(name + "_time_max", work.longest);
    keys.u64(name + "_time_ave", work.packets != 0 ? work.nanoseconds / work.packets : 0);
}

void write_work(const KnetKeys& keys, const std::string& way, const net::KnetWork& crypt,
                const net::KnetWork& compression) {
    keys.u64(way + "_crypt_packets", crypt.packets);
    write_times(keys, way + "_crypt", crypt);
    keys.u64(way + "_compressed_packets", compression.packets);
    keys.u64(way + "_compressed_original_bytes", compression.plain_bytes);
    keys.u64(way + "_compressed_size_bytes", compression.result_bytes);
    write_times(keys, way + "_compress", compression);
}

void write_traffic(const KnetKeys& keys, const std::string& way,
                   const knet::LinkCounters::Direction& counted) {
    knet::Traffic total;
    for (const auto& [name, traffic] :
         {std::pair{"_data", counted.data}, std::pair{"_ping", counted.ping},
          std::pair{"_pong", counted.pong}, std::pair{"_pmtu", counted.probe}}) {
        keys.u64(way + name + "_packets", traffic.packets);
        keys.u64(way + name + "_bytes", traffic.bytes);
        total = {total.packets + traffic.packets, total.bytes + traffic.bytes};
    }
    keys.u64(way + "_total_packets", total.packets);
    keys.u64(way + "_total_bytes", total.bytes);
}

std::uint64_t microseconds_of(Duration duration) {
    return static_cast<std::uint64_t>(duration / std::chrono::microseconds{1});
}

void write_link(const KnetKeys& keys, const KnetLinkState& state, std::uint64_t unsent) {
    const knet::LinkCounters& counters = state.link.counters;
    keys.set("enabled", CmapValue::u8(1));
    keys.set("connected", CmapValue::u8(state.connected ? 1 : 0));
    keys.u32("mtu", state.payload);
    write_traffic(keys, "tx", counters.sent);
    write_traffic(keys, "rx", counters.received);
    // A refused packet is never sent again, and counts as data whatever it was.
    keys.u32("tx_data_errors", unsent);
    keys.u64("tx_total_errors", unsent);
    keys.u64("rx_total_retries", 0);
    for (const char* name :
         {"tx_data_retries", "tx_ping_errors", "tx_ping_retries", "tx_pong_errors",
          "tx_pong_retries", "tx_pmtu_errors", "tx_pmtu_retries"}) {
        keys.u32(name, 0);
    }
    keys.u32("latency_min",
             counters.latency_min ? microseconds_of(*counters.latency_min) : UINT32_MAX);
    keys.u32("latency_max", microseconds_of(counters.latency_max));
    keys.u32("latency_ave", microseconds_of(state.link.pings.latency()));
    keys.u32("latency_samples", state.link.pings.samples());
    keys.u32("down_count", counters.downs);
    keys.u32("up_count", counters.ups);
}

}  // namespace

std::vector<KnetLinkState> knet_links(const knet::Port& port, NodeId node) {
    const knet::Config& config = port.config();
    if (node == config.self) {
        return {{knet::Link{}, true, knet::kMtuMax}};
    }
    std::vector<KnetLinkState> states;
    const auto peer = std::ranges::find(port.peers(), node, &knet::Peer::node);
    for (std::size_t i = 0; peer != port.peers().end() && i < config.links.size(); ++i) {
        const knet::Link& link = peer->links()[i];
        states.push_back(
            {link, link.pings.connected(), static_cast<std::uint32_t>(peer->payload(i, link.mtu))});
    }
    return states;
}

void KnetStatistics::fill(group::CmapStore& stats, std::string_view about,
                          const net::KnetTransport& knet) {
    const KnetKeys handle{stats, std::string(kPrefix) + "handle.", about};
    const net::KnetCounters& all = knet.counters();
    if (ipc::concerns(about, handle.prefix)) {
        write_work(handle, "tx", all.encrypted, all.compressed);
        write_work(handle, "rx", all.decrypted, all.decompressed);
        handle.u64("tx_uncompressed_packets", all.uncompressed);
        handle.u64("tx_crypt_byte_overhead",
                   all.encrypted.result_bytes - all.encrypted.plain_bytes);
    }
    std::set<std::string> gone = std::exchange(shown_, {});
    const auto show = [&](NodeId node, const KnetLinkState& state) {
        const KnetKeys keys{stats,
                            totem::text("{}node{}.link{}.", kPrefix, raw(node),
                                        static_cast<unsigned>(state.link.id)),
                            about};
        if (ipc::concerns(about, keys.prefix)) {
            write_link(keys, state, knet.unsent(node, state.link.id));
        }
        shown_.insert(keys.prefix);
        gone.erase(keys.prefix);
    };
    for (const NodeId node : knet.port()->config().nodes) {
        for (const KnetLinkState& state : knet_links(*knet.port(), node)) {
            show(node, state);
        }
    }
    for (const std::string& prefix : gone) {
        stats.erase_prefix_internal(prefix);
    }
}

}  // namespace totem::daemon
