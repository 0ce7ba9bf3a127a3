// Which version of Proxmox VE is installed, according to dpkg's database.
#pragma once

#include <optional>
#include <string_view>

namespace cfs {

// The major version of pve-manager, or else of pve-cluster, in the text of /var/lib/dpkg/status.
[[nodiscard]] std::optional<unsigned> proxmox_version(std::string_view dpkg_status);
// Whether the installed pmxcfs would generate and protect the file cluster-id.
[[nodiscard]] bool proxmox_knows_cluster_id(std::string_view dpkg_status);

}  // namespace cfs
