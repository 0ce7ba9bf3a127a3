// Whether this node can be restarted with a new corosync.conf. Nothing here changes anything.
#pragma once

#include <optional>
#include <string>

#include "pvecm/command.h"
#include "pvecm/remote/remote_host.h"

namespace pvecm::offline {

// A file of /etc/pve. None if it is missing, or if cfsd is stopped or hangs.
[[nodiscard]] std::optional<std::string> tree_file(const Context& context, const std::string& name);
// This host's corosync.conf; empty if it cannot be read.
[[nodiscard]] std::string host_file(const Context& context);

// The request has the file as "text" and "file_name", and the "id" that it must give this node.
// The reply has:
//   host      this host's file
//   former    the cluster's file before the change, as far as this node knows it
//   version   the highest config_version on this node
//   key       the key that the new file would use
//   unlisted  running members that the new file leaves out
[[nodiscard]] Reply check_node(Context& context, const Message& request);

// Empty unless Proxmox's HA was told to disarm. From "disarming" on, it begins no move of a guest.
// At "disarmed" its programs still run, but all watchdogs are closed.
[[nodiscard]] std::string ha_disarm_state(const Context& context);
// Whether a service of Proxmox's HA runs on this node, with or without guests.
[[nodiscard]] bool ha_runs_here();
// `text` is that of ha/resources.cfg.
[[nodiscard]] bool lists_ha_resources(const std::string& text);
// Whether Proxmox's HA runs here, and would reset this node if it could not renew its lock.
[[nodiscard]] bool ha_is_armed(const Context& context);

}  // namespace pvecm::offline
