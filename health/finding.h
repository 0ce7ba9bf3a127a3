// Finding: a cause, the nodes that it concerns, the evidence, and the commands that end it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "health/alert.h"
#include "health/event.h"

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
    kRivalConfig,       // nodes and others have files of which neither replaces the other
    kNoQuorumProvider,  // although the file of nodes asks for quorum
    // The following are symptoms, whose cause no record shows.
    kSilent,
    kIsolated,      // nodes, which is this node, lost all others at once
    kNotReceiving,  // it sends, but does not agree on a membership
    kUnresponsive,  // it answers heartbeats, but takes no part in the ring
    // The following are states of the present, and never the cause of a membership change.
    kNoCluster,
    kRingDown,  // and the records do not tell why
    kRingHung,
    kNoQuorum,  // others are missing
    kDeviceDown,
    kDeviceNoVote,
    kOverride,  // expected votes are lowered while nodes are missing
    kVotesRaised,
    kConfigUnused,
    kStaleLock,
    kFilesDown,
    kFilesHung,
    kReadOnly,  // cfsd waits for others
    kCatchingUp,
    kLagging,
    kLocalMode,
    kWritesFail,
    kWritesSlow,
    kSavedChanges,
    kDiskSpace,
    kMixedReleases,
    kUnchecked,
    kPmxcfs,  // runs on nodes, and cfsd elsewhere
    kAlert,   // a daemon has named and worded it
    kMount,
    kFilesFull,
    kFileMissing,
    kRenamed,
    kPathUnusable,
    kSettingsChanged,  // since this node was last in a ring with others
    // The following are warnings.
    kLowRedundancy,
    kLastNetwork,
    kUnknownRequest,
    kWouldNotReturn,  // after a reboot
    // The following only explain membership changes.
    kTokenLost,
    kStarted,
    kReconnected,
    kRequested,
    kVotesChanged,
};

enum class Severity : std::uint8_t {
    kWarning,   // lost redundancy, which is no problem yet
    kMinor,     // this node works
    kCritical,  // this node has no quorum, cannot write, or must not be trusted with either
};

// Evidence that is no event. The cause defines the fields.
struct Reading {
    NodeId node = kNoNode;
    std::int64_t value = 0;
    std::int64_t limit = 0;
    std::string text{};
};

// A shell command for root.
struct Step {
    NodeId node = kNoNode;
    std::string command;
    std::string host{};  // instead of `node`: a machine that is no node
};

struct Finding {
    Cause cause{};
    Nodes nodes{};
    Nodes others{};
    std::vector<Event> evidence{};
    std::string variant{};  // of the cause; with kReadOnly, cfsd's read-only reason
    std::string detail{};   // what the sentence names besides nodes, such as a network
    std::vector<Reading> readings{};
    std::vector<Step> remedy{};  // in order; empty if no command can help
    Severity severity = Severity::kMinor;
    bool past = false;  // it is over, and is listed for a while so that monitoring sees it
    Alert alert{};      // with kAlert
};

// Stable lower-case names, for JSON and metrics.
[[nodiscard]] std::string_view to_string(Cause cause);
[[nodiscard]] std::string_view to_string(Severity severity);
[[nodiscard]] inline std::string_view cause_name(const Finding& finding) {
    return finding.cause == Cause::kAlert ? std::string_view(finding.alert.cause)
                                          : to_string(finding.cause);
}

// Adds a finding, or merges it into one with the same wording and the same nodes on one side.
void merge(std::vector<Finding>& findings, const Finding& finding);

// What one event shows by itself: kKey, kDuplicateId, kStaleConfig, kPaused, kDisk, kInterface,
// kWithdrawn, kStarted or kStopped.
[[nodiscard]] Finding finding_of(const Event& event);
// The faults that a kPath event shows, leaving out the silence of the whole peer.
[[nodiscard]] std::vector<Finding> path_findings(const Event& path);

}  // namespace totem::diagnosis
