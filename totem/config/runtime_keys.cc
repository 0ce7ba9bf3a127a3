#include "totem/config/runtime_keys.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "totem/core/text.h"

namespace totem::config {

namespace {

class Keys {
  public:
    void number(std::string name, KeyType type, std::uint64_t value) {
        keys_.push_back({std::move(name), type, value, std::to_string(value), 0});
    }
    void text(std::string name, std::string value) {
        keys_.push_back({std::move(name), KeyType::kString, 0, std::move(value), 0});
    }
    void running(std::string_view name, std::uint64_t value) {
        number("runtime.config.totem." + std::string{name}, KeyType::kU32, value);
    }
    std::vector<Key> sorted() && {
        std::sort(keys_.begin(), keys_.end(),
                  [](const Key& a, const Key& b) { return a.name < b.name; });
        return std::move(keys_);
    }

  private:
    std::vector<Key> keys_;
};

// corosync shows these with every transport.
void add_knet(const KnetConfig& knet, Keys& keys) {
    keys.number("runtime.config.totem.knet_compression_level", KeyType::kI32,
                static_cast<std::uint64_t>(knet.compression_level));
    keys.text("runtime.config.totem.knet_compression_model", knet.compression_model);
    keys.running("knet_compression_threshold", knet.compression_threshold);
    keys.running("knet_mtu", knet.mtu);
    keys.running("knet_pmtud_interval", knet.pmtud_interval);
}

void add_link(const ResolvedConfig& resolved, const ResolvedLink& link, Keys& keys) {
    const auto path = totem::text("interface.{}.", static_cast<unsigned>(link.number));
    keys.text("totem." + path + "bindnetaddr", link.local.to_string());
    if (resolved.transport == Transport::kUdp) {
        keys.number("totem." + path + "mcastport", KeyType::kU16, link.port);
        if (link.multicast) {
            keys.text("totem." + path + "mcastaddr", link.multicast->to_string());
        }
    }
    if (resolved.transport == Transport::kKnet) {
        keys.number("runtime.config.totem." + path + "mcastport", KeyType::kU16, link.port);
    }
    keys.running(path + "knet_ping_interval", link.knet.ping_interval);
    keys.running(path + "knet_ping_timeout", link.knet.ping_timeout);
}

void add_timers(const EffectiveTimers& timers, Keys& keys) {
    keys.running("token", timers.token);
    keys.running("token_warning", timers.token_warning);
    keys.running("token_retransmit", timers.token_retransmit);
    keys.running("token_retransmits_before_loss_const", timers.token_retransmits_before_loss);
    keys.running("hold", timers.hold);
    keys.running("join", timers.join);
    keys.running("send_join", timers.send_join);
    keys.running("consensus", timers.consensus);
    keys.running("merge", timers.merge);
    keys.running("downcheck", timers.downcheck);
    keys.running("fail_recv_const", timers.fail_recv_const);
    keys.running("seqno_unchanged_const", timers.seqno_unchanged_const);
    keys.running("heartbeat_failures_allowed", 0);
    keys.running("max_network_delay", timers.max_network_delay);
    keys.running("window_size", timers.window_size);
    keys.running("max_messages", timers.max_messages);
    keys.running("miss_count_const", timers.miss_count_const);
}

}  // namespace

std::vector<Key> runtime_keys(const ClusterConfig& config, const ResolvedConfig& resolved) {
    Keys keys;
    // Without the key, corosync's tools say knet.
    if (config.find("totem.transport") == nullptr && resolved.transport != Transport::kKnet) {
        keys.text("totem.transport", to_string(resolved.transport));
    }
    if (!config.nodes_are_members) {
        keys.number("nodelist.local_node_pos", KeyType::kU32,
                    resolved.nodes[resolved.local_index].pos);
        for (const ResolvedNode& node : resolved.nodes) {
            const std::string name = totem::text("nodelist.node.{}.nodeid", node.pos);
            if (config.find(name) == nullptr) {
                keys.number(name, KeyType::kU32, raw(node.id));  // corosync-cfgtool needs it
            }
        }
    }
    for (const auto& link : resolved.links) {
        add_link(resolved, link, keys);
    }
    add_timers(resolved.timers, keys);
    add_knet(config.totem.knet, keys);
    keys.running("block_unlisted_ips", resolved.block_unlisted_ips ? 1 : 0);
    keys.running("cancel_token_hold_on_retransmit",
                 config.totem.cancel_token_hold_on_retransmit ? 1 : 0);
    return std::move(keys).sorted();
}

}  // namespace totem::config
