// What `pvecm qdevice remove` must do before its Change can begin, and `qdevice setup` after it.
//
// A device with several votes gives quorum to fewer than half of the nodes, while the others have
// quorum by a file without it. So it must not vote while both files are in use.
#pragma once

#include "reconfig/change/change.h"

namespace reconfig::change {

struct DeviceRemoval {
    // Any missing node must be off, or both sides could have quorum.
    bool needs_others_off = false;
    // No override outweighs a device that does not vote, so /etc/pve cannot be written. The
    // members first remove the device from their own files.
    bool starts_on_hosts = false;
    // The members end their device daemons for good before the file is written.
    bool stops_device_first = false;
};

// Whether members will not get the file of `version` that an interrupted run has left in /etc/pve,
// since cfsd installs none without quorum. The removal then begins again, from the file they run.
[[nodiscard]] bool is_stranded(const Layout& file, std::uint64_t version, const Observation& seen);

// `request.to` is `request.from` without the device.
[[nodiscard]] DeviceRemoval plan_device_removal(const Request& request, const Observation& seen);

// The nodes that may still have quorum without the device that `file` of `version` has added. Its
// daemons start only if there are none.
[[nodiscard]] Nodes majority_without_device(const Layout& file, std::uint64_t version,
                                            const Observation& seen);

}  // namespace reconfig::change
