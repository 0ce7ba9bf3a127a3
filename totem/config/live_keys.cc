#include "totem/config/live_keys.h"

#include <utility>

#include "totem/config/build.h"
#include "totem/config/knet.h"
#include "totem/config/schema.h"
#include "totem/config/timers.h"

namespace totem::config {

namespace {

// Not fast_exclusion: a node that switches it off no longer waits for the leases it has granted.
constexpr std::string_view kLiveTotemOptions =
    "token|token_coefficient|token_warning|token_retransmit|token_retransmits_before_loss_const|"
    "hold|join|send_join|consensus|merge|downcheck|fail_recv_const|seqno_unchanged_const|"
    "heartbeat_failures_allowed|max_network_delay|window_size|max_messages|miss_count_const|"
    "knet_pmtud_interval|knet_mtu|knet_compression_model|knet_compression_threshold|"
    "knet_compression_level|block_unlisted_ips|cancel_token_hold_on_retransmit";
constexpr std::string_view kLiveQuorumOptions =
    "expected_votes|votes|two_node|files_follow_quorum|files_disk_wait";

struct KeyParts {
    std::string section;  // as in the schema
    std::string option;
    std::string subsystem{};  // of logging.logger_subsys.SUBSYSTEM.OPTION
};

KeyParts key_parts(std::string_view name) {
    const std::string subsystems = "logging.logger_subsys";
    const std::size_t dot = name.rfind('.');
    KeyParts parts{std::string(name.substr(0, dot)), std::string(name.substr(dot + 1))};
    if (parts.section.starts_with(subsystems + '.')) {
        parts.subsystem = std::exchange(parts.section, subsystems).substr(subsystems.size() + 1);
    }
    return parts;
}

// With the type and the checks that its line would get in a file.
std::optional<Key> parsed_key(const std::string& name, const std::string& value, bool knet,
                              Report& report) {
    if (value.size() > kLineBytesMax || value.contains('\n')) {
        report.problem(Stage::kParser, 0, "the value must be one line of at most 511 bytes");
        return std::nullopt;
    }
    const KeyParts parts = key_parts(name);
    if (parts.option == "subsys") {
        return Key{name, KeyType::kString, 0, value, 0};
    }
    Item section{.name = parts.subsystem.empty() ? parts.section : "logging", .section = true};
    section.items.push_back({.name = parts.option, .value = value});
    const FlatConfig flat = flatten({.section = true, .items = {section}}, knet, report);
    if (flat.keys().empty()) {
        return std::nullopt;
    }
    Key key = flat.keys().begin()->second;
    key.name = name;
    return key;
}

void rebuild_live_options(const FlatConfig& flat, ClusterConfig& config, Report& report) {
    Report unused{config.file};  // the rest of section totem stays, and has been checked
    const TotemConfig totem = build_totem(flat, History::kNone, unused);
    config.totem.timers = totem.timers;
    config.totem.block_unlisted_ips = totem.block_unlisted_ips;
    config.totem.cancel_token_hold_on_retransmit = totem.cancel_token_hold_on_retransmit;
    if (config.totem.transport == Transport::kKnet) {
        config.totem.knet = build_knet(flat, report);
    }
    config.quorum = build_quorum(flat);
    config.logging = build_logging(flat, report);
    check_links(config, report);
    check_timers(config, report);
}

}  // namespace

bool is_live_key(std::string_view name) {
    const KeyParts parts = key_parts(name);
    if (parts.section == "totem") {
        return is_word(kLiveTotemOptions, parts.option);
    }
    if (parts.section == "quorum") {
        return is_word(kLiveQuorumOptions, parts.option);
    }
    // The other members would adopt the device's votes, and keep them after this node has gone
    // back.
    if (parts.section == "quorum.device" && is_word("model|votes", parts.option)) {
        return false;
    }
    return (is_word("logging|quorum.device", parts.section) || !parts.subsystem.empty()) &&
           find_option(parts.section, parts.option) != nullptr;
}

LoadResult with_live_key(const ClusterConfig& running, const std::string& name,
                         const std::optional<std::string>& value) {
    Report report{running.file};
    FlatConfig flat;
    for (const Key& key : running.keys) {
        if (key.name != name) {
            flat.set(key);
        }
    }
    const bool knet = running.totem.transport == Transport::kKnet;
    if (auto key = value ? parsed_key(name, *value, knet, report) : std::nullopt) {
        flat.set(std::move(*key));
    }
    ClusterConfig config = running;
    config.keys.clear();
    for (const auto& [each, key] : flat.keys()) {
        config.keys.push_back(key);
        // As in corosync, a subsystem's options count once it has the key `subsys`.
        if (KeyParts parts = key_parts(each);
            !parts.subsystem.empty() && parts.option == "subsys") {
            flat.subsystems.push_back(std::move(parts.subsystem));
        }
    }
    rebuild_live_options(flat, config, report);
    return {report.ok() ? std::optional(config) : std::nullopt, report.problems(),
            report.warnings(), config};
}

}  // namespace totem::config
