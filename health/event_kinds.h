// The kinds of event: what a node can observe, each with its own fields.
//
// A new kind also needs its place in EventKinds (event.h), and its line format in event.cc.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "health/types.h"
#include "totem/core/check.h"
#include "totem/link/path.h"

namespace health {

using totem::link::Fault;
using totem::link::PathState;
using totem::link::Withdrawal;

// A duration, or a time since 1970, in milliseconds.
using Millis = std::int64_t;
using Number = std::optional<std::int64_t>;
using Nodes = std::vector<NodeId>;  // ascending

// Numbers lie between 0 and this, so that sums of a few cannot overflow.
inline constexpr std::int64_t kNumberMax = std::int64_t{1} << 53U;

// Each enum below is followed by its stored words, in the same order.
template <typename Enum>
[[nodiscard]] std::string_view word_of(Enum value) {
    constexpr auto kWords = words_of(Enum{});
    TOTEM_CHECK(static_cast<std::size_t>(value) < kWords.size());
    return kWords[static_cast<std::size_t>(value)];
}
[[nodiscard]] inline std::string_view word_of(Fault fault) { return to_string(fault); }
[[nodiscard]] inline std::string_view word_of(PathState state) { return to_string(state); }
[[nodiscard]] std::string_view word_of(Withdrawal withdrawal);

// A field that is set to and compared with the values of one enum. A word from a newer release
// equals none of them, and is stored unchanged, so that this node understands it after an upgrade.
template <typename Enum>
struct Word {
    std::string text;  // empty: absent

    Word() = default;
    Word(Enum value) : text(word_of(value)) {}
    bool operator==(Enum value) const { return text == word_of(value); }
    bool operator==(const Word&) const = default;
};

enum class RunEnd : std::uint8_t { kUnknown, kStop, kCrash, kReset };
constexpr auto words_of(RunEnd /*tag*/) { return std::array{"unknown", "stop", "crash", "reset"}; }

struct Started {
    Word<RunEnd> previous_end{};
    std::string boot_id{};
    Number uptime{};  // of the machine
};

enum class StopReason : std::uint8_t {
    kSignal,
    kRequest,
    kKilled,
    kRestart,
    kStaleConfig,
    kDuplicateId,
    kError
};
constexpr auto words_of(StopReason /*tag*/) {
    return std::array{"signal",       "request",      "killed", "restart",
                      "stale_config", "duplicate_id", "error"};
}

struct Stopped {
    NodeId peer = kNoNode;  // that killed it
    Word<StopReason> reason{};
};

// Why a gathering began.
enum class Trigger : std::uint8_t { kTokenLost, kRequested, kOther };
constexpr auto words_of(Trigger /*tag*/) { return std::array{"token_lost", "requested", "other"}; }

struct Membership {
    Word<Trigger> trigger{};
    std::string ring{};
    Number cause_within{};  // how long before the event its cause can have begun
    Nodes members{};
    Nodes joined{};
    Nodes left{};
    Nodes failed{};  // non-members that tried to join and did not agree
};

enum class Quorate : std::uint8_t { kNo, kYes };
constexpr auto words_of(Quorate /*tag*/) { return std::array{"no", "yes"}; }

struct Quorum {
    Word<Quorate> quorate{};
    std::string ring{};  // if this is the outcome of a membership change
};

// What Lost and Peer share.
struct Contact {
    NodeId peer = kNoNode;
    NodeId via = kNoNode;  // relays to it
    Word<Fault> in{};      // kLossy, or absent
    Number network{};
    Number heard{};   // age of the last frame from peer, which came over `network`
    Number echoed{};  // age of the last heartbeat that peer is known to have received
    Number fresh{};   // ages up to this are normal
};

enum class LossReason : std::uint8_t { kLeft, kWithdrawn, kCannotReceive, kNoConsensus, kSilent };
constexpr auto words_of(LossReason /*tag*/) {
    return std::array{"left", "withdrawn", "cannot_receive", "no_consensus", "silent"};
}

// The peer is no longer a member.
struct Lost : Contact {
    Word<LossReason> reason{};
    Number gathering{};  // how long that took
};

enum class Pause : std::uint8_t { kShort, kLong };  // a long one can exclude the node
constexpr auto words_of(Pause /*tag*/) { return std::array{"short", "long"}; }

// The process did not run until the time of the event.
struct Paused {
    Word<Pause> length{};
    Number duration{};
};

enum class StateFile : std::uint8_t { kRecords, kRingId };
constexpr auto words_of(StateFile /*tag*/) { return std::array{"records", "ring_id"}; }
enum class Progress : std::uint8_t { kWaiting, kDone };
constexpr auto words_of(Progress /*tag*/) { return std::array{"waiting", "done"}; }

// A slow write.
struct Disk {
    Word<StateFile> file{};
    Word<Progress> progress{};
    Number duration{};  // so far
};

enum class InterfaceState : std::uint8_t { kUp, kDown };
constexpr auto words_of(InterfaceState /*tag*/) { return std::array{"up", "down"}; }

struct Interface {
    Word<InterfaceState> state{};
    std::string lost_address{};  // totemd uses it, but no interface has it
    Number network{};
};

struct Path {
    NodeId peer = kNoNode;
    Word<PathState> state{};
    Word<Fault> in{};
    Word<Fault> out{};
    Number network{};
    Number loss_in{};  // percent
    Number loss_out{};
    Number mtu_in{};
    Number mtu_out{};
    Number latency_us{};
};

enum class RelayReason : std::uint8_t { kCut, kOneWay, kLossy };  // kOneWay: peer is still heard
constexpr auto words_of(RelayReason /*tag*/) { return std::array{"cut", "one_way", "lossy"}; }

// Frames to peer go through via, or no longer do.
struct Relay {
    NodeId peer = kNoNode;
    NodeId via = kNoNode;
    Word<RelayReason> reason{};

    bool operator==(const Relay&) const = default;
};

struct Withdrawn {
    NodeId peer = kNoNode;  // may be the observer
    Word<Withdrawal> reason{};
};

// Quorum was given up.
struct ContactLost {
    Number in_contact{};  // nodes
};

enum class KeyFault : std::uint8_t { kOtherKey, kNotSealed };
constexpr auto words_of(KeyFault /*tag*/) { return std::array{"other_key", "not_sealed"}; }
enum class Encryption : std::uint8_t { kOn, kOff };
constexpr auto words_of(Encryption /*tag*/) { return std::array{"", "no_key"}; }

// Frames from peer cannot be opened.
struct Key {
    NodeId peer = kNoNode;
    Word<KeyFault> fault{};
    Word<Encryption> encryption{};  // on the observer
};

// kListedElsewhere: the observer learnt that the others have another address for its id.
enum class TwinSign : std::uint8_t { kFrames, kListedElsewhere };
constexpr auto words_of(TwinSign /*tag*/) { return std::array{"", "listed_elsewhere"}; }

// Two machines use the id peer.
struct DuplicateId {
    NodeId peer = kNoNode;
    Word<TwinSign> sign{};
    std::string address{};  // of one, if known
};

enum class Mismatch : std::uint8_t {
    kOutdated,
    kRemoved,      // the other's file lacks peer
    kRival,        // the other's file is to be kept, whatever its version
    kTwoClusters,  // the same, and both have quorum
    kTakeover,     // the keeper peer waits, because the other had an override
    kReplaced,     // the cluster's file has replaced an edit on peer
    kApart,        // never stored: peer answers, but stays out of the ring
};
constexpr auto words_of(Mismatch /*tag*/) {
    return std::array{"", "removed", "rival", "two_clusters", "takeover", "replaced", "apart"};
}

// The first five are remedies: see reconfig::rejoin::Remedy.
enum class ConfigHint : std::uint8_t {
    kApply,
    kCopy,     // with kRemoved: the other's file lists the id of peer at another address
    kReplace,  // a copy that also drops the files of peer
    kEmpty,
    kLeave,
    kMajority,  // with kRemoved: the older file has one
    kKeeper,    // with kApart: its own wait keeps peer out, not the two files
};
constexpr auto words_of(ConfigHint /*tag*/) {
    return std::array{"apply", "copy", "replace", "empty", "leave", "majority", "keeper"};
}

// Two nodes disagree about corosync.conf.
struct StaleConfig {
    NodeId peer = kNoNode;
    NodeId other = kNoNode;
    Word<Mismatch> mismatch{};
    Word<ConfigHint> hint{};
    Number version{};  // of peer
    Number other_version{};
};

// The kernel has refused a frame of the observer with EPERM.
struct Firewall {};

// The ring daemon of peer was told to stop.
struct Killed {
    NodeId peer = kNoNode;
    NodeId by = kNoNode;
};

// The remaining kinds describe the present state, and are never stored.

enum class Gauge : std::uint8_t { kGap, kRotation, kRoundTrip, kMissed, kResent, kDevice };
constexpr auto words_of(Gauge /*tag*/) {
    return std::array{"gap", "rotation", "round_trip", "missed", "resent", "device"};
}

struct Margin {
    NodeId peer = kNoNode;  // with kRoundTrip
    Word<Gauge> gauge{};
    Number longest{};  // of late
    Number ago{};      // since it came near the limit, or the device's vote was lost, if it was
    Number limit{};
    Number lost_votes{};  // with kDevice
};

// The observer has turned UDP offload off, since it lost frames.
struct Offload {};

// An invariant of the observer was broken, which its log names.
struct Invariant {};

struct Peer : Contact {
    Word<Withdrawal> withdrawal{};
};

}  // namespace health
