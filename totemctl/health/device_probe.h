// The state of corosync-qdevice on each member, and whether this host is that of qnetd.
//
// votequorum gets no polls from a daemon that waits for qnetd's decision, just as from one that is
// frozen or was killed. Only the daemon itself can tell these apart, and only on its own host.
#pragma once

#include <optional>

#include "health/facts.h"
#include "totem/process/probe.h"
#include "totemctl/engine/quorum_view.h"

namespace totemctl::health {

// By votequorum's flags alone.
[[nodiscard]] ::health::Device device_of(const Member& member);

// Of a silent daemon, by the outcome of `corosync-qdevice-tool -sv`, which is empty if that hangs.
[[nodiscard]] ::health::Device device_by_status(
    const std::optional<totem::process::Probe::Outcome>& status);
// Runs that tool on this host.
[[nodiscard]] ::health::Device ask_silent_device();

// Adds what only this host knows. Needs facts.nodes, facts.votes and facts.device.
void probe_own_device(::health::Facts& facts);

}  // namespace totemctl::health
