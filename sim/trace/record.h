// The trace of a run: typed events that checkers read (properties.md section 1).
//
// `at` is the world's time, which no node ever sees. A process is (node, life): the life counts the
// starts of the node. Rings and sequence numbers are those of the ring protocol.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "sim/model/disk_fate.h"
#include "sim/model/nodes.h"
#include "totem/core/codec.h"
#include "totem/core/trace.h"
#include "totem/core/types.h"

namespace sim {

using totem::Guarantee;
using totem::Instant;
using totem::NodeId;
using totem::RingId;
using totem::Seq;

struct Where {
    Instant at{};
    std::uint32_t node = 0;  // index; the node's id is index + 1
    std::uint32_t life = 0;
};

struct Started {
    Where where;
    std::uint64_t stored_ring_seq = 0;
    DiskFate disk = DiskFate::kKept;
};
// A node noticed that it had not run for a while: its timers begin anew.
struct Paused {
    Where where;
};
// Whether from here on everybody hears exactly those who hear it, all that they hear, and every
// kind of frame: only then rings have a time to form in (properties.md section 5, STABLE). No
// node's event.
struct GraphChanged {
    Where where;
    bool stable = true;
};
// The process is gone, silently.
struct Failed {
    Where where;
};
// A message got its place in the order, or (recovery) carries a message of an older ring.
struct Originated {
    Where where;
    RingId ring;
    Seq seq;
    Guarantee guarantee{};
    bool recovery = false;
    bool bytes_known = false;  // hash and size hold
    std::uint64_t hash = 0;
    std::uint32_t size = 0;
};
// A node has a message in its hands (its own, or received).
struct Held {
    Where where;
    RingId ring;
    Seq seq;
};
struct Delivered {
    Where where;
    RingId ring;
    Seq seq;
    NodeId sender{};
    Guarantee guarantee{};
    std::uint64_t hash = 0;
    std::uint32_t size = 0;
    bool asked_safe = false;  // it ends a message that its caller sent as safe (payload.h)
};
struct Configured {
    Where where;
    bool regular = false;
    RingId ring;  // the new ring, also in a transitional configuration
    NodeMask members = 0;
    NodeMask left = 0;
    NodeMask joined = 0;
    bool listed = true;  // every member is a node of the world, ascending, named once
};
struct StateChanged {
    Where where;
    totem::State from{};
    totem::State to{};
    totem::GatherReason reason{};
};
// A regular token was accepted.
struct TokenTaken {
    Where where;
    RingId ring;
    std::uint32_t token_seq = 0;
    Seq seq;
};
// A regular token left the node, or left it again.
struct TokenSent {
    Where where;
    const totem::OrfToken* token = nullptr;  // valid while the event is published
};
// The safe line of a node moved: it believes every member to hold the messages of `ring` up to it.
struct SafeLine {
    Where where;
    RingId ring;
    Seq upto;
};
// A frame left the node. `ring_seq` is the number of the ring it speaks for.
struct Spoke {
    Where where;
    std::uint8_t kind = 0;  // totem::FrameType
    RingId ring;
    Seq seq;
};
// A write of the ring id file has begun.
struct RingIdAsked {
    Where where;
    std::uint64_t ring_seq = 0;
};
struct Durable {
    Where where;
    std::uint64_t ring_seq = 0;
};
// A frame that must not matter was processed; the two hashes are of the part of the node's state
// that it must leave alone.
struct Ignorable {
    Where where;
    const char* property = "";
    const char* why = "";
    std::uint64_t before = 0;
    std::uint64_t after = 0;
};
// A sealed frame arrived and was opened, or not.
struct FrameOpened {
    Where where;
    bool damaged = false;
    bool accepted = false;
    std::uint64_t name = 0;  // the same for every copy
};
// At a start, and at each stage of a key change. Keys are numbered from 0.
struct KeysUsed {
    Where where;
    std::uint32_t sends = 0;
    std::uint32_t also = 0;  // it accepts both
};
// How much a node keeps of something: whenever that is more than ever in this life, or when nothing
// should be left.
struct Gauge {
    Where where;
    const char* what = "";
    std::uint64_t now = 0;
    std::uint64_t most = 0;
};
// What a node's votequorum says, whenever it changes.
struct QuorumView {
    Where where;
    bool quorate = false;
    bool synchronising = false;
    RingId ring;                         // as votequorum names it
    RingId node_ring;                    // as the node's configurations name it
    NodeMask members = 0;                // of node_ring
    std::uint32_t expected = 0;          // votes, as the node has it
    std::uint32_t highest_expected = 0;  // of any member, as far as the node heeds that
    bool suspended = false;              // not quorate only because its lease has ended

    // Its members have had quorum, and no configuration has taken it since.
    [[nodiscard]] bool keeps_votes() const noexcept { return quorate || suspended; }
};
// A synchronisation waits for the barriers of these nodes.
struct SyncWaits {
    Where where;
    NodeMask waiting_for = 0;
    NodeMask members = 0;
    bool listed = true;
};
// Long after a heal: these nodes are connected, and were for long enough to agree about everything.
struct Settled {
    Where where;
    NodeMask members = 0;
    bool quiet = false;  // nothing was sent for a while
};

// ---- clients: members of closed process groups
// ---------------------------------------------------

struct GroupWhere {
    Where where;  // its life is the client's
    std::uint32_t client = 0;
    std::uint32_t pid = 0;
    RingId ring;  // of the daemon when it sent what the client hears now
};
struct GroupMember {
    NodeId node{};
    std::uint32_t pid = 0;
    friend bool operator==(const GroupMember&, const GroupMember&) = default;
    friend auto operator<=>(const GroupMember&, const GroupMember&) = default;
};
struct GroupStarted {
    GroupWhere at;
};
struct GroupFailed {
    GroupWhere at;
};
// The connection is gone and with it the membership.
struct GroupExpelled {
    GroupWhere at;
};
// The application gave the client its message `number`, counted from 1.
struct GroupSaid {
    GroupWhere at;
    std::uint64_t number = 0;
    std::uint64_t content = 0;  // a hash of all its bytes
};
// The client did not take the message: it is not on its way, and its number is never heard.
struct GroupRefused {
    GroupWhere at;
    std::uint64_t number = 0;
};
struct GroupHeard {
    GroupWhere at;
    GroupMember sender;
    std::uint64_t number = 0;
    std::uint64_t content = 0;  // as in GroupSaid
    bool own = false;           // the client says that it sent this
    bool vouched = false;       // by the daemon, for a client that has asked
};
struct GroupView {
    GroupWhere at;
    std::vector<GroupMember> members;
    std::uint64_t hash = 0;  // of the whole event
};
// The daemon said which ring orders what follows: when the ring's groups are settled, and behind
// the client's own join.
struct GroupRing {
    GroupWhere at;
    RingId ring;
    NodeMask members = 0;
};
// What a client knows of quorum, whenever that changes.
struct GroupQuorum {
    GroupWhere at;
    bool quorate = false;  // for the ring that orders what it hears, as it sees that
    bool told = false;     // what the daemon said last
    RingId ring;           // and of which ring
};
// The daemon refused, or said what the client cannot understand.
struct GroupTrouble {
    GroupWhere at;
    std::string text;
};

}  // namespace sim
