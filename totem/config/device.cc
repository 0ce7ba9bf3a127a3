#include "totem/config/device.h"

#include "totem/config/device_check.h"

namespace totem::config {

std::string device_net_option(const ClusterConfig& config, std::string_view option) {
    const Key* key = config.find("quorum.device.net." + std::string{option});
    return key != nullptr ? key->text : std::string{};
}

DeviceTls device_tls(const ClusterConfig& config) {
    const std::string tls = in_small_letters(device_net_option(config, "tls"));
    if (tls == "off" || tls == "no" || tls == "0") {
        return DeviceTls::kOff;
    }
    return tls == "required" ? DeviceTls::kRequired : DeviceTls::kOn;
}

bool has_paused_device(const ClusterConfig& config) {
    return config.quorum.device.model.empty() && !device_net_option(config, "host").empty();
}

DeviceKind device_kind(const ClusterConfig& config) {
    const QuorumConfig& quorum = config.quorum;
    const bool paused = has_paused_device(config);
    if (quorum.device.model.empty() && !paused) {
        return DeviceKind::kNone;
    }
    const std::string algorithm = device_net_option(config, "algorithm");
    const bool excluded = quorum.two_node || quorum.last_man_standing || quorum.auto_tie_breaker ||
                          quorum.allow_downscale;
    // ffsplit is corosync-qdevice's default, and does not start without `votes: 1`.
    const bool ffsplit = (paused || quorum.device.model == "net") &&
                         (algorithm.empty() || algorithm == "ffsplit") && quorum.device.votes == 1U;
    return ffsplit && !excluded ? DeviceKind::kFfsplit : DeviceKind::kOther;
}

}  // namespace totem::config
