#include "votequorum/api/votequorum_door.h"

#include <algorithm>
#include <array>
#include <limits>

#include "totem/api/layout.h"
#include "votequorum/api/tracking.h"

namespace votequorum {

using totem::NodeId;
using totem::RingId;
using totem::group::ClientMessage;
using totem::group::ConnectionId;
using totem::group::Outbox;
using totem::group::StructReader;
using totem::ipc::bare_reply;
using totem::ipc::CsError;
using totem::ipc::MessageBuilder;

namespace {

enum class Request : std::uint32_t {
    kGetInfo = 0,
    kSetExpected = 1,
    kSetVotes = 2,
    kTrackStart = 3,
    kTrackStop = 4,
    kDeviceRegister = 5,
    kDeviceUnregister = 6,
    kDeviceUpdate = 7,
    kDevicePoll = 8,
    kDeviceMasterWins = 9,
};

// Bytes of each request, by its number.
constexpr std::array<std::size_t, 10> kRequestBytes{24, 24, 24, 32, 16, 272, 272, 528, 296, 280};

constexpr std::uint32_t kReplyStatus = 0;
constexpr std::uint32_t kReplyGetInfo = 1;
constexpr std::uint32_t kEventQuorum = 3;
constexpr std::uint32_t kEventExpected = 4;
constexpr std::uint32_t kEventNodelist = 5;

// Flags of getinfo.
constexpr std::uint32_t kInfoTwoNode = 1;
constexpr std::uint32_t kInfoQuorate = 2;
constexpr std::uint32_t kInfoWaitForAll = 4;
constexpr std::uint32_t kInfoLastManStanding = 8;
constexpr std::uint32_t kInfoTieBreaker = 16;
constexpr std::uint32_t kInfoAllowDownscale = 32;
// Those of the device are in the order of a record's, two bits higher.
constexpr std::uint32_t kInfoDeviceShift = 2;
static_assert(kFlagDeviceRegistered << kInfoDeviceShift == 64);
static_assert(kFlagDeviceMasterWins << kInfoDeviceShift == 512);

std::uint32_t clamped(Votes votes) {
    return static_cast<std::uint32_t>(
        std::min<Votes>(votes, std::numeric_limits<std::uint32_t>::max()));
}

CsError error_of(DeviceAnswer answer) {
    switch (answer) {
        case DeviceAnswer::kNotRegistered:
            return CsError::kNotExist;
        case DeviceAnswer::kOtherName:
            return CsError::kInvalidParam;
        case DeviceAnswer::kOtherRing:
            return CsError::kMessageError;
        case DeviceAnswer::kTaken:
            return CsError::kExist;
        case DeviceAnswer::kBusy:
            return CsError::kTryAgain;
        case DeviceAnswer::kRemoved:
            return CsError::kAccess;
        case DeviceAnswer::kDone:
        case DeviceAnswer::kLater:
        case DeviceAnswer::kNoRoom:
            break;
    }
    return CsError::kOk;
}

}  // namespace

VotequorumDoor::VotequorumDoor(VoteQuorum& service) : service_(service) { service_.listen(this); }

VotequorumDoor::~VotequorumDoor() { service_.listen(nullptr); }

void VotequorumDoor::on_open(ConnectionId connection, std::uint32_t pid, Outbox& out) {
    static_cast<void>(pid);
    static_cast<void>(out);
    clients_[connection] = {};
}

void VotequorumDoor::on_close(ConnectionId connection, Outbox& out) {
    static_cast<void>(out);
    clients_.erase(connection);
    if (registering_ == connection) {
        registering_.reset();
    }
}

bool VotequorumDoor::on_request(ConnectionId connection, std::span<const std::byte> request,
                                Outbox& out) {
    const auto header = totem::ipc::read_request_header(request);
    if (totem::ipc::whole_request_id(request, kRequestBytes) == totem::ipc::kNoRequest) {
        totem::ipc::refuse_malformed(connection, header.id, "votequorum: unknown or short request",
                                     out);
        return true;
    }
    const StructReader reader(request);
    switch (static_cast<Request>(header.id)) {
        case Request::kGetInfo:
            out.send(get_info(connection, NodeId{reader.u32(16)}, out.pool()));
            return true;
        case Request::kSetExpected:
            return answer(connection, service_.set_expected(reader.u32(16), out), out);
        case Request::kSetVotes:
            return answer(connection,
                          service_.set_votes(NodeId{reader.u32(20)}, reader.u32(16), out), out);
        case Request::kTrackStart:
            track_start(connection, request, out);
            return true;
        case Request::kTrackStop:
            track_stop(connection, out);
            return true;
        case Request::kDeviceRegister:
        case Request::kDeviceUnregister:
        case Request::kDeviceUpdate:
        case Request::kDevicePoll:
        case Request::kDeviceMasterWins:
            clients_[connection].is_device = true;
            return device_request(connection, header.id, request, out);
    }
    return true;
}

bool VotequorumDoor::device_request(ConnectionId connection, std::uint32_t id,
                                    std::span<const std::byte> request, Outbox& out) {
    constexpr std::size_t kName = 16;
    const StructReader reader(request);
    const auto name = read_device_name(reader.bytes(kName, kDeviceNameBytes));
    const auto new_name =
        static_cast<Request>(id) == Request::kDeviceUpdate
            ? read_device_name(reader.bytes(kName + kDeviceNameBytes, kDeviceNameBytes))
            : name;
    if (!name || name->empty() || !new_name || new_name->empty()) {
        out.send(bare_reply(connection, kReplyStatus, CsError::kInvalidParam));
        return true;
    }
    DeviceAnswer answer{};
    switch (static_cast<Request>(id)) {
        case Request::kDeviceRegister:
            answer = service_.register_device(*name, out);
            break;
        case Request::kDeviceUnregister:
            answer = service_.unregister_device(*name, out);
            break;
        case Request::kDeviceUpdate:
            answer = service_.rename_device({*name, *new_name}, out);
            break;
        case Request::kDevicePoll:
            answer = service_.poll_device(
                {*name, {NodeId{reader.u32(280)}, reader.u64(288)}, reader.u32(272) != 0}, out);
            break;
        default:
            answer = service_.let_device_win(*name, reader.u32(272) != 0, out);
            break;
    }
    if (answer == DeviceAnswer::kLater) {
        registering_ = connection;
    } else if (answer != DeviceAnswer::kNoRoom) {
        out.send(bare_reply(connection, kReplyStatus, error_of(answer)));
    }
    return answer != DeviceAnswer::kNoRoom;
}

void VotequorumDoor::on_device_registered(bool accepted, Outbox& out) {
    if (registering_) {
        out.send(
            bare_reply(*registering_, kReplyStatus, accepted ? CsError::kOk : CsError::kExist));
        registering_.reset();
    }
}

void VotequorumDoor::on_device_dismissed() {
    registering_.reset();
    for (const auto& [connection, client] : clients_) {
        if (client.is_device) {
            dismissed_.push_back(connection);
        }
    }
}

bool VotequorumDoor::answer(ConnectionId connection, Outcome outcome, Outbox& out) const {
    switch (outcome) {
        case Outcome::kNoRoom:
            return false;
        case Outcome::kSent:
            out.send(bare_reply(connection, kReplyStatus, CsError::kOk));
            break;
        case Outcome::kRefused:
            out.send(bare_reply(connection, kReplyStatus, CsError::kInvalidParam));
            break;
        case Outcome::kUnknownNode:
            out.send(bare_reply(connection, kReplyStatus, CsError::kNameNotFound));
            break;
    }
    return true;
}

ClientMessage VotequorumDoor::get_info(ConnectionId connection, NodeId node,
                                       totem::FramePool& pool) const {
    constexpr std::size_t kBytes = 320;
    const Ballot& ballot = service_.ballot();
    const NodeId asked = node == totem::kNoNode ? ballot.options().self : node;
    const auto voter = ballot.voters().find(asked);
    if (voter == ballot.voters().end()) {
        MessageBuilder reply(connection, ClientMessage::Kind::kReply, kReplyGetInfo, kBytes, pool);
        reply.error(CsError::kNotExist);
        return reply.take();
    }
    const Tally tally = ballot.tally(asked);
    std::uint32_t flags = ballot.device_flags(asked) << kInfoDeviceShift;
    flags |= ballot.two_node() ? kInfoTwoNode : 0;
    flags |= ballot.quorate() ? kInfoQuorate : 0;
    flags |= ballot.options().waits_for_all() ? kInfoWaitForAll : 0;
    flags |= ballot.last_man_standing() ? kInfoLastManStanding : 0;
    flags |= ballot.options().tie_breaker.on() ? kInfoTieBreaker : 0;
    flags |= ballot.options().allow_downscale ? kInfoAllowDownscale : 0;
    MessageBuilder reply(connection, ClientMessage::Kind::kReply, kReplyGetInfo, kBytes, pool);
    reply.u32(24, raw(asked))
        .u32(28, static_cast<std::uint32_t>(voter->second.state))
        .u32(32, voter->second.votes)
        .u32(36, voter->second.expected_votes)
        .u32(40, clamped(tally.highest_expected))
        .u32(44, clamped(tally.total))
        .u32(48, clamped(ballot.threshold()))
        .u32(52, flags)
        .u32(56, ballot.device_votes())
        .text(60, service_.device().name());
    return reply.take();
}

void VotequorumDoor::track_start(ConnectionId connection, std::span<const std::byte> request,
                                 Outbox& out) {
    const StructReader reader(request);
    const std::uint32_t flags = reader.u32(24);
    Client& client = clients_[connection];
    Client asked{reader.u64(16), client.tracks, client.is_device};
    if (wants_current(flags)) {
        send_nodelist(connection, asked, service_.ring(), service_.members(), out);
        send_quorum(connection, asked, out);
    }
    if (client.tracks) {
        out.send(bare_reply(connection, kReplyStatus, CsError::kExist));
        return;
    }
    asked.tracks = wants_changes(flags);
    client = asked;
    out.send(bare_reply(connection, kReplyStatus, CsError::kOk));
}

void VotequorumDoor::track_stop(ConnectionId connection, Outbox& out) {
    Client& client = clients_[connection];
    const CsError error = client.tracks ? CsError::kOk : CsError::kNotExist;
    client = {0, false, client.is_device};
    out.send(bare_reply(connection, kReplyStatus, error));
}

void VotequorumDoor::send_nodelist(ConnectionId connection, const Client& client,
                                   const RingId& ring, std::span<const NodeId> nodes,
                                   Outbox& out) const {
    constexpr std::size_t kFixed = 56;
    MessageBuilder event(connection, ClientMessage::Kind::kEvent, kEventNodelist,
                         kFixed + nodes.size_bytes(), out.pool());
    event.u64(24, client.context).ring(32, ring);
    event.u32(48, static_cast<std::uint32_t>(nodes.size()));
    out.send(event.bytes(kFixed, std::as_bytes(nodes)).take());
}

void VotequorumDoor::send_quorum(ConnectionId connection, const Client& client, Outbox& out) const {
    constexpr std::size_t kFixed = 48;
    constexpr std::size_t kEntry = 8;
    const auto& voters = service_.ballot().voters();
    // The device stands behind the nodes as node 0 in state 0.
    const std::size_t entries = voters.size() + (service_.device().registered() ? 1 : 0);
    MessageBuilder event(connection, ClientMessage::Kind::kEvent, kEventQuorum,
                         kFixed + kEntry * entries, out.pool());
    event.u32(24, service_.ballot().quorate() ? 1 : 0).u64(32, client.context);
    event.u32(40, static_cast<std::uint32_t>(entries));
    std::size_t at = kFixed;
    for (const auto& [node, voter] : voters) {
        event.u32(at, raw(node)).u32(at + 4, static_cast<std::uint32_t>(voter.state));
        at += kEntry;
    }
    out.send(event.take());
}

void VotequorumDoor::on_nodelist(const RingId& ring, std::span<const NodeId> nodes, Outbox& out) {
    for (const auto& [connection, client] : clients_) {
        if (client.tracks) {
            send_nodelist(connection, client, ring, nodes, out);
        }
    }
}

// `corosync-quorumtool -m` waits for one of these after each event of the quorum door. Without it,
// it would show what was true one ring ago from then on. A device has no use for it.
void VotequorumDoor::on_quorum_between_rings(Outbox& out) {
    for (const auto& [connection, client] : clients_) {
        if (client.tracks && !client.is_device) {
            send_nodelist(connection, client, service_.ring(), service_.members(), out);
        }
    }
}

void VotequorumDoor::on_votes(Outbox& out) {
    for (const auto& [connection, client] : clients_) {
        if (client.tracks) {
            send_quorum(connection, client, out);
        }
    }
}

void VotequorumDoor::on_expected(std::uint32_t expected, Outbox& out) {
    constexpr std::size_t kBytes = 40;
    for (const auto& [connection, client] : clients_) {
        if (client.tracks) {
            MessageBuilder event(connection, ClientMessage::Kind::kEvent, kEventExpected, kBytes,
                                 out.pool());
            out.send(event.u64(24, client.context).u32(32, expected).take());
        }
    }
}

}  // namespace votequorum
