#include "totem/config/knet.h"

#include <algorithm>
#include <limits>

#include "totem/core/text.h"

namespace totem::config {

namespace {

// With its envelope of 23 bytes, a relayed frame must fit the 16-bit size of a fragmented one.
constexpr std::size_t kRelayedFrameMax = 65535 - 23;
// Heartbeats wait behind the frames of a token visit, so a short detection time needs
// smaller frames. The default of 3 s allows the largest.
constexpr std::size_t kKnetBytesPerDetectionMs = 22;

// 0 means the default, as in corosync.
std::uint32_t nonzero_or(const FlatConfig& flat, const std::string& name, std::uint32_t otherwise) {
    const auto given = static_cast<std::uint32_t>(flat.number(name, 0));
    return given != 0 ? given : otherwise;
}

void check_crypto(const FlatConfig& flat, const KnetConfig& knet, Report& report) {
    const std::string secauth = flat.text("totem.secauth");
    const std::uint32_t line = flat.line_of("totem.secauth");
    const std::string keep_hash =
        flat.has("totem.crypto_hash") ? "" : " and write 'crypto_hash: sha256'";
    if (knet.encrypts() && knet.crypto_hash == "none") {
        report.problem(Stage::kTotem, flat.line_of("totem.crypto_cipher"),
                       "crypto_cipher requires crypto_hash with value other than none");
    } else if (secauth == "on" && !knet.encrypts()) {
        report.problem(Stage::kTotem, flat.line_of("totem.crypto_cipher"),
                       "'secauth: on' asks for encryption, but 'crypto_cipher: none' overrides it, "
                       "and corosync runs this file unencrypted. To join such a cluster, remove "
                       "the secauth line" +
                           keep_hash + ". To encrypt, remove the lines that say none");
    } else if (secauth == "off" && knet.crypto_hash != "none") {
        report.warning(line,
                       "'secauth: off' has no effect: crypto_cipher and crypto_hash override it");
    }
}

void check_node_id(const ClusterConfig& config, const NodeConfig& node, Report& report) {
    const std::string address = node.addresses.empty() ? node.name : node.addresses.front().text;
    if (node.nodeid == 0) {
        report.problem(
            Stage::kTotem, node.line,
            "Knet requires an explicit nodeid to be specified for address '" + address + "'.");
    } else if (node.nodeid > std::numeric_limits<std::uint16_t>::max()) {
        report.problem(Stage::kTotem,
                       config.line_of(totem::text("nodelist.node.{}.nodeid", node.pos)),
                       "Knet requires nodeid to be less than 65536 for address '" + address + "'.");
    }
}

void check_limit(const ClusterConfig& config, const std::string& name, std::uint64_t most,
                 Report& report) {
    if (const Key* key = config.find(name); key != nullptr && key->number > most) {
        report.problem(Stage::kTotem, key->line,
                       totem::text("{} {} is more than knet's limit of {}", name, key->text, most));
    }
}

}  // namespace

std::size_t knet_frame_max(std::size_t netmtu, std::size_t detection) {
    const std::size_t timely = detection != 0 ? detection * kKnetBytesPerDetectionMs : netmtu;
    return std::min({netmtu, kRelayedFrameMax, timely});
}

KnetConfig build_knet(const FlatConfig& flat, Report& report) {
    KnetConfig knet;
    const bool secauth = flat.text("totem.secauth") == "on";
    knet.crypto_model = flat.text("totem.crypto_model", knet.crypto_model);
    knet.crypto_cipher = flat.text("totem.crypto_cipher", secauth ? "aes256" : "none");
    // libknet's other spelling, as in aes-256-cbc, must not count as another cipher.
    if (knet.crypto_cipher.starts_with("aes-")) {
        knet.crypto_cipher = "aes" + knet.crypto_cipher.substr(4, 3);
    }
    knet.crypto_hash = flat.text("totem.crypto_hash", secauth ? "sha256" : "none");
    if (!flat.is_bad("totem.crypto_cipher") && !flat.is_bad("totem.crypto_hash")) {
        check_crypto(flat, knet, report);
    }
    const std::string mode = flat.text("totem.link_mode");
    if (mode == "active") {
        knet.link_mode = KnetLinkMode::kActive;
    } else if (mode == "rr") {
        knet.link_mode = KnetLinkMode::kRoundRobin;
    }
    knet.pmtud_interval = nonzero_or(flat, "totem.knet_pmtud_interval", knet.pmtud_interval);
    knet.mtu = nonzero_or(flat, "totem.knet_mtu", 0);
    knet.compression_model = flat.text("totem.knet_compression_model", knet.compression_model);
    knet.compression_threshold = nonzero_or(flat, "totem.knet_compression_threshold", 0);
    knet.compression_level =
        static_cast<std::int32_t>(flat.number("totem.knet_compression_level", 0));
    knet.allow_handle_fallback = flat.flag("system.allow_knet_handle_fallback", false);
    return knet;
}

KnetLinkConfig build_knet_link(const FlatConfig& flat, std::uint32_t link) {
    const std::string prefix = totem::text("totem.interface.{}.knet_", link);
    KnetLinkConfig options;
    options.priority = nonzero_or(flat, prefix + "link_priority", options.priority);
    options.ping_interval = nonzero_or(flat, prefix + "ping_interval", 0);
    options.ping_timeout = nonzero_or(flat, prefix + "ping_timeout", 0);
    options.ping_precision = nonzero_or(flat, prefix + "ping_precision", options.ping_precision);
    options.pong_count = nonzero_or(flat, prefix + "pong_count", options.pong_count);
    return options;
}

void check_knet(const ClusterConfig& config, Report& report) {
    if (config.totem.transport != Transport::kKnet) {
        return;
    }
    for (const NodeConfig& node : config.nodes) {
        check_node_id(config, node, report);
    }
    check_limit(config, "totem.knet_pmtud_interval", 86400, report);
    check_limit(config, "totem.knet_mtu", 65535, report);
    for (const InterfaceConfig& interface : config.totem.interfaces) {
        check_limit(config, totem::text("totem.interface.{}.knet_pong_count", interface.number),
                    255, report);
    }
}

KnetLinkConfig effective_knet_link(KnetLinkConfig given, std::uint32_t token) {
    if (given.ping_timeout == 0) {
        given.ping_timeout = std::max(1U, token / given.pong_count);
    }
    if (given.ping_interval == 0) {
        given.ping_interval = std::max(1U, token / given.pong_count / 2);
    }
    return given;
}

// knet does not broadcast, but the line still spaces the ports of this link and the later ones.
std::uint16_t default_knet_port(const TotemConfig& totem, std::uint8_t link) {
    constexpr int kFirstPort = 5405;
    const auto spaces = [link](const InterfaceConfig& one) {
        return one.broadcast && one.number <= link;
    };
    const bool spaced = std::ranges::contains(totem.interfaces, link, &InterfaceConfig::number) &&
                        std::ranges::any_of(totem.interfaces, spaces);
    return static_cast<std::uint16_t>(kFirstPort + link * (spaced ? 2 : 1));
}

std::string key_context(const TotemConfig& totem) {
    const KnetConfig& knet = totem.knet;
    return totem.transport != Transport::kKnet
               ? totem.cluster_name
               : totem.cluster_name + '/' + knet.crypto_model + '/' + knet.crypto_cipher + '/' +
                     knet.crypto_hash;
}

}  // namespace totem::config
