// The faults of one run, as data: drawn from a seed and a profile, or read from a scenario file.
//
// Because a schedule is a plain list, a failing one shrinks by leaving entries out. A fault holds
// from `at` for `lasts`; the sets of nodes are bit masks, bit i = the i-th node (id i + 1).
// Source: properties.md section 11.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "totem/core/types.h"

namespace sim {

using totem::Duration;
using NodeMask = __uint128_t;
inline constexpr std::uint32_t kNodesMax = 128;
inline constexpr std::uint32_t kNetworksMax = 8;

[[nodiscard]] constexpr NodeMask all_nodes(std::uint32_t count) noexcept {
    return count >= kNodesMax ? ~NodeMask{0} : (NodeMask{1} << count) - 1;
}
[[nodiscard]] constexpr NodeMask mask_of(std::uint32_t node) noexcept {
    return NodeMask{1} << node;
}
[[nodiscard]] constexpr std::uint32_t count_of(NodeMask nodes) noexcept {
    return static_cast<std::uint32_t>(std::popcount(static_cast<std::uint64_t>(nodes)) +
                                      std::popcount(static_cast<std::uint64_t>(nodes >> 64U)));
}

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
    // ---- of administrators (sim/world/administrator.h); an edit may wait for `lasts`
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

// What a crash leaves of a node's ring id file, and of what its daemon notes in memory that
// outlives it.
enum class DiskFate : std::uint8_t {
    kKept,        // the process died, the machine did not: both are there
    kPowerCut,    // the machine was off: the file alone
    kLost,        // likewise, and no file
    kRestored,    // the machine was not off, but the file is an earlier state of it
    kRolledBack,  // the machine was off, and the file is an earlier state of it
    kCloned,      // another node's
    kFlipped,     // the machine was off, and a bit of the number is another one
    kStranger,    // that of a machine which was a cluster of its own
};
inline constexpr std::uint32_t kDiskFates = 8;
// Those that a crash draws; the others are drawn apart from them.
inline constexpr std::uint32_t kDrawnDiskFates = 6;
// Neither the file nor the memory tells any more which ring numbers were used.
[[nodiscard]] constexpr bool forgets_numbers(DiskFate fate) noexcept {
    return fate == DiskFate::kLost || fate == DiskFate::kRolledBack || fate == DiskFate::kCloned ||
           fate == DiskFate::kStranger;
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
