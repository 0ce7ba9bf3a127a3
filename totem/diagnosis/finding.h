// Finding: a cause, the nodes that it concerns, and the events that show it.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "totem/diagnosis/event.h"

namespace totem::diagnosis {

// `nodes` and `others` refer to the fields of Finding.
enum class Cause : std::uint8_t {
    kCleanStop,
    kCrash,
    kPowerOff,  // or a reset: the machine booted, and totemd had not stopped
    kPause,
    kSlowDisk,
    kInterfaceDown,
    kNetworkCut,  // nodes and others ran, and no frames passed between them
    kOneWay,      // frames from nodes do not reach others; the reverse direction works
    kLoss,        // between nodes and others, as are the next four
    kMtu,
    kLatency,
    kNoMulticast,
    kNetworkMissing,  // from the configuration of nodes
    kFlapping,
    kWrongKey,  // others cannot open the frames of nodes
    kDuplicateId,
    kStaleConfig,
    kRemoved,
    kNoQuorumProvider,  // although the file of nodes asks for quorum
    // The following are symptoms, whose cause no record shows.
    kSilent,
    kIsolated,      // nodes, which is this node, lost all others at once
    kNotReceiving,  // it sends, but does not agree on a membership
    kUnresponsive,  // it answers heartbeats, but takes no part in the ring
    kTokenLost,
    // The following are no faults.
    kStarted,
    kReconnected,
    kRequested,
    kVotesChanged,
};

struct Finding {
    Cause cause{};
    Nodes nodes{};
    Nodes others{};
    std::vector<Event> evidence{};
};

// Stable lower-case names, for JSON and metrics.
[[nodiscard]] std::string_view to_string(Cause cause);

// Adds a finding, or merges it into one with the same cause and the same nodes on one side.
void merge(std::vector<Finding>& findings, const Finding& finding);

// What one event shows by itself: kKey, kDuplicateId, kStaleConfig, kPaused, kDisk, kInterface,
// kWithdrawn, kStarted or kStopped.
[[nodiscard]] Finding finding_of(const Event& event);
// The faults that a kPath event shows, leaving out the silence of the whole peer.
[[nodiscard]] std::vector<Finding> path_findings(const Event& path);

}  // namespace totem::diagnosis
