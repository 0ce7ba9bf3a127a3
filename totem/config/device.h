// What the section quorum.device says beyond its votes. corosync-qdevice reads most of it.
//
// A section without its `model` is no device to votequorum. `pvecm` pauses a device in that way.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "totem/config/cluster_config.h"

namespace totem::config {

// An option of quorum.device.net, such as "host". Empty if the file lacks it.
[[nodiscard]] std::string device_net_option(const ClusterConfig& config, std::string_view option);

// What `tls` says. corosync-qdevice takes "on" if the file lacks it, and needs certificates unless
// it is off.
enum class DeviceTls : std::uint8_t { kOff, kOn, kRequired };
[[nodiscard]] DeviceTls device_tls(const ClusterConfig& config);

// Whether the section names a qnetd host, and has no model.
[[nodiscard]] bool has_paused_device(const ClusterConfig& config);

enum class DeviceKind : std::uint8_t {
    kNone,
    kFfsplit,  // with one vote, and without an option that excludes a device. It may be paused
    kOther,    // such as lms. It may be paused too, but only by hand
};
[[nodiscard]] DeviceKind device_kind(const ClusterConfig& config);

}  // namespace totem::config
