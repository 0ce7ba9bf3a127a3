// The faults of one run, as data: drawn from a seed and a profile, or read from a scenario file.
//
// Because a schedule is a plain list, a failing one shrinks by leaving entries out. A fault holds
// from `at` for `lasts`; the sets of nodes are bit masks, bit i = the i-th node (id i + 1).
// Source: properties.md section 11.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/model/disk_fate.h"
#include "sim/model/nodes.h"

namespace sim {

enum class FaultKind : std::uint8_t {
    kLoss,       // from -> to; value = per mille
    kDuplicate,  // from -> to; value = per mille; extra = longest delay of the copy, ms
    kReorder,    // from -> to; value = per mille; extra = longest extra delay, ms
    kLatency,    // from -> to; value = added microseconds
    kBandwidth,  // from (the sender's interface); value = bytes per millisecond; extra = queue
                 // bytes
    kCut,        // from -> to: nothing arrives; value = 1: nor the other way
    kDropKind,   // from -> to; value = FrameType; extra = how many of them are lost
    kCrash,      // from; lasts = time down; value = DiskFate; extra = effects done of the last step
    kLeave,      // from; orderly stop, down for `lasts`
    kPause,      // from; no step for `lasts`
    kSlow,       // from; value = microseconds per step
    kClockJump,  // from; value = milliseconds that its clock jumps ahead
    kSlowDisk,   // from; value = milliseconds per write
    kReplay,     // from; value = per mille of its frames that come again up to extra seconds later
    kCorrupt,    // from -> to; value = per mille
    kForceGather,  // from; an administrator's force_gather
    kBurst,        // from; value = messages submitted at once
    kClientCrash,  // from; extra = client; down for `lasts`; of a cfsd value = DiskFate of its
                   // store
    kClientPause,  // from; extra = client
    kAmbush,  // from; value = totem::State: crashes in its step number `extra` within that state,
              // the first time it has come so far; starts again when `lasts` is over
    // ---- of nodes with a cfsd, which is client 2
    kDiskFull,   // from; nothing more can be stored
    kDiskFails,  // from; the next sync fails
    kExpect,     // from; value = votes that an administrator says are to be expected
    kForeign,    // from; a member of another configuration filesystem's group is there
    // ---- of any node
    kClockBack,  // from; value = milliseconds that its wall clock is set back, for good
    kHostPause,  // from; neither its daemon nor its clients take a step for `lasts`
    // ---- of networks
    kMtu,            // from -> to; value = the largest IP packet that passes, in bytes
    kNoMulticast,    // from -> to; only unicast arrives
    kFlap,           // from <-> to; dead and alive in turn, each for `value` milliseconds
    kInterfaceDown,  // from; the node is told at once
    kRemoveNetwork,  // from; a reload removes the network, and another adds it after `lasts`
    // ---- of administrators (sim/cluster/administrator.h); an edit may wait for `lasts`
    kReload,      // from; reads its host's corosync.conf again
    kAddNode,     // from
    kRemoveNode,  // from
    kSetVotes,    // from; value = its votes in the file
    kCancelWait,  // from; cancels wait_for_all in its ring
    // ---- of a quorum device
    kDeviceSlow,    // from; value = milliseconds between two answers of the arbiter
    kDeviceCut,     // from; cannot reach the arbiter
    kDeviceCrash,   // from; the device's client is down
    kArbiterCrash,  // the arbiter is down
    // ---- of any node
    // `value` microseconds after a node of `from` queues a votequorum record, `to` is cut off until
    // `lasts` is over, and nodes in neither set restart. extra = 1: a record of a synchronisation;
    // extra = 0: any other.
    kCutAtRecord,
    kLargeMessage,  // from; value = bytes of one message that its first client sends
    // ---- of nodes with a cfsd
    kIdle,  // from; its callers only read and use locks, even beyond a heal
};
inline constexpr std::uint32_t kFaultKinds = 43;

// It happens to frames on their way.
[[nodiscard]] constexpr bool is_link_fault(FaultKind kind) noexcept {
    return kind <= FaultKind::kDropKind || kind == FaultKind::kReplay ||
           kind == FaultKind::kCorrupt;
}

struct Fault {
    FaultKind kind{};
    Duration at{};
    Duration lasts{};
    NodeMask from = 0;
    NodeMask to = 0;
    std::uint32_t value = 0;
    std::uint32_t extra = 0;
    std::optional<std::uint32_t> network{};  // absent: all networks

    friend bool operator==(const Fault&, const Fault&) = default;
};

using Schedule = std::vector<Fault>;

[[nodiscard]] std::string_view to_string(FaultKind kind) noexcept;
// False when there is no such kind.
[[nodiscard]] bool parse(std::string_view name, FaultKind& kind) noexcept;
// The same schedule with a series of cuts in the place of each kFlap.
[[nodiscard]] Schedule expand_flaps(const Schedule& schedule);
// What it does, in words: "2 % of the frames from (1) to (2,3) are lost".
[[nodiscard]] std::string explain(const Fault& fault);
// All its fields, in one line.
[[nodiscard]] std::string describe(const Fault& fault);

}  // namespace sim
