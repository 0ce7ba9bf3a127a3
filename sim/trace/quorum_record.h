// Events of a run that say what a node's votequorum was told from outside. The quorum checkers
// judge by these, not by what votequorum made of them.
#pragma once

#include <cstdint>

#include "sim/model/cluster_config.h"
#include "sim/trace/record.h"

namespace sim {

// The daemon reads its host's corosync.conf: at each start, and at a reload.
struct ConfigLoaded {
    Where where;
    ClusterConfig config;
    bool reload = false;
    bool restored = false;  // the file is from an image, and has replaced a later one
};

// Published before the daemon acts on it.
struct QuorumInput {
    enum class Kind : std::uint8_t {
        kOverride,     // value = the expected votes that an administrator asks for
        kCancelWait,   // an administrator cancels wait_for_all
        kLeave,        // the daemon begins to stop, with allow_downscale
        kClockJump,    // value = by how many ms; its timers may expire early
        kDeviceVote,   // value = 1 if its device votes for it from now on
        kVoteExpired,  // it is paused, and the arbiter has stopped waiting for it
        // In the config profiles; value = the version, unless noted.
        kConfirmed,
        kFetched,
        kRivalEdit,   // written under an override
        kFaultsEnd,   // on all nodes
        kRemedy,      // the administrator runs a command here; value = rejoin::Remedy::Action
        kNoRemedy,    // the nodes have not converged, and none names a command
        kRecordLost,  // it had stopped before its last confirmation was on the disk
        kOwnVotes,    // value = the votes that an administrator gives it at run time
        // `pvecm qdevice remove` has ended here, and the missing nodes were off. value = the
        // version that it began with, which was the latest.
        kDeviceRemoved,
    };
    Where where;
    Kind kind{};
    std::uint32_t value = 0;
};

// A node's totemd is paused, or has taken its first step since.
struct DaemonRuns {
    Where where;
    bool runs = false;
};

// A node's mount shows its files as writable until then, unless cfsd learns otherwise.
struct FilesWritable {
    Where where;
    Instant until{};
};

}  // namespace sim
