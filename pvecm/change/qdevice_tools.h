// The certificate tools of corosync-qnetd, run over ssh. The arbiter needs no pvecm.
#pragma once

#include <chrono>
#include <string>

#include "pvecm/change/device_store.h"
#include "totem/core/result.h"

namespace pvecm {

// On a busy host, pk12util takes minutes to derive its keys.
inline constexpr std::chrono::minutes kDeviceToolTimeout{5};
inline constexpr auto kDeviceStepTimeout = kDeviceToolTimeout + RemoteHost::kReplyTimeout;

// Creates the arbiter's certificate authority if it has none, and returns its certificate. Fails if
// corosync-qnetd is not running.
[[nodiscard]] totem::Result<std::string> qnetd_authority(const std::string& host);
// The cluster's certificate for a signing request.
[[nodiscard]] totem::Result<std::string> qnetd_sign(const std::string& host,
                                                    const std::string& cluster_name,
                                                    const std::string& request);

// Whether this node has corosync-qdevice.
[[nodiscard]] bool has_device_package();

}  // namespace pvecm
