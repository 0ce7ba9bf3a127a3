#include "sim/experiment/omissions.h"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "sim/scenario/units.h"
#include "totem/config/quorum_check.h"
#include "totem/core/text.h"

namespace sim {

namespace {

namespace config = totem::config;

// Options of totem and quorum, by the last part of their names. Any other is named as ignored.
constexpr std::string_view kSimulated =
    " transport secauth netmtu rrp_mode token token_coefficient fast_exclusion token_retransmit "
    "hold"
    " token_retransmits_before_loss_const join send_join consensus merge fail_recv_const"
    " seqno_unchanged_const window_size max_messages miss_count_const knet_ping_interval"
    " knet_ping_timeout knet_pong_count provider expected_votes votes two_node wait_for_all"
    " last_man_standing last_man_standing_window auto_tie_breaker auto_tie_breaker_node"
    " allow_downscale expected_votes_tracking model timeout sync_timeout algorithm tie_breaker"
    " keep_active_partition_tie_breaker knet_link_priority link_mode knet_mtu knet_pmtud_interval"
    " files_follow_quorum files_disk_wait ";
// Names, addresses, keys and logging, on which no answer depends.
constexpr std::string_view kImmaterial =
    " version cluster_name cluster_uuid config_version crypto_cipher crypto_hash crypto_model "
    "keyfile"
    " key ip_version nodeid clear_node_high_bit token_warning block_unlisted_ips linknumber"
    " ringnumber bindnetaddr mcastaddr broadcast mcastport ttl memberaddr host port tls"
    " force_ip_version udp_offload ";

bool is_left_out(const config::Key& key, const config::ClusterConfig& file) {
    const std::string& name = key.name;
    if (name.starts_with("quorum.device.heuristics.")) {
        return file.find("quorum.device.heuristics.mode") == nullptr ||
               file.find("quorum.device.heuristics.mode")->text != "off";
    }
    if (name == "totem.link_mode") {
        return file.networks.size() > 1 && file.totem.transport != config::Transport::kKnet;
    }
    const std::string word = name.substr(name.rfind('.') + 1).insert(0, 1, ' ') + ' ';
    return (name.starts_with("totem.") || name.starts_with("quorum.")) &&
           !kSimulated.contains(word) && !kImmaterial.contains(word);
}

void add_algorithm_notes(const config::ClusterConfig& file, std::vector<std::string>& notes) {
    const config::Key* const algorithm = file.find("quorum.device.net.algorithm");
    if (algorithm == nullptr || algorithm->text == "ffsplit") {
        return;
    }
    if (algorithm->text != "lms") {
        notes.push_back("The device's algorithm " + algorithm->text + " is simulated as lms.");
    }
    if (config::effective_wait_for_all(file.quorum)) {
        notes.emplace_back(
            "With lms and wait_for_all, a quorate node keeps the device's vote when it loses the "
            "device. That is not simulated.");
    }
}

}  // namespace

std::vector<std::string> device_notes(const config::ClusterConfig& file) {
    if (file.quorum.device.model.empty()) {
        return {};
    }
    const std::chrono::milliseconds timeout{file.quorum.device.timeout};
    std::vector<std::string> notes{
        "The quorum device is a model of corosync-qnetd that answers at once. It waits " +
        duration_text(timeout * 8 / 10) + " for a silent node; the real one waits up to " +
        duration_text(timeout * 4 / 10) + " more or less."};
    add_algorithm_notes(file, notes);
    return notes;
}

std::vector<std::string> omissions(const config::LoadResult& loaded) {
    const config::ClusterConfig& file = loaded.config.value();  // NOLINT(*-optional-access)
    std::vector<std::string> notes;
    std::vector<std::uint32_t> told;
    for (const config::Warning& warning : loaded.warnings) {
        if (warning.text.contains("no effect")) {
            notes.push_back(totem::text("Line {}: {}.", warning.line, warning.text));
            told.push_back(warning.line);
        }
    }
    if (file.quorum.provider.empty()) {
        notes.emplace_back("The file names no quorum provider; votequorum is simulated.");
    }
    std::ranges::copy(device_notes(file), std::back_inserter(notes));
    std::vector<std::string> ignored;
    for (const config::Key& key : file.keys) {
        if (key.line != 0 && !std::ranges::contains(told, key.line) && is_left_out(key, file)) {
            ignored.emplace_back(key.name);
        }
    }
    if (!ignored.empty()) {
        notes.push_back("Ignored by the simulator: " + totem::joined(ignored) + '.');
    }
    return notes;
}

}  // namespace sim
