// Edits of the section quorum.device, and the advice for a device that does not follow the node
// list by itself. An explicit expected_votes includes the device's votes, and changes with them.
// The edit of `pvecm qdevice setup` is in reconfig/edit/device_section.h.
#pragma once

#include <string>

#include "pvecm/change/qnetd_probe.h"
#include "pvecm/config_change.h"
#include "reconfig/change/device_upkeep.h"

namespace pvecm {

// The qnetd at `host`, on the port that the file names.
[[nodiscard]] QnetdAddress qnetd_at(const std::string& host,
                                    const totem::config::ClusterConfig& config);

void remove_device_section(ConfigChange& change);
// Pauses or resumes the device, so that it has the votes of `target`.
void switch_device(ConfigChange& change, const reconfig::change::Layout& target);

// The reason, and the procedure that is left.
[[nodiscard]] std::string manual_device_text(reconfig::change::ManualDevice why);

}  // namespace pvecm
