// This node's certificate database for corosync-qdevice. One certificate serves the whole cluster,
// so a copy of any member's database works on every other.
#pragma once

#include <optional>
#include <string>

#include "pvecm/remote/remote_host.h"

namespace pvecm {

inline constexpr const char* kDeviceDirectory = "/etc/corosync/qdevice";
inline constexpr const char* kDeviceStore = "/etc/corosync/qdevice/net/nssdb";

// Whether its directory exists, as after a setup that has at least begun.
[[nodiscard]] bool has_device_store();
// Whether that has a certificate database and its key.
[[nodiscard]] bool has_device_certificates();

// The certificate of the authority that it trusts, in PEM format, if it has one by the usual name.
[[nodiscard]] std::optional<std::string> device_authority();

// Each file is a field, whose name starts with "file:". The field "certificates" is set if they are
// a whole database.
[[nodiscard]] Reply read_device_store();
// Replaces the database with those fields of `files`. A power cut leaves no part of one.
[[nodiscard]] totem::Result<void> write_device_store(const Message& files);

}  // namespace pvecm
