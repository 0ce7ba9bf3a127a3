#include "totem/config/device_check.h"

#include <algorithm>
#include <array>
#include <optional>
#include <ranges>
#include <string_view>

#include "totem/core/parse_number.h"
#include "totem/core/quoting.h"

namespace totem::config {

namespace {

// What corosync-qdevice 3.0 accepts. Its command line sets the limits of the timeouts.
struct DeviceOption {
    std::string_view name;
    std::string_view expects;
    std::string_view words{};  // separated by |
    bool any_case = false;
    std::uint64_t number_max = 0;  // it also takes the numbers from 1 to this
};

constexpr std::string_view kDeviceTime = "a number of milliseconds";
constexpr auto kDeviceOptions = std::to_array<DeviceOption>({
    {"model", "net", "net"},
    {"net.host", "a host name or an IP address"},
    {"net.tls", "on, off or required", "on|off|yes|no|1|0|required", true},
    {"net.algorithm", "ffsplit or lms", "ffsplit|lms|2nodelms|test"},
    {"net.tie_breaker", "lowest, highest or a node id", "lowest|highest", false, UINT32_MAX},
    {"net.port", "a number from 1 to 65535", "", false, UINT16_MAX},
    {"net.connect_timeout", kDeviceTime, "", false, UINT32_MAX},
    {"net.force_ip_version", "0, 4 or 6", "0|4|6"},
    {"net.keep_active_partition_tie_breaker", "on or off", "on|off|yes|no|1|0", true},
    {"heuristics.mode", "on, off or sync", "on|off|yes|no|1|0|sync", true},
    {"heuristics.timeout", kDeviceTime, "", false, UINT32_MAX},
    {"heuristics.sync_timeout", kDeviceTime, "", false, UINT32_MAX},
    {"heuristics.interval", kDeviceTime, "", false, UINT32_MAX},
});

bool is_device_number(std::string_view text, std::uint64_t max) {
    text.remove_prefix(text.starts_with('+') ? 1 : 0);
    const std::uint64_t number = totem::parse_number<std::uint64_t>(text).value_or(0);
    return number >= 1 && number <= max;
}

bool device_accepts(const DeviceOption& option, std::string_view value) {
    if (value.empty()) {
        return false;
    }
    if (option.name == "net.host") {
        // An IPv6 address has at least two colons.
        return value.find_first_of(" \t#\"'[]/,;") == std::string_view::npos &&
               std::ranges::count(value, ':') != 1;
    }
    const std::string word = option.any_case ? in_small_letters(value) : std::string(value);
    return is_device_number(value, option.number_max) ||
           std::ranges::any_of(option.words | std::views::split('|'), [&word](const auto& each) {
               return std::string_view(each) == word;
           });
}

std::string_view without_comment_and_quotes(std::string_view value) {
    value = value.substr(0, value.find('#'));
    const std::size_t first = value.find_first_not_of(" \t\"'");
    return first == std::string_view::npos
               ? std::string_view{}
               : value.substr(first, value.find_last_not_of(" \t\"'") + 1 - first);
}

// Such as "'host: 192.0.2.3' and 'port: 5403'", for HOST:PORT, [ADDRESS] and [ADDRESS]:PORT.
std::optional<std::string> host_and_port_lines(const DeviceOption& option, std::string_view host) {
    std::string_view port;
    if (const std::size_t colon = host.rfind(':');
        std::ranges::count(host, ':') == 1 || host.contains("]:")) {
        port = host.substr(colon + 1);
        host = host.substr(0, colon);
    }
    if (host.starts_with('[') && host.ends_with(']')) {
        host = host.substr(1, host.size() - 2);
    }
    if (!device_accepts(option, host) || !(port.empty() || is_device_number(port, UINT16_MAX))) {
        return std::nullopt;
    }
    return "'host: " + std::string(host) + '\'' +
           (port.empty() ? "" : " and 'port: " + std::string(port) + '\'');
}

// The line that was probably meant.
std::optional<std::string> meant_device_line(const ClusterConfig& config,
                                             const DeviceOption& option, std::string_view value) {
    value = without_comment_and_quotes(value);
    if (option.name == "net.host") {
        return host_and_port_lines(option, value);
    }
    std::string meant = in_small_letters(value);
    const auto named = std::ranges::find(config.nodes, value, &NodeConfig::name);
    if (meant == "true" || meant == "false") {
        meant = meant == "true" ? "on" : "off";
    } else if (option.name == "net.tie_breaker" && !value.empty() && named != config.nodes.end()) {
        meant = std::to_string(named->nodeid);
    }
    if (!device_accepts(option, meant)) {
        return std::nullopt;
    }
    return '\'' + std::string(option.name.substr(option.name.find('.') + 1)) + ": " + meant + '\'';
}

}  // namespace

std::string in_small_letters(std::string_view text) {
    std::string small(text);
    for (char& letter : small) {
        letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    }
    return small;
}

std::vector<DeviceMistake> device_mistakes(const ClusterConfig& config) {
    std::vector<DeviceMistake> mistakes;
    for (const DeviceOption& option : kDeviceOptions) {
        const Key* key = config.find("quorum.device." + std::string(option.name));
        if (key == nullptr || device_accepts(option, key->text)) {
            continue;
        }
        const std::string right =
            meant_device_line(config, option, key->text).value_or(std::string(option.expects));
        mistakes.push_back(
            {key->line,
             printable_text(
                 "corosync-qdevice cannot use '" + key->text + "' as " + key->name +
                 ", and would give no vote after its next start. Write " + right +
                 (key->text.contains('#') ? ", and put the comment on a line of its own" : ""))});
    }
    return mistakes;
}

}  // namespace totem::config
