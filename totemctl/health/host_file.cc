#include "totemctl/health/host_file.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "reconfig/change/device_upkeep.h"
#include "totem/config/address.h"
#include "totem/config/device.h"
#include "totem/config/quorum_check.h"
#include "totemctl/health/mount_probe.h"

namespace totemctl::health {

namespace {

bool device_uses_tls(const totem::config::ClusterConfig& file) {
    return file.quorum.device.model == "net" && device_tls(file) != totem::config::DeviceTls::kOff;
}

// A file that this user may not see can still exist.
bool is_absent_or_empty(const std::filesystem::path& path) {
    std::error_code error;
    return std::filesystem::file_size(path, error) == 0 ||
           error == std::errc::no_such_file_or_directory || error == std::errc::not_a_directory;
}

// NSS has two formats, each with a file of certificates and a file of keys.
bool lacks_nss_database(const std::filesystem::path& directory) {
    const auto lacks = [&directory](const char* certificates, const char* keys) {
        return is_absent_or_empty(directory / certificates) || is_absent_or_empty(directory / keys);
    };
    return lacks("cert9.db", "key4.db") && lacks("cert8.db", "key3.db");
}

// An option of corosync-qdevice can name another directory.
bool has_own_nss_directory() {
    return text_or_empty("/etc/default/corosync-qdevice").contains("net_nss_db_dir");
}

// Without a nodeid, it follows from the IPv4 address.
totem::NodeId listed_id(const totem::config::NodeConfig& node) {
    if (node.nodeid != 0 || node.addresses.empty()) {
        return totem::NodeId{node.nodeid};
    }
    const auto address = totem::config::IpAddress::parse(node.addresses.front().text);
    return address ? totem::NodeId{address->v4_value()} : totem::kNoNode;
}

}  // namespace

std::string expected_votes_warning(const totem::config::ClusterConfig& file) {
    totem::config::Report report(file.file);
    check_quorum(file, true, report);
    const auto found = std::ranges::find(report.warnings(), file.line_of("quorum.expected_votes"),
                                         &totem::config::Warning::line);
    return file.quorum.expected_votes && found != report.warnings().end() ? to_string(*found) : "";
}

void read_key_facts(const totem::config::ClusterConfig& file, ::health::ConfigFacts& config) {
    const totem::config::TotemConfig& settings = file.totem;
    if (!settings.secauth || (settings.keyfile.empty() && !settings.key.empty())) {
        return;
    }
    config.key_path = settings.keyfile.empty()
                          ? std::filesystem::path(config.path).replace_filename("authkey").string()
                          : settings.keyfile;
    std::error_code ignored;
    config.key_change_unfinished = std::filesystem::exists(config.key_path + ".next", ignored);
}

const totem::config::NodeConfig* node_with_qnetd(const totem::config::ClusterConfig& file) {
    using totem::config::IpAddress;
    const std::string host = device_net_option(file, "host");
    const auto numeric = IpAddress::parse(host);
    const auto is_host = [&](const std::string& text) {
        return !host.empty() && (text == host || (numeric && numeric == IpAddress::parse(text)));
    };
    const auto found = std::ranges::find_if(file.nodes, [&](const auto& node) {
        return is_host(node.name) ||
               std::ranges::any_of(node.addresses, is_host, &totem::config::RingAddress::text);
    });
    return found == file.nodes.end() ? nullptr : &*found;
}

::health::DeviceFacts device_in(const totem::config::ClusterConfig& file) {
    namespace change = reconfig::change;
    change::Layout layout{.ffsplit = device_kind(file) == totem::config::DeviceKind::kFfsplit};
    // A file may leave the ids out, and they do not matter here.
    for (const totem::config::NodeConfig& node : file.nodes) {
        layout.nodes[totem::NodeId{node.pos + 1}] = {
            .votes = node.quorum_votes, .asleep = node.asleep, .own_votes = node.own_votes};
    }
    const totem::config::NodeConfig* qnetd = node_with_qnetd(file);
    return {.paused = has_paused_device(file),
            .ffsplit = layout.ffsplit,
            .follows_rule = !file.nodes.empty() && !change::why_device_is_manual(layout),
            .should_vote = change::device_should_vote(file.nodes.size(), has_paused_device(file)),
            .qnetd_node = qnetd != nullptr ? listed_id(*qnetd) : totem::kNoNode};
}

void read_device_facts(const totem::config::ClusterConfig& file, const Keys& keys,
                       ::health::Facts& facts) {
    const auto store =
        std::filesystem::path(facts.config.path).replace_filename("qdevice") / "net/nssdb";
    facts.device = device_in(file);
    facts.device.paused =
        keys.contains("quorum.device.net.host") && !keys.contains("quorum.device.model");
    facts.device.lacks_certificates =
        device_uses_tls(file) && lacks_nss_database(store) && !has_own_nss_directory();
}

}  // namespace totemctl::health
