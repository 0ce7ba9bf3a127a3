// Event: one observation of one node, and its encoding as a line of text.
//
// The same lines are stored in the records file, sent to other members and read by pvecm.
// docs/internals/wire-format.md describes the format.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "health/types.h"

namespace health {

// A duration, or a time since 1970, in milliseconds.
using Millis = std::int64_t;
using Number = std::optional<std::int64_t>;
using Nodes = std::vector<NodeId>;  // ascending

// Numbers lie between 0 and this, so that sums of a few cannot overflow.
inline constexpr std::int64_t kNumberMax = std::int64_t{1} << 53U;

// Each comment lists the fields that the kind uses.
enum class Kind : std::uint8_t {
    // what = how the previous run ended: unknown, stop, crash or reset; text = boot id;
    // duration = the machine's uptime
    kStarted,
    // what = signal, request, killed (by peer), restart, stale_config, duplicate_id or error
    kStopped,
    // text = ring id; members, joined, left; failed = non-members that tried to join and did not
    // agree; what = why the gathering began: token_lost, requested or other; duration = how long
    // before `time` the cause can have begun
    kMembership,
    // what = yes or no; text = ring id if this is the outcome of a membership change
    kQuorum,
    // peer is no longer a member. what = left, withdrawn, cannot_receive, no_consensus or silent;
    // heard, network, echoed, fresh; duration = how long the gathering took
    kLost,
    // The process did not run for duration, until `time`. what = long if that can exclude it
    kPaused,
    // A write has taken duration so far. what = ring_id or records; text = waiting or done
    kDisk,
    kInterface,  // network; what = up or down
    // peer, network; what = link::PathState; in, out = link::Fault; loss_*, mtu_*, latency_us
    kPath,
    // Frames to peer go through via, or no longer do. what = cut, one_way (peer is still heard) or
    // lossy
    kRelay,
    kWithdrawn,    // peer, maybe `node` itself; what = unresponsive, flapping, held or none
    kContactLost,  // quorum was given up; count = nodes in contact
    // Frames from peer cannot be opened. what = other_key or not_sealed; text = no_key if `node`
    // runs without encryption
    kKey,
    // Two machines use the id peer. text = the address of one, if known; what = listed_elsewhere if
    // `node` learnt that the others have another address for its id
    kDuplicateId,
    // peer runs corosync.conf `version`, and via has `newer`. what = removed if that lacks peer;
    // rival if via's file is to be kept whatever its version, by text = apply, copy or leave;
    // apart (never stored) if peer answers, but the two files keep it out of the ring, or with
    // text = keeper its own wait; takeover if the keeper peer waits because via had an override
    kStaleConfig,
    kFirewall,  // the kernel has refused a frame of `node` with EPERM
    kKilled,    // via has told the ring daemon of peer to stop
    // Present state only. what = gap, rotation, round_trip (to peer), missed or resent; duration =
    // the longest of
    // late; fresh = its limit; heard = how long ago it came near that, if it did
    kMargin,
    kOffload,    // present state only: `node` has turned UDP offload off, since it lost frames
    kInvariant,  // present state only: an invariant of `node` was broken, which its log names
    // Present state only, never stored. peer; heard, network, echoed, fresh, via; what as in
    // kWithdrawn
    kPeer,
};

struct Event {
    Kind kind{};
    NodeId node = kNoNode;  // the observer
    std::int64_t id = 0;    // grows with each event of the observer
    Millis time = 0;        // on the clock of the node that holds the record
    NodeId peer = kNoNode;
    NodeId via = kNoNode;
    std::string what{};
    std::string text{};
    std::string in{};
    std::string out{};
    Number network{};
    Number duration{};
    Number heard{};   // age of the last frame from peer, which came over `network`
    Number echoed{};  // age of the last heartbeat that peer is known to have received
    Number fresh{};   // ages up to this are normal
    Number count{};
    Number version{};
    Number newer{};
    Number loss_in{};  // percent
    Number loss_out{};
    Number mtu_in{};
    Number mtu_out{};
    Number latency_us{};
    Nodes members{};
    Nodes joined{};
    Nodes left{};
    Nodes failed{};

    friend bool operator==(const Event&, const Event&) = default;
};

[[nodiscard]] std::string_view to_string(Kind kind);

// One line with its line end. Characters that a word may not contain become '_'.
[[nodiscard]] std::string encode(const Event& event);
[[nodiscard]] std::string encode(const std::vector<Event>& events);
// Skips lines that are malformed, unfinished or of an unknown kind, and ignores unknown fields.
[[nodiscard]] std::vector<Event> decode(std::string_view lines);

// For kLost and kPeer: frames from the peer arrive.
[[nodiscard]] bool hears(const Event& event);
// The same, but the peer has stopped receiving the observer's frames.
[[nodiscard]] bool one_way(const Event& event);

// The kRelay event for a kPeer event.
[[nodiscard]] Event relay_of(const Event& peer);

[[nodiscard]] bool contains(const Nodes& nodes, NodeId node);
void insert(Nodes& nodes, NodeId node);

}  // namespace health
