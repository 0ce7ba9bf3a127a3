// What Proxmox VE's own programs do about a sleeper. Each function returns paragraphs for the user.
#pragma once

#include <string>
#include <vector>

#include "pvecm/sleep/sleep_change.h"

namespace pvecm {

// What HA does with the guests of `node` when it is switched off, and a warning about Ceph.
[[nodiscard]] std::vector<std::string> shutdown_notes(const Context& context,
                                                      const std::string& node);

// No node has a witness in /etc/pve/.members. This asks each whether it resolves that name.
[[nodiscard]] std::vector<std::string> witness_lookup_notes(Context& context,
                                                            const std::string& name);

// After a reboot, a node has no address for a sleeper in /etc/pve/.members, so Proxmox looks up the
// name. This asks the keeper, or the only awake member, to do the same. It may take seconds.
[[nodiscard]] std::vector<std::string> name_lookup_notes(Context& context, const SleepState& state);

}  // namespace pvecm
