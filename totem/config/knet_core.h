// The options of transport knet as its core takes them.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "totem/config/cluster_config.h"
#include "totem/knet/config.h"

namespace totem::config {

// Without nodes and links, and without what depends on a library: compression and protection.
[[nodiscard]] inline knet::Config knet_core_config(const KnetConfig& options) {
    knet::Config core;
    if (options.link_mode != KnetLinkMode::kPassive) {
        const bool active = options.link_mode == KnetLinkMode::kActive;
        core.mode = active ? knet::LinkMode::kActive : knet::LinkMode::kRoundRobin;
    }
    core.mtu_interval = std::chrono::seconds{options.pmtud_interval};
    core.mtu = options.mtu;
    if (options.compression_threshold != 0) {
        core.compression_threshold = options.compression_threshold;
    }
    return core;
}

// The sizes of the algorithms with these names in corosync.conf.
[[nodiscard]] inline knet::Protection knet_protection(std::string_view cipher,
                                                      std::string_view hash) {
    constexpr std::array<std::pair<std::string_view, std::size_t>, 5> kHashes{
        {{"md5", 16}, {"sha1", 20}, {"sha256", 32}, {"sha384", 48}, {"sha512", 64}}};
    knet::Protection protection{.block = cipher == "none" ? 0U : 16U};
    for (const auto& [name, bytes] : kHashes) {
        protection.hash = name == hash ? bytes : protection.hash;
    }
    return protection;
}

// `effective` comes from effective_knet_link().
[[nodiscard]] inline knet::LinkConfig knet_core_link(LinkId id, const KnetLinkConfig& effective) {
    // libknet pings at most so often, whatever the file says.
    constexpr std::uint32_t kIntervalMin = 200;
    return {
        .id = id,
        .priority = static_cast<std::uint8_t>(effective.priority),
        .pong_count = static_cast<std::uint8_t>(effective.pong_count),
        .ping_interval = std::chrono::milliseconds{std::max(effective.ping_interval, kIntervalMin)},
        .ping_timeout = std::chrono::milliseconds{effective.ping_timeout},
        .ping_precision = effective.ping_precision};
}

}  // namespace totem::config
