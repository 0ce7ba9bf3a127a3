// Whether Proxmox's HA stands in the way of a restore.
#pragma once

#include <string>
#include <vector>

#include "pvecm/backup/restore_plan.h"
#include "pvecm/command.h"

namespace pvecm {

// True for a restore of all files, and for one that takes a guest's file from the node that has it.
[[nodiscard]] bool would_mislead_ha(const cfs::TreeView& current, const RestoreScope& scope,
                                    const std::vector<SavedFile>& plan);

// What shows that HA runs on any node, such as "it runs on this node". Empty if it is stopped or
// disarmed, or if neither tree gives it a guest. If it ran a moment ago, this takes 15 s.
[[nodiscard]] std::string sign_of_ha(const Context& context, const cfs::TreeView& backup,
                                     const cfs::TreeView& current);

}  // namespace pvecm
